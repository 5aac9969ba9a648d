package share

import (
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"
	"strings"
	"testing"

	"balsa/internal/testenv"
)

// TestScenarios runs the transcripts in testdata. Lines that begin with "> " are commands. The
// lines below a command are its result, followed by the window if the command changed it. Every
// Change is replicated at once. The broker's index chooses the records (Chooser).
// See script.command for the commands.
func TestScenarios(t *testing.T) {
	testenv.Transcripts(t, func(t *testing.T, file string) { testenv.Transcript(t, file, newScript(t).run) })
}

// script runs a transcript.
type script struct {
	*testing.T
	policy     Policy
	replicated *Partition
	leader     *Leader
	chooser    Chooser
	log        []Batch
	out        strings.Builder
}

func newScript(t *testing.T) *script {
	p := New(0)
	policy := Policy{LockMs: 100, DeliveryLimit: 5, MaxLocks: 1000, Renew: true}
	l := NewLeader(p)
	return &script{T: t, policy: policy, replicated: p, leader: l, chooser: NewChooser(l, false)}
}

func (s *script) run(command string, args []string) string {
	s.out.Reset()
	before := s.window()
	c := s.command(command, args)
	if s.changed(c); c.Reset {
		s.newChooser()
	} else if command != "acquire" {
		s.chooser.Follow(c, 0)
	}
	if after := s.window(); after != before {
		s.printf("%s", after)
	}
	return s.out.String()
}

func (s *script) newChooser() { s.chooser = NewChooser(s.leader, s.policy.Ordered) }

func (s *script) printf(format string, args ...any) { fmt.Fprintf(&s.out, format+"\n", args...) }

// changed replicates a Change and checks that replica and Leader agree.
func (s *script) changed(c Change) {
	s.Helper()
	decoded, err := DecodeChange(c.AppendTo(nil))
	if err != nil {
		s.Fatal(err)
	}
	s.replicated.Apply(decoded)
	for _, p := range []*Partition{s.replicated, s.leader.p} {
		if err := p.verify(); err != nil {
			s.Fatal(err)
		}
	}
	if string(s.replicated.AppendTo(nil)) != string(s.leader.p.AppendTo(nil)) {
		s.Fatalf("%+v: the replica has %v", c, slices.Collect(s.replicated.Runs(0)))
	}
}

func (s *script) window() string {
	var runs []string
	for r := range s.leader.p.Runs(0) {
		text := fmt.Sprintf("%s %s", span(r.First, r.Last), r.State)
		if r.Member != "" {
			text += " by " + r.Member
		}
		if r.Until != 0 {
			text += fmt.Sprint(" until ", r.Until)
		}
		if r.State == Archiving {
			text += " (" + r.Reason.String() + ")"
		}
		if !r.State.Decided() {
			text += fmt.Sprint(" #", r.DeliveryCount)
		}
		runs = append(runs, text)
	}
	return fmt.Sprintf("[%d, %d) %s", s.leader.Start(), s.leader.End(), strings.Join(runs, ", "))
}

func span(first, last Offset) string {
	if first == last {
		return fmt.Sprint(first)
	}
	return fmt.Sprintf("%d-%d", first, last)
}

// command runs one command. Words with a "=" are options.
func (s *script) command(name string, words []string) Change {
	options := map[string]int64{}
	var rest []string
	for _, word := range words {
		option, value, ok := strings.Cut(word, "=")
		if ok && !strings.ContainsAny(option, "0123456789") {
			options[option] = s.number(value)
		} else {
			rest = append(rest, word)
		}
	}
	switch name {
	case "policy": // lock=MS limit=N locks=N dead-letters=0|1 renew=0|1 ordered=0|1
		s.setPolicy(options)
	case "log": // BATCH...; a batch is 0-9, skip:0-9, or 0-9[0,1=key,2@MS]
		s.write(rest)
	case "acquire": // MEMBER now=MS max=N exact=1 size=N lock=MS together=N
		return s.acquire(options, rest)
	case "ack": // MEMBER now=MS delay=MS lock=MS delivery=N RANGE:TYPE,... ...
		return s.acknowledge(options, rest)
	case "tick": // MS
		return s.leader.Tick(s.number(rest[0]), s.policy)
	case "deadline":
		s.printf("deadline %d", s.leader.NextDeadline())
	case "release": // MEMBER
		return s.leader.ReleaseMember(rest[0], s.policy)
	case "expire": // OFFSET RECORD...; the records are exempt
		return s.leader.ExpireBelow(Offset(s.number(rest[0])), s.policy, s.records(rest[1:])...)
	case "log-start": // OFFSET
		return s.leader.AdvanceStart(Offset(s.number(rest[0])))
	case "reset": // OFFSET
		return setStart(s.leader, Offset(s.number(rest[0])))
	case "archiving": // N
		for _, r := range s.leader.Archiving(int(s.number(rest[0]))) {
			s.printf("%s %s #%d", span(r.First, r.Last), r.Reason, r.DeliveryCount)
		}
	case "written": // RANGE...
		var runs []Run
		for _, word := range rest {
			first, last := s.span(word)
			runs = append(runs, Run{First: first, Last: last})
		}
		return s.leader.DeadLettersWritten(runs)
	case "counts":
		s.printf("%+v", s.leader.Counts())
	case "failover":
		s.leader = NewLeader(s.replicated)
		s.newChooser()
	default:
		s.Fatalf("unknown command %q", name)
	}
	return Change{}
}

