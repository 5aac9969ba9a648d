package delivery

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/priority"
	"balsa/protocol/rules/queueing"
	"balsa/server/queue/share"
)

func noRules() queueing.Rules {
	return queueing.Rules{Enabled: true, TTL: -1, MaxMessages: -1, MaxBytes: -1, Overflow: queueing.DropHead}
}

func newRuledFixture(t testing.TB, rules queueing.Rules) *fixture {
	f := newFixture(t)
	f.config.Queue, f.config.Policy.DeliveryLimit = rules, 0
	return f
}

// failOver leaves the engine only its replicated state.
func (f *fixture) failOver() {
	f.engine.mu.Lock()
	defer f.engine.mu.Unlock()
	f.engine.dropAll()
	f.log.elect()
	f.engine.Restore(f.snapshot())
	f.engine.ttls.offset.Store(0)
}

func (f *fixture) wantWaiting(want int) {
	f.t.Helper()
	p, err := f.engine.Progress(group, 0)
	if f.must(err); p.Lag-p.InFlight-p.Delayed != int64(want) {
		f.t.Fatalf("%+v, want %d waiting", p, want)
	}
}

// listed is a message of a listModel.
type listed struct {
	offset        log.Offset
	rank, size    int
	due, deadline int64
	held          bool
}

// listModel is a queue as a plain list, beside an engine.
type listModel struct {
	*fixture
	random *rand.Rand
	all    []*listed
}

func (m *listModel) remove(l *listed) {
	m.all = slices.DeleteFunc(m.all, func(other *listed) bool { return other == l })
}

// waiting applies the rules, and returns the waiting messages in the order of their delivery.
func (m *listModel) waiting() (left []*listed) {
	now, bytes := m.clock().UnixMilli(), 0
	m.all = slices.DeleteFunc(m.all, func(l *listed) bool { return !l.held && l.deadline <= now })
	for _, l := range m.all {
		if !l.held && l.due <= now {
			left, bytes = append(left, l), bytes+l.size
		}
	}
	for ; m.config.Queue.Exceeded(int64(len(left)), int64(bytes)); left = left[1:] {
		m.remove(left[0])
		bytes -= left[0].size
	}
	slices.SortStableFunc(left, func(a, b *listed) int { return b.rank - a.rank })
	return left
}

func (m *listModel) send() {
	var records []batch.Record
	var ttlEnd log.Offset
	rules := m.config.Queue
	for i := range 1 + m.random.IntN(5) {
		rank, delay, ttl := m.random.IntN(7), 200*(m.random.Int64N(5)/4), int64(math.MaxInt32)
		l := &listed{offset: m.log.plog.NextOffset() + log.Offset(i), size: m.random.IntN(9)}
		r := withHeader(message("", strings.Repeat("x", l.size)), priority.Header, fmt.Sprint(rank))
		if m.random.IntN(8) == 0 {
			ttl, ttlEnd = graceMs+m.random.Int64N(900), l.offset+1
			r = withHeader(r, queueing.TTLHeader, fmt.Sprint(ttl))
		}
		if rules.TTL >= 0 {
			ttl = min(ttl, rules.TTL)
		}
		l.rank, l.due = min(rank, int(rules.MaxPriority)), m.clock().UnixMilli()+delay
		if l.deadline = l.due + ttl; m.config.Filter == "" || m.random.IntN(3) > 0 {
			r, m.all = withHeader(r, "v", "yes"), append(m.all, l)
		}
		records = append(records, withHeader(r, DelayHeader, fmt.Sprint(delay)))
	}
	m.write(nil, records...)
	m.engine.Enforce(ttlEnd)
}

func (m *listModel) step() {
	waiting, held := m.waiting(), slices.IndexFunc(m.all, func(l *listed) bool { return l.held })
	m.wantWaiting(len(waiting))
	switch n := m.random.IntN(40); {
	case n < 10:
		m.send()
	case n < 20 && len(waiting) > 0:
		got := m.acquire("m", 1)
		if waiting[0].held = true; len(got) != 1 || !strings.HasPrefix(got[0], fmt.Sprint(waiting[0].offset, "/")) {
			m.t.Fatalf("got %v, want %+v", got, waiting[0])
		}
	case n < 28 && held >= 0:
		l, kind := m.all[held], share.Release
		if l.held = false; n%2 == 0 {
			kind = share.Accept
			m.remove(l)
		}
		m.acknowledge("m", kind, l.offset, l.offset, false)
	case n < 36:
		m.advance(time.Duration(m.random.IntN(150)) * time.Millisecond)
	case n == 36:
		m.engine.Tick()
	case n == 37:
		d, err := m.engine.purge(group)
		if m.must(err); d.Purged() != int64(len(waiting)) {
			m.t.Fatalf("%d purged of %d", d.Purged(), len(waiting))
		}
		for _, l := range waiting {
			m.remove(l)
		}
	default:
		m.failOver()
	}
}

