package ownership

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/queueing"
	"balsa/server/metadata"
)

// newTeam returns a fixture in which user a has the queue jobs, with a group and dead letters.
func newTeam(t *testing.T) *fixture {
	t.Helper()
	f := newFixture(t, "jobs", "jobs.dead", "pay")
	f.allow("a", "jobs", read, write)
	f.allow("a", "jobs.dead", write, remove)
	f.want("route", f.route("a", "jobs", "jobs.dead"), "ok")
	f.want("subscribe", f.use("a", Subscribe, "jobs", "jobs"), "ok")
	return f
}

func TestRouteNeedsRights(t *testing.T) {
	f := newTeam(t)
	f.want("another team's queue", f.route("a", "jobs", " pay"), "needs WRITE pay")
	f.allow("a", "new", write)
	f.want("a missing topic", f.route("a", "jobs", "new"), "needs CREATE new")
	f.want("an internal topic", f.route("admin", "jobs", "__transaction_state"),
		"errors.deadletterqueue.topic.name cannot be __transaction_state: the name is reserved for an internal topic")
	f.allow("manager", "jobs", alterConfigs)
	f.allow("manager", "pay", write)
	f.want("by a user who may not read the queue", f.route("manager", "jobs", "pay"), "needs READ jobs")
	f.want("who only repeats the route", f.route("manager", "jobs", "jobs.dead"), "ok")
	f.want("which keeps its owner", f.verdict("jobs", "jobs"), "ok")
}

func TestRouteEndsWithTheRight(t *testing.T) {
	f := newTeam(t)
	f.allow("a", "pay", write)
	f.want("route", f.route("a", "jobs", "pay"), "ok")
	f.want("the target may go with the queue", !f.Rule().ForeignTarget("jobs"), false)
	f.revoke("a", "pay", write)
	f.want("without the right", f.verdict("jobs", "jobs"), "User:a has no right to WRITE topic pay")
	f.want("problems", f.problems(), "[blocked jobs/jobs]")
	f.set("admin", "jobs", "share.ordering", "key")
	f.want("after another change by an administrator", f.verdict("jobs", "jobs"), "User:a has no right to WRITE topic pay")

	f.route("a", "jobs", "jobs.dead")
	f.want("its own topic", f.verdict("jobs", "jobs"), "ok")
	f.want("the target may go with the queue", !f.Rule().ForeignTarget("jobs"), true)
	f.apply(metadata.TopicDeleted{ID: f.image.Topic("jobs.dead").ID})
	f.want("the topic is gone", f.verdict("jobs", "jobs"), "User:a has no right to CREATE topic jobs.dead")
	f.route("admin", "jobs", "jobs.dead")
	f.want("an administrator names it again", f.verdict("jobs", "jobs"), "ok")
	f.deleteUser("admin")
	f.want("a super user's route stays", f.verdict("jobs", "jobs"), "ok")

	f.alter("a", GroupChange{Group: "jobs", Removed: []string{metadata.ConfigDeadLetterTopic}})
	f.want("owners without a route", len(f.image.Owners("jobs")), 1)
}

// A dead letter is a copy. The user who subscribed and the user who named the topic must both be
// allowed to read the record.
func TestDeadLettersNeedBothOwners(t *testing.T) {
	f := newTeam(t)
	f.use("admin", Subscribe, "jobs", "pay")
	f.want("an administrator subscribed", f.verdict("jobs", "pay"), "User:a has no right to READ topic pay, expires")

	f = newTeam(t)
	f.route("admin", "jobs", "jobs.dead")
	f.allow("a", "pay", read)
	f.use("a", Subscribe, "jobs", "pay")
	f.want("a reader's dead letters go back to its own queue", f.verdict("jobs", "pay"), "to jobs")
	f.revoke("a", "pay", read)
	f.want("an administrator named the topic", f.verdict("jobs", "pay"), "User:a has no right to READ topic pay, dormant")
	f.set("admin", "jobs", "share.filter.pay", "{}")
	f.use("admin", Subscribe, "jobs", "pay")
	f.want("and receives from the queue", f.verdict("jobs", "pay"), "User:a has no right to READ topic pay, expires")
}

