package metadata

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/rules/routing"
	"balsa/server/metadata/owner"
)

// PastOwner is the user who owned a route or a schedule in a backup. A restore sets these anew, so
// its caller becomes the owner. It must not lend its rights to a user who has lost them: see
// docs/internals/adr/0022-owners.md.
type PastOwner struct {
	User   acl.Principal // zero if there was no owner
	Lapsed bool          // the user was deleted, or lacks a right that the broker would use
}

// RouteOwner returns the owner of a group's dead-letter topic. now is a later image: its ACLs
// decide whether the owner may still copy the records of a topic there.
func (img *Image) RouteOwner(now *Image, group, topic string) PastOwner {
	o, owned := img.Owners(group)[owner.TheRoute()]
	target := img.GroupConfigs(group)[ConfigDeadLetterTopic]
	may := img.stillMay(now, o, kmsg.ACLOperationRead, topic) && img.stillMay(now, o, kmsg.ACLOperationWrite, target)
	return PastOwner{o.User, owned && !may}
}

// ScheduleOwner is RouteOwner for a schedule of a queue.
func (img *Image) ScheduleOwner(now *Image, queue, name string) PastOwner {
	o, owned := img.Owners(queue)[owner.OfSchedule(name)]
	return PastOwner{o.User, owned && !img.stillMay(now, o, kmsg.ACLOperationWrite, queue)}
}

// LinkOwner is RouteOwner for a binding, an alternate exchange or a dead-letter exchange. A route
// through the default exchange may lead to any queue, so no ACL shows that a new owner adds no rights.
func (img *Image) LinkOwner(now *Image, l routing.Link) PastOwner {
	may := func(of routing.Owner) bool {
		o := owner.Owner{User: of.User, Host: of.Host, Super: of.Super, Deleted: of.Deleted}
		return of != routing.Owner{} && img.stillMay(now, o, kmsg.ACLOperationRead, l.From.Topic()) &&
			(l.To.Name != "" || of.Super) && img.stillMay(now, o, kmsg.ACLOperationWrite, l.To.Topic())
	}
	return PastOwner{l.Owner.User, l.Owner != routing.Owner{} && !may(l.Owner) && !may(l.Previous)}
}

// stillMay counts only rights that an ACL gives, because an image lacks the brokers' settings.
func (img *Image) stillMay(now *Image, o owner.Owner, op kmsg.ACLOperation, topic string) bool {
	if deleted := o.Deleted || len(img.SCRAM[o.User.Name]) > 0 && len(now.SCRAM[o.User.Name]) == 0; o.Super || deleted {
		return o.Super
	}
	by := acl.Authorizer{Bindings: now.ACLs}
	return by.Decide(o.User, o.Host, op, kmsg.ACLResourceTypeTopic, topic).Allowed
}