func (s *script) setPolicy(options map[string]int64) {
	for name, v := range options {
		switch name {
		case "lock":
			s.policy.LockMs = v
		case "limit":
			s.policy.DeliveryLimit = int16(v)
		case "locks":
			s.policy.MaxLocks = int(v)
		case "dead-letters":
			s.policy.DeadLetters = v == 1
		case "renew":
			s.policy.Renew = v == 1
		case "ordered":
			s.policy.Ordered = v == 1
			s.newChooser()
		default:
			s.Fatalf("unknown setting %q", name)
		}
	}
}

func (s *script) acquire(options map[string]int64, words []string) (all Change) {
	args := AcquireArgs{
		Member: words[0], Now: options["now"], Policy: s.policy, LockMs: options["lock"], MaxRecords: 1000,
		BatchSize: int(options["size"]), RecordLimit: options["exact"] == 1, KeyRecords: int(options["together"]),
	}
	if n, ok := options["max"]; ok {
		args.MaxRecords = int(n)
	}
	got, changes := s.chooser.Fetch(args, withoutGaps(s.log, 0))
	for _, a := range got {
		s.printf("%s gets %s #%d", args.Member, span(a.First, a.Last), a.DeliveryCount)
	}
	for _, c := range changes {
		all, _ = all.Then(c)
	}
	return all
}

// write appends batches to the log. A batch replaces those that do not end before it.
func (s *script) write(words []string) {
	for _, word := range words {
		var b Batch
		word, b.Skip = strings.CutPrefix(word, "skip:")
		word, records, looked := strings.Cut(strings.TrimSuffix(word, "]"), "[")
		b.First, b.Last = s.span(word)
		if looked {
			b.Records = s.records(strings.Split(records, ","))
		}
		s.log = append(slices.DeleteFunc(s.log, func(old Batch) bool { return old.Last >= b.First }), b)
	}
}

func (s *script) records(words []string) []Record {
	records := []Record{}
	for _, word := range words {
		if word == "" {
			continue
		}
		word, at, delayed := strings.Cut(word, "@")
		offset, key, keyed := strings.Cut(word, "=")
		r := Record{Offset: Offset(s.number(offset))}
		if delayed {
			r.DeliverAt = s.number(at)
		}
		if keyed {
			h := fnv.New64a()
			h.Write([]byte(key))
			r.Key = h.Sum64()
		}
		records = append(records, r)
	}
	return records
}

func (s *script) acknowledge(options map[string]int64, words []string) Change {
	names := []string{"gap", "accept", "release", "reject", "renew", "return"}
	args := AcknowledgeArgs{Member: words[0], Now: options["now"], Policy: s.policy, LockMs: options["lock"], DelayMs: options["delay"]}
	for _, word := range words[1:] {
		offsets, types, _ := strings.Cut(word, ":")
		ack := Ack{Delivery: int16(options["delivery"])}
		ack.First, ack.Last = s.span(offsets)
		for name := range strings.SplitSeq(types, ",") {
			ack.Types = append(ack.Types, AckType(slices.Index(names, name)))
		}
		args.Acks = append(args.Acks, ack)
	}
	c, err := s.leader.Acknowledge(args)
	if err != nil {
		s.printf("error: %v", err)
	}
	return c
}

func (s *script) span(word string) (first, last Offset) {
	a, b, ok := strings.Cut(word, "-")
	if !ok {
		b = a
	}
	return Offset(s.number(a)), Offset(s.number(b))
}

func (s *script) number(word string) int64 {
	n, err := strconv.ParseInt(word, 10, 64)
	if err != nil {
		s.Fatal(err)
	}
	return n
}