func TestQueueRulesMatchAList(t *testing.T) {
	steps := 500
	if testing.Short() {
		steps = 100
	}
	for seed := range 64 {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := listModel{fixture: newRuledFixture(t, noRules()), random: rand.New(rand.NewPCG(uint64(seed), 1))}
			c := &m.config
			for bit, set := range []func(){
				func() { c.Queue.TTL = 500 }, func() { c.Queue.MaxMessages = 6 }, func() { c.Queue.MaxBytes = 25 },
				func() { c.Queue.MaxPriority = 4 }, func() { c.Fair = true }, func() { c.Filter = `{"v":["yes"]}` },
			} {
				if seed>>bit&1 == 1 {
					set()
				}
			}
			for range steps {
				m.step()
			}
		})
	}
}

func TestTTLOfZero(t *testing.T) {
	rules := noRules()
	rules.TTL = 0
	f := newRuledFixture(t, rules)
	send := func() {
		r := withHeader(message("", "x"), priority.Header, "low") // no hand-off
		b, err := batch.BuildRecords([]batch.Record{r}, batch.BuildOptions{})
		f.must(err)
		_, err = f.engine.Admit(b, f.log.plog.NextOffset(), rules, 1)
		f.must(err)
		f.write(nil, r)
		f.engine.Enforce(0)
	}
	send()
	f.want("without a consumer", f.acquire("m", 9))
	w := f.wait("m")
	send()
	f.handed(w)
	send()
	f.want("a burst for an idle consumer", f.acquire("m", 9), "1/1", "2/1")
	send()
	f.advance(queueing.Grace)
	f.want("after the grace", f.acquire("m", 9))
}

func TestLongTTLNeedsNoMemory(t *testing.T) {
	rules := noRules()
	rules.TTL = time.Hour.Milliseconds()
	f := newRuledFixture(t, rules)
	f.produce("a", "b")
	f.wantWaiting(2)
	if s := f.partition(); s.census.memory() != 0 || s.timerAt != f.clock().UnixMilli()+rules.TTL {
		t.Errorf("%d bytes, and a timer at %d", s.census.memory(), s.timerAt)
	}
}

func TestDeliveryCountSaturates(t *testing.T) {
	f := newRuledFixture(t, noRules())
	f.config.Policy.Renew = true
	f.produce("a")
	for range math.MaxInt16 {
		f.acquire("m", 1)
		f.acknowledge("m", share.Release, 0, 0, false)
	}
	for _, last := range []share.AckType{share.Release, share.Return, share.Accept} {
		f.want("delivery", f.acquire("m", 1), "0/32767")
		for _, kind := range []share.AckType{share.Renew, last} {
			acks := []share.Ack{{Types: []share.AckType{kind}, Delivery: math.MaxInt16}}
			_, err := f.engine.Acknowledge(AcknowledgeArgs{Group: group, Member: "m", Acks: acks})
			f.must(err)
		}
	}
	f.wantWaiting(0)
}

// BenchmarkCensus lets a new leader deliver the most urgent of a million records that differ in
// size and time to live. Then half of them expire.
func BenchmarkCensus(b *testing.B) {
	rules := noRules()
	rules.MaxBytes, rules.MaxPriority = 1<<40, 255
	records := make([]batch.Record, 1000)
	for i := range records {
		r := withHeader(message("", strings.Repeat("x", 50+i%100)), priority.Header, fmt.Sprint(i%256))
		records[i] = withHeader(r, queueing.TTLHeader, fmt.Sprint(1000+i%2*9000))
	}
	for b.Loop() {
		f := newRuledFixture(b, rules)
		for range 1000 {
			f.write(nil, records...)
		}
		begun := time.Now()
		f.want("the first", f.acquire("m", 1), "255/1")
		b.ReportMetric(time.Since(begun).Seconds(), "s-to-deliver")
		b.ReportMetric(float64(f.partition().census.memory())/1e6, "B/record")
		f.advance(time.Second)
		begun = time.Now()
		f.wantWaiting(499_999)
		b.ReportMetric(time.Since(begun).Seconds(), "s-to-expire")
	}
}
