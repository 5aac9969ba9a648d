package acl

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	topic    = kmsg.ACLResourceTypeTopic
	literal  = kmsg.ACLResourcePatternTypeLiteral
	prefixed = kmsg.ACLResourcePatternTypePrefixed
	read     = kmsg.ACLOperationRead
	write    = kmsg.ACLOperationWrite
	describe = kmsg.ACLOperationDescribe
	all      = kmsg.ACLOperationAll
)

func allow(pattern kmsg.ACLResourcePatternType, name, who string, op kmsg.ACLOperation) Binding {
	return Binding{Type: topic, Pattern: pattern, Name: name, Principal: who, Host: Wildcard, Operation: op, Allow: true}
}

func deny(pattern kmsg.ACLResourcePatternType, name, who string, op kmsg.ACLOperation) Binding {
	b := allow(pattern, name, who, op)
	b.Allow = false
	return b
}

func TestDecide(t *testing.T) {
	const alice, bob = "User:alice", "User:bob"
	fromHome := allow(literal, "home", alice, read)
	fromHome.Host = "10.0.0.1"
	set := new(Set).With(
		allow(literal, "orders", alice, read),
		allow(prefixed, "log-", alice, write),
		deny(prefixed, "log-secret", alice, write),
		allow(literal, "open", "User:*", all),
		deny(literal, "open", bob, describe),
		fromHome,
	)
	for _, c := range []struct {
		who   string
		op    kmsg.ACLOperation
		topic string
		host  string
		want  bool
		why   Reason
	}{
		{"alice", read, "orders", "", true, ByBinding},
		{"alice", describe, "orders", "", true, ByBinding},
		{"alice", write, "orders", "", false, NotAllowed},
		{"bob", read, "orders", "", false, NotAllowed},
		{"alice", write, "log-a", "", true, ByBinding},
		{"alice", write, "log-secret-1", "", false, ByBinding},
		{"alice", describe, "log-secret-1", "", true, ByBinding}, // to deny writing is not to deny describing
		{"alice", write, "log", "", false, NoBinding},
		{"bob", read, "open", "", true, ByBinding},
		{"bob", describe, "open", "", false, ByBinding},
		{"alice", read, "home", "10.0.0.1", true, ByBinding},
		{"alice", read, "home", "10.0.0.2", false, NotAllowed},
		{"root", write, "log-secret-1", "", true, SuperUser},
	} {
		a := Authorizer{Bindings: set, SuperUsers: []Principal{User("root")}}
		if got := a.Decide(User(c.who), c.host, c.op, topic, c.topic); got.Allowed != c.want || got.Reason != c.why {
			t.Errorf("%s %v %s from %q: %+v", c.who, c.op, c.topic, c.host, got)
		}
	}
	generous := Authorizer{Bindings: set, AllowIfNone: true}
	if !generous.Decide(User("x"), "", write, topic, "log").Allowed || generous.Decide(User("x"), "", write, topic, "orders").Allowed {
		t.Error("AllowIfNone must decide for resources without a binding, and only for those")
	}
}