func TestRedriveOfAReadersGroup(t *testing.T) {
	f := newTeam(t)
	f.allow("a", "pay", read)
	f.route("a", "g", "jobs.dead")
	f.use("a", Subscribe, "g", "pay")
	f.want("it may not write to the topic", f.verdict("g", "pay"), "to ")
	f.allow("a", "pay", write)
	f.want("it may", f.verdict("g", "pay"), "ok")
}

func TestRedriveAllowPolicy(t *testing.T) {
	f := newTeam(t)
	for name, policy := range map[string]string{
		"closed": `{\"redrivePermission\":\"denyAll\"}`,
		"chosen": `{\"redrivePermission\":\"byQueue\",\"sourceQueueArns\":[\"arn:aws:sqs:us-east-1:000000000000:pay\"]}`,
	} {
		f.createTopic(name, map[string]string{
			queueing.ExtrasConfig: `{"attributes":{"RedriveAllowPolicy":"` + policy + `"}}`,
		})
	}
	f.want("denyAll", f.route("admin", "g", "closed"), "errors.deadletterqueue.topic.name cannot be closed: its RedriveAllowPolicy does not allow g")
	f.want("another queue", f.route("admin", "jobs", "chosen"), "errors.deadletterqueue.topic.name cannot be chosen: its RedriveAllowPolicy does not allow jobs")
	f.want("the chosen queue", f.route("admin", "pay", "chosen"), "ok")
	f.want("a group of some queue", f.route("admin", "g", "chosen"), "ok")
	f.want("of the chosen one", f.verdict("g", "pay"), "ok")
	f.want("of another one", f.verdict("g", "jobs"), "the RedriveAllowPolicy of chosen does not allow jobs")
}

func TestFilterNeedsRead(t *testing.T) {
	f := newTeam(t)
	const name, policy = "share.filter.pay", `{"card": [{"prefix": "4"}]}`
	unsubscribe := GroupChange{Group: "jobs", Removed: []string{name}}
	f.allow("a", "pay", alterConfigs)
	f.want("without the right", f.set("a", "jobs", name, policy), "needs READ pay")
	f.revoke("a", "pay", alterConfigs)

	f.use("admin", Subscribe, "jobs", "pay")
	f.set("admin", "jobs", name, policy)
	f.want("it repeats an administrator's filter", f.set("a", "jobs", name, policy), "ok")
	f.want("it removes that filter", f.alter("a", unsubscribe), "needs READ pay")

	f.allow("a", "pay", read)
	f.alter("a", GroupChange{Group: "jobs", Adopt: "pay"})
	f.revoke("a", "pay", read)
	f.want("it removes the filter of a hold that has ended", f.alter("a", unsubscribe), "ok")
}

// Rights on a group alone do not decide what a queue keeps.
func TestGroupOfAnotherTeamsQueue(t *testing.T) {
	f := newFixture(t, "pay", "legacy")
	f.use("admin", Subscribe, "billing", "pay")
	for _, c := range []struct{ group, want string }{{"billing", "needs READ pay"}, {"legacy", "needs READ legacy"}, {"unrelated", "ok"}} {
		f.want("change "+c.group, f.set("a", c.group, "share.delivery.count.limit", "1"), c.want)
		f.want("delete "+c.group, f.Rule().DeleteGroup(f.user("a"), c.group) == nil, c.want == "ok")
	}
	f.allow("a", "pay", remove)
	f.want("with the right to delete the queue", f.Rule().DeleteGroup(f.user("a"), "billing") == nil, true)

	f.allow("b", "pay", read)
	f.use("b", Subscribe, "own", "pay")
	f.revoke("b", "pay", read)
	f.want("its own group after the right has ended", f.Rule().DeleteGroup(f.user("b"), "own") == nil, true)
}

