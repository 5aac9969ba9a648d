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

const slowPattern = `^(a|aa|(?=a)a)+\1$`

var hardName = named(strings.Repeat("a", 200) + "!")

// The next policy of a name is never guessed, and the error says how to go on.
func TestDeletionThatUncoversASlowPattern(t *testing.T) {
	w, all, slow := newWorld(t), policy("all", "", 9, "max-length", 9), policy("slow", slowPattern, 1)
	w.do(Declare, all, slow, policy("low", "!$", 0, "max-length", 1), &Queue{Name: hardName})
	_, err := w.Decide(Operation{Verb: Delete, Entry: all})
	if err == nil || !strings.Contains(err.Text, "policy 'slow'") || !strings.Contains(err.Text, "delete it first") {
		t.Fatalf("got %v", err)
	}
	w.do(Delete, slow, all)
	w.want(hardName.Topic(), "x-max-length", 1)
}

// A team must not lose the operator's ceiling by a deletion that runs out of time.
func TestDeletionMatchesOnlyWhatItUncovers(t *testing.T) {
	w, own := newWorld(t), policy("own", "", 1, "max-length", 9)
	other := edited(policy("other", `^\d`, 9), func(p *Policy) { p.Operator = true })
	w.do(Declare, own, policy("higher", `^\d`, 9), other, operatorPolicy("max-length", 2), &Queue{Name: named("q")})
	w.Matching = new(3 * maxMatching)
	w.do(Delete, own)
	w.want("q", "x-max-length", 2)
}

func TestDefaultQueueType(t *testing.T) {
	w, host := newWorld(t), &QuorumDefault{Name: named("")}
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