func TestDecideAny(t *testing.T) {
	const alice = "User:alice"
	for _, c := range []struct {
		name     string
		bindings []Binding
		want     bool
	}{
		{"nothing", nil, false},
		{"literal", []Binding{allow(literal, "a", alice, write)}, true},
		{"another user", []Binding{allow(literal, "a", "User:bob", write)}, false},
		{"another operation", []Binding{allow(literal, "a", alice, read)}, false},
		{"denied itself", []Binding{allow(literal, "a", alice, write), deny(literal, "a", alice, write)}, false},
		{"denied by a prefix", []Binding{allow(literal, "abc", alice, write), deny(prefixed, "a", alice, write)}, false},
		{"denied a part", []Binding{allow(prefixed, "a", alice, write), deny(prefixed, "ab", alice, write)}, true},
		{"denied elsewhere", []Binding{allow(literal, "b", alice, write), deny(prefixed, "a", alice, write)}, true},
		{"all denied", []Binding{allow(literal, "b", alice, write), deny(literal, Wildcard, alice, all)}, false},
		{"all allowed", []Binding{allow(literal, Wildcard, alice, write), deny(prefixed, "a", alice, write)}, true},
	} {
		a := Authorizer{Bindings: new(Set).With(c.bindings...)}
		if got := a.DecideAny(User("alice"), "", write, topic); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

func TestFilter(t *testing.T) {
	set := new(Set).With(allow(literal, "orders", "User:a", read), allow(literal, Wildcard, "User:a", read), allow(prefixed, "ord", "User:b", read))
	name := func(s string) *string { return &s }
	base := Filter{Type: kmsg.ACLResourceTypeAny, Pattern: kmsg.ACLResourcePatternTypeAny, Operation: kmsg.ACLOperationAny, Permission: kmsg.ACLPermissionTypeAny}
	for _, c := range []struct {
		change func(*Filter)
		want   int
	}{
		{func(*Filter) {}, 3},
		{func(f *Filter) { f.Pattern, f.Name = kmsg.ACLResourcePatternTypeMatch, name("orders") }, 3},
		{func(f *Filter) { f.Pattern, f.Name = literal, name("orders") }, 1},
		{func(f *Filter) { f.Pattern = prefixed }, 1},
		{func(f *Filter) { f.Name = name("ord") }, 1},
		{func(f *Filter) { f.Principal = name("User:a") }, 2},
		{func(f *Filter) { f.Type, f.Name = topic, name("orders") }, 1},
		{func(f *Filter) { f.Type, f.Name = topic, name("ord") }, 1},
		{func(f *Filter) { f.Type, f.Name = topic, name("order") }, 0},
		{func(f *Filter) { f.Type, f.Name, f.Principal = topic, name("orders"), name("User:b") }, 0},
		{func(f *Filter) { f.Permission = kmsg.ACLPermissionTypeDeny }, 0},
		{func(f *Filter) { f.Type = kmsg.ACLResourceTypeGroup }, 0},
	} {
		f := base
		c.change(&f)
		if got := set.Select(f); len(got) != c.want {
			t.Errorf("%+v selects %v, want %d", f, got, c.want)
		}
	}
}

// The index finds what a search through all bindings finds, and changed copies leave the original
// alone.
func TestDecideAgainstModel(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	names := []string{Wildcard, "a", "ab", "abc", "b", "ba"}
	users := []string{"User:u", "User:v", everybody}
	ops := []kmsg.ACLOperation{read, write, describe, all, kmsg.ACLOperationAlterConfigs, kmsg.ACLOperationDescribeConfigs}
	for range 3000 {
		set, bindings := new(Set), map[Binding]bool{}
		for range random.IntN(8) {
			b := Binding{
				Type: topic, Pattern: []kmsg.ACLResourcePatternType{literal, prefixed}[random.IntN(2)], Name: names[random.IntN(len(names))],
				Principal: users[random.IntN(len(users))], Host: Wildcard, Operation: ops[random.IntN(len(ops))], Allow: random.IntN(3) > 0,
			}
			before := set.Len()
			if random.IntN(5) == 0 {
				set = set.Without(b)
				delete(bindings, b)
			} else {
				changed := set.With(b)
				if set.Len() != before {
					t.Fatal("With changed the original")
				}
				set, bindings[b] = changed, true
			}
		}
		a := Authorizer{Bindings: set}
		for _, name := range names {
			op := ops[random.IntN(len(ops))]
			want := false
			for b := range bindings {
				if b.covers(name) && b.names("User:u", "") && b.includes(op) && b.Allow {
					want = true
				}
			}
			for b := range bindings {
				if b.covers(name) && b.names("User:u", "") && b.includes(op) && !b.Allow {
					want = false
				}
			}
			if got := a.Decide(User("u"), "", op, topic, name); got.Allowed != want {
				t.Fatalf("%v on %s: %+v, want %v with %v", op, name, got, want, bindings)
			}
		}
	}
}

func TestParsePrincipal(t *testing.T) {
	if p, err := ParsePrincipal("User:CN=a:b"); err != nil || p.Name != "CN=a:b" {
		t.Error(p, err)
	}
	for _, bad := range []string{"", "alice", "User:", ":alice"} {
		if _, err := ParsePrincipal(bad); err == nil || !strings.Contains(err.Error(), "User:alice") {
			t.Errorf("%q: %v", bad, err)
		}
	}
}

func BenchmarkDecide(b *testing.B) {
	set := new(Set)
	for i := range 10_000 {
		name := string(rune('a'+i%26)) + strings.Repeat("x", i%20) + string(rune('a'+i/26%26)) + string(rune('a'+i/676))
		set = set.With(allow([]kmsg.ACLResourcePatternType{literal, prefixed}[i%2], name, "User:alice", write))
	}
	a := Authorizer{Bindings: set.With(allow(literal, "orders", "User:alice", write))}
	b.ReportAllocs()
	for b.Loop() {
		if !a.Decide(User("alice"), "10.0.0.1", write, topic, "orders").Allowed {
			b.Fatal("refused")
		}
	}
}