func TestForeignTargetWithoutAnOwner(t *testing.T) {
	f := newFixture(t, "jobs")
	for _, c := range []struct {
		group, target string
		foreign       bool
	}{{"jobs", "jobs.dead", false}, {"jobs", "pay", true}, {"jobs", "pay.dead", true}, {"billing", "orders.dead", false}} {
		f.apply(
			metadata.ConfigChanged{
				Scope: metadata.ScopeGroup, Group: c.group, Key: metadata.ConfigDeadLetterTopic, Value: &c.target,
			},
		)
		f.want(c.group+" to "+c.target, f.Rule().ForeignTarget(c.group), c.foreign)
	}
}

// Commands set up a group on a dead-letter topic, so the right to delete the topic is not enough.
func TestOwnTargetNeedsTheRightsOfItsGroup(t *testing.T) {
	f := newTeam(t)
	f.allow("a", "pay", write, remove)
	f.route("a", "jobs", "pay")
	f.want("foreign without the right to read", f.Rule().ForeignTarget("jobs"), true)
	f.allow("a", "pay", read)
	f.want("foreign without a right on the group", f.Rule().ForeignTarget("jobs"), true)
	onGroup := bindings("a", "pay", []kmsg.ACLOperation{alterConfigs})
	onGroup[0].Type = kmsg.ACLResourceTypeGroup
	f.apply(metadata.ACLsCreated{Bindings: onGroup})
	f.want("foreign with both", f.Rule().ForeignTarget("jobs"), false)
}

// An administrator who lends its rights to a route does not vouch that the topic is the queue's own.
func TestTargetStaysForeign(t *testing.T) {
	f := newTeam(t)
	f.allow("a", "pay", write)
	f.route("a", "jobs", "pay")
	f.revoke("a", "pay", write)
	f.alter(
		"admin",
		GroupChange{Group: "jobs", Whole: true, Set: map[string]string{metadata.ConfigDeadLetterTopic: "pay"}},
	)
	f.want("a tool writes all configs back", f.verdict("jobs", "jobs"), "User:a has no right to WRITE topic pay")
	f.alter("admin", GroupChange{Group: "jobs", Adopt: "jobs"})
	f.want("adopted", f.verdict("jobs", "jobs"), "ok")
	f.want("foreign", f.Rule().ForeignTarget("jobs"), true)
}

// A worker adds a topic to a group that an administrator has set up.
func TestAddedTopicNeedsTheRightsOfItsOwner(t *testing.T) {
	for _, group := range []string{"pay", "billing"} {
		f := newFixture(t, "pay", "pay.dead", "own", "other")
		f.route("admin", group, "pay.dead")
		f.use("admin", Subscribe, group, "pay")
		f.allow("a", "own", read, write)
		f.use("a", Subscribe, group, "own")
		f.want(group+": its own topic", f.verdict(group, "own"), "User:a has no right to WRITE topic pay.dead")
		f.allow("a", "pay.dead", write)
		f.allow("a", "other", read)
		f.use("a", Subscribe, group, "other")
		f.want(group+": a topic that it may only read", f.verdict(group, "other"), map[string]string{"pay": "to pay", "billing": "to "}[group])
	}
}

// With Kafka's tools an administrator sets the configs, and the consumers subscribe.
func TestShareConsumersOfKafka(t *testing.T) {
	f := newFixture(t, "pay", "dead")
	f.route("admin", "g", "dead")
	for _, user := range []string{"old", "new"} {
		f.allow(user, "pay", read)
		f.use(user, Subscribe, "g", "pay")
	}
	f.want("verdict", f.verdict("g", "pay"), "ok")
	f.deleteUser("old")
	f.want("after their user was replaced", f.verdict("g", "pay"), "ok")
}

func TestDeadLettersOutlastTheTimeToLive(t *testing.T) {
	f := newTeam(t)
	f.allow("worker", "jobs", read)
	f.work("worker", "jobs", "jobs")
	f.deleteUser("a")
	f.want("the creator has left", f.verdict("jobs", "jobs"), "User:a was deleted")
}
