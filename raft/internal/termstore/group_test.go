package termstore

import (
	"errors"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/bbolt"
)

func TestStoreKeepsTermsAndVotesOfGroupsApart(t *testing.T) {
	path := filepath.Join(t.TempDir(), "stable.db")
	db, err := Open(path, false, nil)
	if err != nil {
		t.Fatal(err)
	}
	const groups = 50
	var wg sync.WaitGroup
	for i := range groups {
		wg.Go(func() {
			s := db.Group(idOf(i))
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
	if err := db.Change(func(tx *Tx) { tx.DeleteGroup(idOf(7)) }); err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	if db, err = Open(path, false, nil); err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for i := range groups {
		s := db.Group(idOf(i))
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
	db, err := Open(filepath.Join(t.TempDir(), "stable.db"), false, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	db.BeforeCommit.Store(new(func(*bbolt.DB) error {
		time.Sleep(time.Second)
		if transactions++; transactions == fails {
			return errors.New("injected")
		}
		return nil
	}))
	errs = make([]error, 20)
	var wg sync.WaitGroup
	for i := range errs {
		id := idOf(i)
		s := db.Group(id)
		wg.Go(func() {
			errs[i] = s.SetUint64(currentTerm, 1)
			stored := db.Group(id)
			if ok := errs[i] == nil; stored.Used() != ok || s.Used() != ok {
				t.Errorf("group %d: the write returned %v, and the store disagrees", i, errs[i])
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
func TestStoreVoteIsAtomic(t *testing.T) {
	path := filepath.Join(t.TempDir(), "stable.db")
	db, err := Open(path, false, nil)
	if err != nil {
		t.Fatal(err)
	}
	s := db.Group(ID{})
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
	if db, err = Open(path, false, nil); err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	s = db.Group(ID{})
	if term, err := s.GetUint64(lastVoteTerm); err != nil || term != 3 {
		t.Errorf("vote is of term %d (%v), want 3", term, err)
	}
}

func noError(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}
