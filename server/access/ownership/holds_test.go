package ownership

import (
	"fmt"
	"maps"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/server/metadata"
)

func TestHoldEndsWithTheRight(t *testing.T) {
	f := newFixture(t, "pay")
	f.allow("a", "pay", write)
	f.want("a sender subscribes", f.use("a", Subscribe, "g", "pay"), "needs READ pay")
	f.allow("a", "pay", read)
	f.want("a reader subscribes", f.use("a", Subscribe, "g", "pay"), "ok")
	f.want("and commits", f.use("a", Commit, "c", "pay"), "ok")
	f.want("with the right", f.verdict("g", "pay"), "ok")
	f.want("problems", f.problems(), "[]")

	f.revoke("a", "pay", read)
	f.want("without the right", f.verdict("g", "pay"), "dormant")
	f.want("its offsets count", f.Rule().Keeps("c", "pay"), false)
	f.want("its members count", f.Member(f.user("a")).MayKeep("pay"), false)
	f.want("problems", f.problems(), "[ended c/pay ended g/pay]")
	f.use("admin", Reset, "g", "pay")
	f.want("after an administrator's purge", f.verdict("g", "pay"), "dormant")

	f.allow("a", "pay", read)
	f.want("with the right again", f.verdict("g", "pay"), "ok")
	f.deleteUser("a")
	f.want("after the user's deletion", f.verdict("g", "pay"), "dormant")
	f.allow("a", "pay", read)
	f.want("a new user of that name has the right", f.verdict("g", "pay"), "dormant")
	f.use("a", Subscribe, "g", "pay")
	f.want("a new user of that name subscribes", f.verdict("g", "pay"), "ok")
}

// Kafka lets a user who may only describe a topic subscribe to it. That gives it nothing when the
// topic becomes a queue.
func TestSubscriptionBeforeTheQueueExists(t *testing.T) {
	f := newFixture(t)
	f.want("subscribe", f.use("a", Subscribe, "g", "later"), "ok")
	f.createTopic("later", map[string]string{"cleanup.policy": "ack"})
	f.want("then", f.verdict("g", "later"), "dormant")
}

func TestACLsForOneHost(t *testing.T) {
	f := newFixture(t, "pay")
	only := bindings("a", "pay", []kmsg.ACLOperation{read})
	only[0].Host = "10.0.0.1"
	f.apply(metadata.ACLsCreated{Bindings: only})
	f.use("a", Subscribe, "g", "pay")
	f.want("from its host", f.verdict("g", "pay"), "ok")

	f.apply(metadata.ACLsDeleted{Bindings: only})
	only[0].Host = "10.0.0.2"
	f.apply(metadata.ACLsCreated{Bindings: only})
	f.want("the ACL names another host", f.verdict("g", "pay"), "dormant")
	f.Work(f.Caller(acl.User("a"), "/10.0.0.2"), "g", "pay")
	f.storeWorkers()
	f.want("it works from there", f.verdict("g", "pay"), "ok")
}

// No group of a fan-out queue loses messages because the person who created the queue has left.
func TestHoldsOutlastTheirFounder(t *testing.T) {
	f := newFixture(t, "orders")
	for _, user := range []string{"ada", "searcher", "stranger"} {
		f.allow(user, "orders", read)
	}
	f.use("ada", Subscribe, "billing", "orders")
	f.use("ada", Subscribe, "search", "orders")
	f.use("stranger", Subscribe, "other", "orders")
	f.revoke("stranger", "orders", read)
	f.deleteUser("ada")
	all := func() string {
		return fmt.Sprint(f.verdict("billing", "orders"), " ", f.verdict("search", "orders"), " ", f.verdict("other", "orders"))
	}
	f.want("nobody works, so nothing is deleted", all(), "dormant dormant dormant")
	f.work("nobody", "search", "orders")
	f.want("a worker without the right", all(), "dormant dormant dormant")
	f.work("searcher", "search", "orders")
	f.want("one group has a worker", all(), "ok ok dormant")
	f.use("searcher", Subscribe, "search", "orders")
	f.want("one group has a new owner", all(), "ok ok dormant")
}

// Requests come again and again, and only the first one costs a change of the metadata.
func TestOwnersAreStoredOnce(t *testing.T) {
	f := newFixture(t, "pay")
	f.createTopic("log", nil)
	f.writes = 0
	f.use("a", Commit, "c", "log")
	f.want("writes for a commit in a stream", f.writes, 0)
	for range 3 {
		for i := range 2 * maxWorkers {
			user := fmt.Sprint("user", i)
			f.allow(user, "pay", read)
			f.use(user, Commit, "c", "pay")
			f.work(user, "c", "pay")
		}
	}
	f.want("writes", f.writes, 1+maxWorkers)
}

func TestHoldsAreLimited(t *testing.T) {
	f := newFixture(t, "pay")
	topics := make([]string, 20_001)
	for i := range topics {
		topics[i] = fmt.Sprint("t", i)
	}
	f.allow("a", "pay", read)
	for _, c := range []struct {
		user, group string
		topics      []string
		ok          bool
	}{
		{"a", "g", topics[:1000], true},
		{"a", "h", topics[:1], false}, // too many missing topics for a user
		{"a", "h", []string{"pay"}, true},
		{"b", "i", topics[:1], true},
		{"admin", "j", topics, false}, // too many for a group
		{"admin", "j", topics[1:], true},
	} {
		if err := f.Hold(t.Context(), f.user(c.user), Subscribe, c.group, c.topics); (err == nil) != c.ok {
			t.Errorf("%s subscribes %s to %d topics: %v", c.user, c.group, len(c.topics), err)
		}
	}
}

func TestSweep(t *testing.T) {
	f := newFixture(t, "pay")
	f.allow("a", "pay", read)
	f.allow("b", "pay", read)
	for _, group := range []string{"stays", "goes", "returns"} {
		f.use("a", Subscribe, group, "pay")
		f.work("b", group, "pay")
	}
	delete(f.held, hold{"goes", "pay"})
	delete(f.held, hold{"returns", "pay"})
	f.must(f.sweep(t.Context()))
	f.want("groups after one sweep", len(maps.Collect(f.image.AllOwners())), 3)

	// Its owner is stored, and the second sweep comes before the coordinator has begun the hold.
	f.must(f.Hold(t.Context(), f.user("a"), Subscribe, "returns", []string{"pay"}))
	f.must(f.sweep(t.Context()))
	f.want(
		"owners and workers",
		fmt.Sprint(len(f.image.Owners("stays")), len(f.image.Owners("goes")), len(f.image.Owners("returns"))),
		"2 0 1",
	)
}

// A hold that is begun again does not inherit the owner of the earlier one.
func TestNewHoldHasANewOwner(t *testing.T) {
	f := newFixture(t, "pay")
	f.use("admin", Subscribe, "g", "pay")
	delete(f.held, hold{"g", "pay"})
	f.allow("a", "pay", read)
	f.use("a", Reset, "g", "pay")
	f.revoke("a", "pay", read)
	f.want("verdict", f.verdict("g", "pay"), "dormant")
}
