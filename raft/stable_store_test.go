package raft

import (
	"errors"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/bbolt"
)

func TestStableStoreKeepsTermsAndVotesOfGroupsApart(t *testing.T) {
	path := filepath.Join(t.TempDir(), "stable.db")
	db, err := openStableDB(path)
	if err != nil {
		t.Fatal(err)
	}
	const groups = 50
	var wg sync.WaitGroup
	for i := range groups {
		wg.Go(func() {
			s, err := db.group(GroupID{Partition: int32(i)})
			if err != nil {
				t.Error(err)
				return
			}
			if _, err := s.GetUint64([]byte("CurrentTerm")); err == nil || err.Error() != "not found" {
				t.Errorf("fresh group: err = %v; the library compares it with \"not found\"", err)
			}
			if err := s.SetUint64([]byte("CurrentTerm"), uint64(i)+1); err != nil {
				t.Error(err)
			}
			if err := s.SetUint64(lastVoteTerm, uint64(i)+1); err != nil {
				t.Error(err)
			}
			if err := s.Set(lastVoteCand, []byte{byte(i)}); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if err := db.remove(GroupID{Partition: 7}); err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	if db, err = openStableDB(path); err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for i := range groups {
		s, err := db.group(GroupID{Partition: int32(i)})
		if err != nil {
			t.Fatal(err)
		}
		term, err := s.GetUint64(lastVoteTerm)
		cand, candErr := s.Get(lastVoteCand)
		if i == 7 {
			if err == nil || candErr == nil {
				t.Error("a removed group still has a vote")
			}
			continue
		}
		if err != nil || candErr != nil || term != uint64(i)+1 || cand[0] != byte(i) {
			t.Errorf("group %d: voted in term %d for %v (%v, %v)", i, term, cand, err, candErr)
		}
	}
}

// storeTerms stores a term of each of 20 groups, one every 10 ms, while a transaction takes a
// second. It returns the errors, and the number of transactions. The one with number fails fails.
func storeTerms(t *testing.T, fails int) (errs []error, transactions int) {
	t.Helper()
	db, err := openStableDB(filepath.Join(t.TempDir(), "stable.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	db.update = func(f func(*bbolt.Tx) error) error {
		time.Sleep(time.Second)
		if transactions++; transactions == fails {
			return errors.New("injected")
		}
		return db.file.DB.Update(f)
	}
	errs = make([]error, 20)
	var wg sync.WaitGroup
	for i := range errs {
		id := GroupID{Partition: int32(i)}
		s, err := db.group(id)
		if err != nil {
			t.Fatal(err)
		}
		wg.Go(func() {
			errs[i] = s.SetUint64(currentTerm, 1)
			stored, err := db.group(id)
			if ok := errs[i] == nil; err != nil || stored.used() != ok || s.used() != ok {
				t.Errorf("group %d: the write returned %v, and the store disagrees (%v)", i, errs[i], err)
			}
		})
		time.Sleep(10 * time.Millisecond)
	}
	wg.Wait()
	return errs, transactions
}

func TestWaitingTermsShareATransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if errs, transactions := storeTerms(t, 0); errors.Join(errs...) != nil || transactions != 2 {
			t.Errorf("%d transactions, %v", transactions, errs)
		}
	})
}

func TestFailedTransactionFailsOnlyItsOwnTerms(t *testing.T) {
	for _, fails := range []int{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			errs, _ := storeTerms(t, fails)
			for i, err := range errs {
				if (err != nil) != (min(i+1, 2) == fails) {
					t.Errorf("transaction %d fails, and group %d gets %v", fails, i, err)
				}
			}
		})
	}
}

// The library sets a vote's term and candidate with two calls. After a crash between them the old
// vote must be unchanged.
func TestStableStoreVoteIsAtomic(t *testing.T) {
	path := filepath.Join(t.TempDir(), "stable.db")
	db, err := openStableDB(path)
	if err != nil {
		t.Fatal(err)
	}
	s, err := db.group(GroupID{})
	if err != nil {
		t.Fatal(err)
	}
	for term, cand := range map[uint64]string{3: "a"} {
		if err := s.SetUint64(lastVoteTerm, term); err != nil {
			t.Fatal(err)
		}
		if err := s.Set(lastVoteCand, []byte(cand)); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.SetUint64(lastVoteTerm, 4); err != nil { // the crash comes before the candidate is set
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	if db, err = openStableDB(path); err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if s, err = db.group(GroupID{}); err != nil {
		t.Fatal(err)
	}
	if term, err := s.GetUint64(lastVoteTerm); err != nil || term != 3 {
		t.Errorf("vote is of term %d (%v), want 3", term, err)
	}
}

func TestMalformedJoiningMarkIsDescribed(t *testing.T) {
	db, err := openStableDB(filepath.Join(t.TempDir(), "stable.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	s, err := db.group(GroupID{})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Set(joiningKey, []byte("short")); err != nil {
		t.Fatal(err)
	}
	var j joiner
	if err := j.load(s); err == nil || strings.Contains(err.Error(), "%!") || !strings.Contains(err.Error(), "5 bytes") {
		t.Errorf("err = %v, want one that tells the length", err)
	}
}
