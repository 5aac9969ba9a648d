package lanes

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"balsa/internal/testenv"
	"balsa/protocol/rules/keylimit"
	"balsa/protocol/rules/priority"
	"balsa/server/queue/share"
)

// TestTranscripts runs the lines in testdata that begin with "> ", and compares their output with the
// lines after them. A record is shown as its key and its offset. See host.run for the commands.
func TestTranscripts(t *testing.T) {
	testenv.Transcripts(t, func(t *testing.T, file string) { testenv.Transcript(t, file, (&host{t: t}).run) })
}

// host uses an Index as package delivery does, with a log in memory.
type host struct {
	t          *testing.T
	rules      Rules
	limits     map[string]string
	now        int64
	replicated *share.Partition
	leader     *share.Leader
	index      *Index
	log        []share.Batch
	keys       []string // by offset
}

// run runs one of these commands:
//
//	queue RULE...     a new queue: fair, ordered, or configs such as rate=1/1s and max.in.flight.for.a=0
//	send RECORD...    one batch; a record is a key or "-", then ! for high or ? for low, then *N or @DUE
//	fetch N [sorts]   one response, in the order of offsets
//	take N, work N    N fetches of one record; work accepts each at once
//	accept, release, return OFFSET...
//	time MS           moves the clock on
//	failover          a new leader
//	report            why records wait
func (h *host) run(command string, args []string) string {
	types := map[string]share.AckType{"accept": share.Accept, "release": share.Release, "return": share.Return}
	switch command {
	case "queue":
		h.newQueue(args)
	case "send":
		h.send(args)
	case "fetch":
		return h.show(h.fetch(h.number(args[0]), len(args) > 1))
	case "take", "work":
		var all []share.Offset
		for range h.number(args[0]) {
			got := h.fetch(1, false)
			if all = append(all, got...); command == "work" {
				h.acknowledge(share.Accept, got...)
			}
		}
		return h.show(all)
	case "accept", "release", "return":
		for _, o := range args {
			h.acknowledge(types[command], share.Offset(h.number(o)))
		}
	case "time":
		h.now += int64(h.number(args[0]))
		h.decided(h.leader.Tick(h.now, h.policy()))
		h.index.Wake(h.now)
	case "failover":
		h.elect()
	case "report":
		return h.report()
	default:
		h.t.Fatalf("unknown command %q", command)
	}
	return ""
}

func (h *host) number(text string) int {
	n, err := strconv.Atoi(text)
	if err != nil {
		h.t.Fatal(err)
	}
	return n
}

func (h *host) newQueue(rules []string) {
	*h = host{t: h.t, limits: map[string]string{}, now: 1_000_000_000, replicated: share.New(0)}
	for _, rule := range rules {
		if name, value, ok := strings.Cut(rule, "="); ok {
			h.limits["share.key."+name] = value
		}
	}
	ordered := slices.Contains(rules, "ordered")
	h.rules = Rules{Fair: slices.Contains(rules, "fair"), Ordered: ordered, Limited: len(h.limits) > 0, Priorities: !ordered}
	h.elect()
}

func (h *host) elect() {
	h.leader = share.NewLeader(h.replicated)
	h.index = New(h.leader, h.rules, Bounds{Lanes: 1000, Bytes: 1 << 20, Runs: 1 << 20, Charges: 1000, Late: 1000})
	if h.rules.Limited {
		h.index.SetLimits(keylimit.Read(h.limits), h.now)
	}
}

func (h *host) policy() share.Policy {
	return share.Policy{LockMs: 1 << 40, MaxLocks: 1 << 20, Ordered: h.rules.Ordered}
}

func (h *host) decided(c share.Change) {
	h.replicated.Apply(c)
	h.index.Follow(c, h.now)
}

