package bridge

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/server/access"
	"balsa/server/config"
	"balsa/server/metadata"
)

func TestQueueNames(t *testing.T) {
	image := metadata.NewImage()
	add := func(name, policy string) {
		changed := *image
		image = &changed
		image.SetTopic(&metadata.Topic{
			ID: metadata.TopicID{9, name[0]}, Name: name, Configs: map[string]string{"cleanup.policy": policy},
		})
	}
	add("pay", "ack")
	add("other", "ack,delete")
	add("log", "delete")
	grant := func(user, topic string, op kmsg.ACLOperation) acl.Binding {
		return acl.Binding{
			Type: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: topic,
			Principal: "User:" + user, Host: acl.Wildcard, Operation: op, Allow: true,
		}
	}
	image.ACLs = new(acl.Set).With(grant("send", "pay", kmsg.ACLOperationWrite)).With(grant("send", "log", kmsg.ACLOperationWrite)).
		With(grant("configure", "pay", kmsg.ACLOperationDescribeConfigs))
	defaults := config.Default()
	q := &queueNames{image: func() *metadata.Image { return image }, resolver: metadata.NewResolver(&defaults)}
	q.rights = func(access.Caller) *access.Rights { return nil }
	want := func(user, names string) {
		t.Helper()
		if got := strings.Join(q.of(access.Caller{Principal: acl.User(user), Host: "/10.0.0.1"}), " "); got != names {
			t.Errorf("%s sees %q, want %q", user, got, names)
		}
	}
	want("anybody", "other pay")
	if n := testing.AllocsPerRun(10, func() { q.of(access.Caller{}) }); n > 1 {
		t.Errorf("a list of the same metadata takes %v allocations", n)
	}
	by := &acl.Authorizer{Bindings: image.ACLs, SuperUsers: []acl.Principal{acl.User("admin")}}
	q.rights = func(c access.Caller) *access.Rights { return access.NewRights(c, by) }
	want("send", "pay")
	want("configure", "")
	add("new", "ack")
	want("admin", "new other pay")
}
