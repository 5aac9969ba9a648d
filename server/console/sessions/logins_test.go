package sessions

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log"
	"balsa/protocol/acl"
	"balsa/raft"
	"balsa/server/metadata"
)

// node is a Logins on its Machine.
type node struct {
	*Logins
	machine *metadata.Machine
}

func newNode() node {
	n := node{NewLogins(), metadata.NewMachine()}
	n.machine.Observe(n.Logins)
	return n
}

func (n node) version() uint64 { return n.machine.Image().Version }

// apply applies one entry for each record, all in one batch. Readers see only the last image.
func (n node) apply(records ...metadata.Record) {
	var entries []raft.Entry
	for i, r := range records {
		base := n.version() + uint64(i)
		entry := metadata.Entry{Base: base, Records: []metadata.Record{r}}
		entries = append(entries, raft.Entry{Index: log.Index(base + 1), Payload: entry.Encode()})
	}
	n.machine.Apply(entries)
}

// password sets the password of a user; the empty one deletes the user.
func password(user, text string) metadata.Record {
	r := metadata.SCRAMChanged{User: user, Mechanism: metadata.SCRAMSHA256}
	if text != "" {
		r.Credential = &metadata.SCRAMCredential{
			Salt: []byte("salt"), StoredKey: []byte(text), ServerKey: []byte(text), Iterations: 4096,
		}
	}
	return r
}

func wantEnd(ctx context.Context, t *testing.T, what string, want error) {
	t.Helper()
	if got := context.Cause(ctx); !errors.Is(got, want) {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}

func TestUsersAndPasswords(t *testing.T) {
	for name, test := range map[string]struct {
		changes []metadata.Record
		session error
	}{
		"another user changes": {[]metadata.Record{password("bob", "b"), password("bob", "")}, nil},
		"a new password":       {[]metadata.Record{password("ada", "b")}, errNewPassword},
		"deleted":              {[]metadata.Record{password("ada", "")}, errUserDeleted},
		"deleted and there again": {
			[]metadata.Record{password("ada", ""), password("ada", "a")}, errUserDeleted,
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode()
			n.apply(password("ada", "a"))
			seen := n.version()
			session := n.Password("ada", seen)
			n.apply(test.changes...)
			wantEnd(session, t, "the password", test.session)
			// The check of a password began before the changes, and ends after them.
			if got := n.Password("ada", seen).Err(); (got == nil) != (test.session == nil) {
				t.Errorf("a slow login with the password: %v", got)
			}
		})
	}
}

func TestSnapshot(t *testing.T) {
	behind, ahead := newNode(), newNode()
	for _, n := range []node{behind, ahead} {
		n.apply(metadata.ClusterIDSet{ID: "c"}, password("same", "a"), password("changed", "a"), password("gone", "a"))
	}
	logins := map[string]context.Context{}
	for _, user := range []string{"same", "changed", "gone"} {
		logins[user] = behind.Password(user, behind.version())
	}
	ahead.apply(password("changed", ""), password("changed", "b"), password("gone", ""), password("new", "a"))
	if err := behind.machine.Restore(ahead.machine.Snapshot()); err != nil {
		t.Fatal(err)
	}
	wantEnd(logins["same"], t, "same", nil)
	wantEnd(logins["changed"], t, "changed", errUserDeleted)
	wantEnd(logins["gone"], t, "gone", errUserDeleted)
	wantEnd(behind.Password("changed", behind.version()), t, "the next login", nil)
	wantEnd(behind.Password("new", behind.version()), t, "new", nil)
}

func TestTokens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		set := func(id string, valid time.Duration) metadata.Record {
			return metadata.TokenSet{Token: metadata.DelegationToken{
				ID: id, HMAC: []byte(id), Owner: acl.User("ada"), Requester: acl.User("ada"),
				ExpiryTime: time.Now().Add(valid).UnixMilli(), MaxTime: time.Now().Add(24 * time.Hour).UnixMilli(),
			}}
		}
		n := newNode()
		n.apply(set("renewed", time.Hour), set("shortened", time.Hour), set("deleted", time.Hour))
		renewed, shortened, deleted := n.Token("renewed"), n.Token("shortened"), n.Token("deleted")
		n.apply(set("renewed", 2*time.Hour), set("shortened", time.Minute), metadata.TokenDeleted{ID: "deleted"})
		wantEnd(deleted, t, "deleted", errTokenEnded)
		wantEnd(n.Token("unknown"), t, "unknown", errTokenEnded)
		begin := time.Now()
		<-shortened.Done()
		first := time.Since(begin).Round(time.Second)
		<-renewed.Done()
		if second := time.Since(begin).Round(time.Second); first != time.Minute || second != 2*time.Hour {
			t.Errorf("the tokens end after %v and %v", first, second)
		}
		if n.Token("renewed"); len(n.tokens) != 0 {
			t.Errorf("%d tokens are kept", len(n.tokens))
		}
	})
}