func (h *host) send(words []string) {
	b := share.Batch{First: share.Offset(len(h.keys))}
	for _, word := range words {
		var r share.Record
		word, count, repeated := strings.Cut(word, "*")
		word, due, delayed := strings.Cut(word, "@")
		if delayed {
			r.DeliverAt = h.now + int64(h.number(due))
		}
		key := strings.TrimRight(word, "!?")
		if r.Priority = map[string]priority.Level{"!": priority.High, "?": priority.Low}[word[len(key):]]; key != "-" {
			r.Key = KeyHash([]byte(key))
		}
		n := 1
		if repeated {
			n = h.number(count)
		}
		for range n {
			r.Offset = share.Offset(len(h.keys))
			b.Last, b.Records, h.keys = r.Offset, append(b.Records, r), append(h.keys, word)
		}
	}
	h.log = append(h.log, b)
}

// Batches implements Source.
func (h *host) Batches(o share.Offset) []share.Batch {
	i := slices.IndexFunc(h.log, func(b share.Batch) bool { return b.Last >= o })
	return h.log[i : i+1]
}

// Admit implements Source.
func (*host) Admit(int) bool { return true }

func (h *host) feed() {
	for {
		need := h.index.Need(share.Offset(len(h.keys)), h.now)
		if need.Kind == Nothing {
			return
		}
		h.decided(h.index.Feed(need, h.Batches(need.From), h.now))
	}
}

func (h *host) fetch(most int, sorts bool) (got []share.Offset) {
	h.feed()
	args := share.AcquireArgs{Member: "m", Now: h.now, Policy: h.policy()}
	selected := h.index.Select(&Fetch{Max: most, Sorts: sorts}, args, h)
	h.decided(selected.Change)
	for _, a := range selected.Acquired {
		for o := a.First; o <= a.Last; o++ {
			got = append(got, o)
		}
	}
	return got
}

func (h *host) acknowledge(t share.AckType, offsets ...share.Offset) {
	h.feed()
	for _, o := range offsets {
		acks := []share.Ack{{First: o, Last: o, Types: []share.AckType{t}}}
		unseen := h.leader.Returned(acks)
		c, err := h.leader.Acknowledge(share.AcknowledgeArgs{Member: "m", Now: h.now, Policy: h.policy(), Acks: acks})
		if err != nil {
			h.t.Fatal(err)
		}
		c, _ = c.Then(h.index.Refund(unseen, h.now))
		h.decided(c)
	}
}

// show lists records. Three or more neighbours that are alike are shown as a range.
func (h *host) show(offsets []share.Offset) string {
	words := []string{}
	for len(offsets) > 0 {
		first, n := offsets[0], 1
		for n < len(offsets) && offsets[n] == first+share.Offset(n) && h.keys[offsets[n]] == h.keys[first] {
			n++
		}
		word := fmt.Sprint(h.keys[first], first)
		if n < 3 {
			n = 1
		} else {
			word += fmt.Sprint("..", offsets[n-1])
		}
		words, offsets = append(words, word), offsets[n:]
	}
	return "[" + strings.Join(words, " ") + "]"
}

func (h *host) report() string {
	h.feed()
	report, examples := h.index.Report(9, h.now)
	lines := []string{fmt.Sprint(len(report.Keys), " held")}
	for i, k := range report.Keys {
		lines = append(lines, fmt.Sprintf("%s: %d by %s, %d in flight", h.keys[examples[i]], k.Waiting, k.Reason, k.InFlight))
	}
	return strings.Join(lines, "; ")
}

// Sixteen workers serve two backlogs, with jobs of 2 s and of 20 ms. Each key gets about half of them.
func TestKeysShareTheWorkers(t *testing.T) {
	h := &host{t: t}
	h.newQueue([]string{"fair"})
	h.send([]string{"slow*200"})
	h.send([]string{"fast*10000"})
	const step = 20
	lengths, busy := map[string]int64{"slow": 2000, "fast": step}, map[string]int{}
	ends := map[share.Offset]int64{}
	for end := h.now + 12_000; h.now < end; h.now += step {
		for o := range ends {
			if ends[o] <= h.now {
				h.acknowledge(share.Accept, o)
				delete(ends, o)
			}
		}
		for len(ends) < 16 {
			o := h.fetch(1, false)[0]
			ends[o] = h.now + lengths[h.keys[o]]
		}
		for o := range ends {
			busy[h.keys[o]]++
		}
	}
	if busy["slow"] != busy["fast"] {
		t.Errorf("the workers' time went to %v", busy)
	}
}
