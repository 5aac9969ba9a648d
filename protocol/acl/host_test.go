package acl

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func readBy(host string, allow bool) Binding {
	return Binding{
		Type: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: "t",
		Principal: "User:ada", Host: host, Operation: kmsg.ACLOperationRead, Allow: allow,
	}
}

func TestHostsAreAddresses(t *testing.T) {
	for _, c := range []struct {
		host, caller string
		covered      bool
	}{
		{"127.0.0.0/8", "127.0.0.1", true},
		{"10.1.2.3/16", "10.1.255.255", true},
		{"10.1.0.0/16", "10.2.0.0", false},
		{"0:0:0:0:0:0:0:1", "::1", true},
		{"2001:DB8::/32", "2001:db8::7", true},
		{"::ffff:10.0.0.1", "10.0.0.1", true},
		{"10.0.0.1", "::ffff:10.0.0.1", true},
		{"::ffff:10.0.0.0/104", "10.9.9.9", true},
		{"fe80::/10", "fe80::1%eth0", true},
		{"::/0", "10.0.0.1", false},
		{"localhost", "127.0.0.1", false},
		{"10.0.0.0/8", Wildcard, false},
	} {
		for _, allow := range []bool{true, false} {
			by := Authorizer{Bindings: new(Set).With(readBy(c.host, allow), readBy(Wildcard, true))}
			if allow {
				by.Bindings = new(Set).With(readBy(c.host, true))
			}
			ada, read, topic := User("ada"), kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic
			want := c.covered == allow
			if by.Decide(ada, c.caller, read, topic, "t").Allowed != want ||
				by.DecideAny(ada, c.caller, read, topic) != want {
				t.Errorf("%+v, allow: %v: want allowed: %v", c, allow, want)
			}
		}
	}
	if b := readBy("fe80::1%eth0", false); !b.CoversHost("fe80::1") {
		t.Error("a stored deny with a zone has no effect")
	}
	filter := Filter{Type: 1, Pattern: 1, Operation: 1, Permission: 1, Host: new("::1")}
	if !filter.Matches(readBy("0:0:0:0:0:0:0:1", true)) || filter.Matches(readBy("::/0", true)) {
		t.Error("a filter must select all spellings of its host, and no subnet")
	}
}

func TestCheck(t *testing.T) {
	for _, c := range []struct {
		change func(*Binding)
		fine   bool
	}{
		{func(b *Binding) { b.Host = "10.0.0.0/8" }, true},
		{func(b *Binding) { b.Host = "db.example.com" }, false},
		{func(b *Binding) { b.Host = "10.0.0.*" }, false},
		{func(b *Binding) { b.Host = "0.0.0.0" }, false},
		{func(b *Binding) { b.Host = "0.0.0.0/0" }, true},
		{func(b *Binding) { b.Name = "orders.+" }, false},
		{func(b *Binding) { b.Name = "com.acme.Order$Line" }, true},
		{func(b *Binding) { b.Host = "10.0.0.0/33" }, false},
		{func(b *Binding) { b.Host = "fe80::1%eth0" }, false},
		{func(b *Binding) { b.Principal = "User:*" }, true},
		{func(b *Binding) { b.Principal = "User:CN=*.example.com" }, true},
		{func(b *Binding) { b.Principal = "User:team-*" }, false},
		{func(b *Binding) { b.Principal = "Group:interns" }, false},
		{func(b *Binding) { b.Principal = "user:ada" }, false},
		{func(b *Binding) { b.Principal = "User:" }, false},
		{func(b *Binding) { b.Name = "*" }, true},
		{func(b *Binding) { b.Name = "*-eu" }, false},
		{func(b *Binding) { b.Type, b.Name = kmsg.ACLResourceTypeGroup, "pay*" }, false},
		{func(b *Binding) { b.Name, b.Pattern = "*", kmsg.ACLResourcePatternTypePrefixed }, false},
		{func(b *Binding) { b.Type, b.Name = kmsg.ACLResourceTypeCluster, ClusterName }, false},
		{func(b *Binding) { b.Type = kmsg.ACLResourceTypeUser }, false},
	} {
		b := readBy(Wildcard, false)
		if c.change(&b); (b.Check() == nil) != c.fine {
			t.Errorf("%v: %v", b, b.Check())
		}
	}
}
