package routing

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// The index may offer a policy that does not match, but must never hide one that does.
func TestIndexHidesNoPolicy(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	parts := strings.Fields(`a b ab B é ſ s \. . .* ^ $ | ? + * {0,2} {,2} ( ) (?i) (?i: (?: (?! (?= (?<! (?<= \( \b ` +
		`[ab] [^a] [a-b-[a]] [(?!] \1 \Q \E \< (?<n> \x61 \141`)
	letters := []string{"a", "b", "ab", "A", "B", ".", "É", "é", "S", "(", "!", "\xff"}
	pick := func(from []string) (text string) {
		for range r.IntN(7) {
			text += from[r.IntN(len(from))]
		}
		return text
	}
	for range 20_000 {
		p := policy("p", pick(parts), 0)
		compiled, err := compilePattern(p.Pattern)
		if err != nil {
			continue
		}
		topology := Topology{}.Apply(Change{Entry: p})
		for range 20 {
			name := pick(letters)
			if found, _ := compiled.MatchString(name); found && len(topology.candidates(named(name))) == 0 {
				t.Fatalf("%q matches %q, but the index hides it", p.Pattern, name)
			}
		}
	}
}

func TestIndexOffersFewPolicies(t *testing.T) {
	for _, pattern := range []string{
		`^t%d\.`, `t%d\.`, `(?i)^T%d\.`, `^t%d\..*\.notifications$`, `^(t%[1]d|u%[1]d)\.`, `^t%d\..*(?<!\.dlq)$`,
	} {
		var topology Topology
		for i := range 300 {
			topology = topology.Apply(Change{Entry: policy(fmt.Sprint(i), fmt.Sprintf(pattern, i), 0)})
		}
		found := topology.candidates(named("t7.mail.notifications"))
		if len(found) > 5 || !slices.ContainsFunc(found, func(p *Policy) bool { return p.Name.Name == "7" }) {
			t.Errorf("%s: %d policies are offered", pattern, len(found))
		}
	}
}

// Neither a request that has used its time, nor the pattern of another policy stops a deletion.
func TestPolicyCanAlwaysBeDeleted(t *testing.T) {
	w, all, hard := newWorld(t), policy("all", "", 9, "max-length", 9), strings.Repeat("a", 200)+"!"
	w.do(Declare, all, policy("slow", `^(a|aa|(?=a)a)+\1$`, 1), policy("low", "[a!q]$", 0, "max-length", 1))
	w.do(Declare, &Queue{Name: named(hard)}, &Queue{Name: named("q")})
	w.Matching = new(maxMatching + 1)
	w.do(Delete, all)
	w.want("q", "x-max-length", 1)
	w.want(named(hard).Topic()) // a policy that may be outranked must not delete messages
}

func TestDefaultQueueType(t *testing.T) {
	w, host := newWorld(t), &QuorumDefault{Name: named("")}
	if _, err := w.Decide(Operation{Entry: host}); err == nil {
		t.Error("a cluster below the level has stored the default")
	}
	w.HashesPrefixes = true
	early := &Queue{Name: named("early"), Durable: true}
	p := edited(policy("p", "", 0, "max-length", 1), func(p *Policy) { p.ApplyTo = "quorum_queues" })
	w.do(Declare, early, host, p)
	for q, want := range map[*Queue]bool{
		early: false, {Name: named("later"), Durable: true}: true, {Name: named("transient")}: false,
		{Name: named("temporary"), Durable: true, AutoDelete: true}:                    false,
		{Name: named("typed"), Durable: true, Arguments: table(ArgQueueType, classic)}: false,
		{Name: Name{VHost: "other", Name: "q"}, Durable: true}:                         false,
	} {
		w.do(Declare, q, q)
		if got := w.Queue(q.Name.Topic()); got.Quorum() != want || (got.Applied.Policy == "p") != want {
			t.Errorf("got %+v", got)
		}
	}
	op := Operation{Entry: &QuorumDefault{Name: Name{VHost: "shop"}}}
	for user, want := range map[prefixed]bool{"shop--": true, "shop--q": false} {
		if _, err := w.Authorize(op, user, Owner{}); (err == nil) != want {
			t.Errorf("with the prefix %s: got %v", user, err)
		}
	}
}
