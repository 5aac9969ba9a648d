package ownership

import (
	"maps"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/rules/schedule"
	"balsa/server/metadata/owner"
)

const (
	nightly = schedule.ConfigPrefix + "nightly"
	daily   = `{"cron":"@daily","value":"build"}`
)

func (f *fixture) scheduleOwner() string {
	return f.image.Owners("jobs")[owner.OfSchedule("nightly")].User.Name
}

func TestScheduleSendsWithTheRightsOfItsOwner(t *testing.T) {
	f := newFixture(t, "jobs")
	f.allow("sender", "jobs", write)
	f.allow("worker", "jobs", read)
	f.want("a worker creates", f.set("worker", "jobs", nightly, daily), "needs WRITE jobs")
	f.want("a sender creates", f.set("sender", "jobs", nightly, daily), "ok")
	f.want("a sender changes the group", f.alter("sender", GroupChange{Group: "jobs", Set: map[string]string{nightly: daily, "share.ordering": "key"}}),
		"needs READ jobs")
	f.want("a worker redefines", f.set("worker", "jobs", nightly, `{"cron":"@daily","value":"drop"}`), "needs WRITE jobs")
	f.want("a worker writes back", f.set("worker", "jobs", nightly, f.image.GroupConfigs("jobs")[nightly]), "ok")
	f.want("a stranger pauses", f.set("stranger", "jobs", nightly, schedule.Pause), "needs READ jobs")
	f.want("a worker pauses", f.set("worker", "jobs", nightly, schedule.Pause), "ok")
	f.want("a worker resumes", f.set("worker", "jobs", nightly, schedule.Resume), "needs WRITE jobs")
	f.want("an administrator resumes", f.set("admin", "jobs", nightly, schedule.Resume), "ok")
	f.want(
		"a tool writes back",
		f.alter("admin", GroupChange{Group: "jobs", Set: f.image.GroupConfigs("jobs"), Whole: true}), "ok",
	)
	f.want("owner", f.scheduleOwner(), "sender")
	f.want("problems", f.ScheduleProblems(), "[]")

	f.revoke("sender", "jobs", write)
	f.want("without the right", f.ScheduleProblems(), "[{jobs nightly User:sender has no right to WRITE topic jobs }]")
	f.allow("sender", "jobs", write)
	f.deleteUser("sender")
	f.want("without the user", f.Rule().ScheduleBlocked("jobs", "nightly"), "User:sender was deleted")

	f.want("adopt", f.set("admin", "jobs", nightly, daily), "ok")
	f.want("adopted", f.scheduleOwner()+f.Rule().ScheduleBlocked("jobs", "nightly"), "admin")
	f.allow("other", "jobs", write)
	f.want("redefine", f.set("other", "jobs", nightly, `{"cron":"@daily","value":"drop"}`), "ok")
	f.want("a redefinition does not run with the rights of the earlier owner", f.scheduleOwner(), "other")
}

func TestScheduleOfAFormerSuperUserSendsAndIsReported(t *testing.T) {
	f := newFixture(t, "jobs")
	f.want("create", f.set("admin", "jobs", nightly, daily), "ok")
	f.deleteUser("admin")
	f.want("deleted", f.ScheduleProblems(), "[{jobs nightly  User:admin}]")
	f.want("a later user of that name adopts", f.set("admin", "jobs", nightly, daily), "ok")
	f.want("adopted", f.ScheduleProblems(), "[]")

	f.config.Authorizer = func() *acl.Authorizer { return &acl.Authorizer{} }
	f.apply()
	f.want("taken out of super-users", f.ScheduleProblems(), "[{jobs nightly  User:admin}]")
}

func TestReplacementThatOnlyEndsAPauseChangesTheOwner(t *testing.T) {
	f := newFixture(t, "jobs")
	f.allow("sender", "jobs", write)
	f.want("create", f.set("sender", "jobs", nightly, `{"cron":"@daily","value":"build","paused":true}`), "ok")
	f.deleteUser("sender")
	f.want("replace", f.set("admin", "jobs", nightly, daily), "ok")
	f.want("owner", f.scheduleOwner()+f.Rule().ScheduleBlocked("jobs", "nightly"), "admin")
}

func TestOwnerEndsWithItsSchedule(t *testing.T) {
	f := newFixture(t, "jobs")
	f.set("admin", "jobs", nightly, daily)
	f.want("delete", f.alter("admin", GroupChange{Group: "jobs", Removed: []string{nightly}}), "ok")
	f.want("owners after a deletion", maps.Collect(f.image.AllOwners()), "map[]")

	f.set("admin", "jobs", nightly, daily)
	_, err := f.control(t.Context(), acl.Anonymous, &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "jobs",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: nightly, Value: new(`{"cron":"@hourly"}`)}},
	}}})
	f.must(err)
	f.want("redefined at a broker without ACLs", f.ScheduleProblems(), "[{jobs nightly  }]")

	f.set("admin", "jobs", nightly, daily)
	_, err = f.control(t.Context(), acl.Anonymous, &kmsg.DeleteTopicsRequest{TopicNames: []string{"jobs"}})
	f.must(err)
	f.want("owners after the queue's deletion", maps.Collect(f.image.AllOwners()), "map[]")
}
