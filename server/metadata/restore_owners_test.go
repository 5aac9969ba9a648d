package metadata

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/server/metadata/owner"
)

func TestPastOwnersLapse(t *testing.T) {
	allow := func(topic string) acl.Binding {
		return acl.Binding{
			Type: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: topic,
			Principal: "User:ada", Host: acl.Wildcard, Operation: kmsg.ACLOperationAll, Allow: true,
		}
	}
	ada, both := owner.Owner{User: acl.User("ada")}, []acl.Binding{allow("q"), allow("letters")}
	for name, c := range map[string]struct {
		owner           owner.Owner
		acls            []acl.Binding
		deleted         bool
		route, schedule bool
	}{
		"all rights":    {owner: ada, acls: both},
		"not the route": {owner: ada, acls: both[:1], route: true},
		"not the queue": {owner: ada, acls: both[1:], route: true, schedule: true},
		"deleted since": {owner: ada, acls: both, deleted: true, route: true, schedule: true},
		"super user":    {owner: owner.Owner{User: ada.User, Super: true}, deleted: true},
	} {
		old, now := NewImage(), NewImage()
		old.SetGroupConfigs("q", map[string]string{ConfigDeadLetterTopic: "letters"})
		old.SetOwners("q", map[owner.Key]owner.Owner{owner.TheRoute(): c.owner, owner.OfSchedule("s"): c.owner})
		old.SCRAM["ada"] = map[int8]SCRAMCredential{SCRAMSHA256: {}}
		if now.ACLs = now.ACLs.With(c.acls...); !c.deleted {
			now.SCRAM = old.SCRAM
		}
		if r, s := old.RouteOwner(now, "q", "q"), old.ScheduleOwner(now, "q", "s"); r.Lapsed != c.route ||
			s.Lapsed != c.schedule {
			t.Errorf("%s: route %+v, schedule %+v", name, r, s)
		}
		if o := old.ScheduleOwner(now, "q", "without"); o != (PastOwner{}) {
			t.Errorf("%s: a schedule without an owner has %+v", name, o)
		}
	}
}
