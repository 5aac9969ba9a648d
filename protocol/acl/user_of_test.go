package acl

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestUserOf(t *testing.T) {
	allow := func(user string, op kmsg.ACLOperation, name string) Binding {
		b := Binding{Type: kmsg.ACLResourceTypeTopic, Principal: user, Operation: op, Allow: true, Name: name}
		b.Pattern = kmsg.ACLResourcePatternTypeLiteral
		if prefix, ok := strings.CutSuffix(name, "*"); ok && prefix != "" {
			b.Pattern, b.Name = kmsg.ACLResourcePatternTypePrefixed, prefix
		}
		return b
	}
	acls := new(Set).With(
		allow("ops", kmsg.ACLOperationAll, "*"),
		allow("a", kmsg.ACLOperationAll, "a-*"), allow("a", kmsg.ACLOperationAll, "legacy"),
		allow("b", kmsg.ACLOperationWrite, "a-jobs"), allow("b", kmsg.ACLOperationWrite, "mail"),
		allow("b", kmsg.ACLOperationWrite, "both"), allow("c", kmsg.ACLOperationWrite, "both"),
		allow("c", kmsg.ACLOperationRead, "mail"),
	)
	for topic, want := range map[string]string{
		"a-1": "a", "legacy": "a", "a-jobs": "a", "mail": "b", "both": "b, c", "other": "ops",
	} {
		if got := acls.UserOf(kmsg.ACLResourceTypeTopic, topic); got != want {
			t.Errorf("%s counts for %q, want %q", topic, got, want)
		}
	}
	if got := acls.UserOf(kmsg.ACLResourceTypeGroup, "a-1"); got != "" {
		t.Errorf("a group without an ACL counts for %q", got)
	}
}
