package delivery

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/keylimit"
	"balsa/protocol/rules/priority"
	"balsa/server/queue/lanes"
	"balsa/server/queue/share"
)

// TestRulesAtRandom gives random messages, requests, settings and failovers to an Engine. A model that
// knows every message checks each delivery, and that no fetch stays empty while a message may go.
func TestRulesAtRandom(t *testing.T) {
	seeds := 60
	if testing.Short() {
		seeds = 24
	}
	seen := map[string]int{}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { // so that no timer fires at a moment that the seed does not decide
				m := &rulesModel{fixture: newFixture(t), Rand: rand.New(rand.NewPCG(uint64(seed), 25)), seen: seen, rated: map[string][]int64{}}
				m.run()
			})
		})
	}
	for _, event := range []string{"in flight", "rate", "order", "priority", "bulk", "full", "failover", "cancel", "again"} {
		if seen[event] < seeds/4 {
			t.Errorf("%s: only %d times", event, seen[event])
		}
	}
}

type modelMessage struct {
	key        string // empty: none
	level      priority.Level
	due        int64
	wanted     bool
	member     string // that holds it
	until      int64  // of the lock
	deliveries int
	done       bool
}

type rulesModel struct {
	*fixture
	*rand.Rand
	seen     map[string]int
	messages []modelMessage
	configs  map[string]string
	rated    map[string][]int64 // the times of deliveries under a rate
	tight    bool               // the index is often full
}

const (
	modelLock   = 5000
	modelPeriod = 3200
)

func (m *rulesModel) ms() int64 { return m.clock().UnixMilli() }

func (m *rulesModel) run() {
	m.config.Policy = share.Policy{LockMs: modelLock, MaxLocks: 10_000, Ordered: m.IntN(4) == 0}
	if m.IntN(3) == 0 {
		m.config.Filter = `{"v": ["wanted"]}`
	}
	if m.tight = m.IntN(4) == 0; m.tight {
		m.engine.bounds = func(lanes.Rules) lanes.Bounds {
			return lanes.Bounds{Lanes: 4, Bytes: 64, Runs: 100, Charges: 5, Late: 3}
		}
	}
	m.configure()
	for range 300 {
		switch n := m.IntN(100); {
		case n < 20:
			m.send()
		case n < 55:
			m.fetch([]int{1, 2, 3, 10, 120}[m.IntN(5)])
		case n < 82:
			m.acknowledgeSome()
		case n < 92:
			m.pass(m.Int64N(1500))
		case n < 95:
			m.failover()
			m.seen["failover"]++
		case n < 98:
			m.cancel()
		default:
			m.configure()
		}
	}
	m.drain()
}

func (m *rulesModel) configure() {
	m.configs = map[string]string{}
	if m.IntN(3) == 0 {
		m.configs[keylimit.ConfigInFlight] = strconv.Itoa(1 + m.IntN(3))
	}
	if m.IntN(3) == 0 {
		m.configs[keylimit.ConfigRate] = fmt.Sprintf("%d/%dms", 1+m.IntN(7), modelPeriod)
	}
	if m.IntN(5) == 0 {
		m.configs[keylimit.ConfigInFlight+keylimit.For+"k1"] = []string{"0", "5", "none"}[m.IntN(3)]
	}
	m.reconfigure(func(c *GroupConfig) { c.Fair, c.Limits = m.IntN(2) == 0, keylimit.Read(m.configs) })
}

func (m *rulesModel) send() {
	var records []batch.Record
	for range 1 + m.IntN([]int{2, 8, 60}[m.IntN(3)]) {
		msg := modelMessage{wanted: m.config.Filter == "" || m.IntN(3) > 0}
		r := message("", "")
		if n := m.IntN(9); n > 0 {
			msg.key = fmt.Sprint("k", max(n-3, 1))
			r.Key = []byte(msg.key)
		}
		if msg.wanted {
			r = withHeader(r, "v", "wanted")
		}
		if m.IntN(4) == 0 {
			msg.level = []priority.Level{priority.High, priority.Low}[m.IntN(2)]
			r = withHeader(r, priority.Header, msg.level.String())
		}
		if m.IntN(8) == 0 {
			msg.due = m.ms() + m.Int64N(4000)
			r = withHeader(r, DeliverAtHeader, strconv.FormatInt(msg.due, 10))
		}
		m.messages, records = append(m.messages, msg), append(records, r)
	}
	m.write(nil, records...)
}

func (m *rulesModel) pass(ms int64) {
	m.advance(time.Duration(ms) * time.Millisecond)
	for i := range m.messages {
		if msg := &m.messages[i]; msg.member != "" && msg.until <= m.ms() {
			msg.member = ""
		}
	}
}

func (m *rulesModel) limitOf(key string) keylimit.Limit {
	if m.config.Limits == nil {
		return keylimit.Limit{InFlight: keylimit.Unlimited}
	}
	if limit, ok := m.config.Limits.Exceptions[key]; ok {
		return limit
	}
	return m.config.Limits.Default
}

// held says why a message may not be delivered; empty: it may. The broker may count deliveries against
// a rate for slack longer. together has the messages that the same fetch has got before.
func (m *rulesModel) held(o int, slack int64, together []int) string {
	msg := &m.messages[o]
	if msg.done || !msg.wanted || msg.member != "" || msg.due > m.ms() {
		return "not waiting"
	}
	inFlight := 0
	for i := range m.messages {
		other := &m.messages[i]
		if other.key != msg.key || other.done || !other.wanted {
			continue
		}
		if m.config.Policy.Ordered && msg.key != "" && (i < o || other.member != "") && !slices.Contains(together, i) {
			return "order"
		}
		if other.member != "" {
			inFlight++
		}
	}
	limit := m.limitOf(msg.key)
	if limit.InFlight != keylimit.Unlimited && inFlight >= limit.InFlight {
		return "in flight"
	}
	recent, _ := slices.BinarySearch(m.rated[msg.key], m.ms()-modelPeriod-slack)
	if limit.Rate.Count > 0 && len(m.rated[msg.key])-recent >= limit.Rate.Count {
		return "rate"
	}
	return ""
}

func (m *rulesModel) fetch(most int) (n int) {
	a := args(fmt.Sprint("m", m.IntN(3)), most)
	a.KeyRecords, a.RecordLimit = m.IntN(4), m.IntN(3) > 0
	d, err := m.engine.Acquire(a)
	m.must(err)
	var got []int
	if d != nil {
		got = m.delivered(d)
	}
	for i, o := range got {
		if why := m.held(o, 0, got[:i]); why != "" {
			m.t.Fatalf("offset %d of %v was delivered in spite of %q: %+v, with %v", o, got, why, m.messages[o], m.configs)
		}
		msg := &m.messages[o]
		msg.member, msg.until = a.Member, m.ms()+modelLock
		m.seen["again"] += min(msg.deliveries, 1)
		if msg.deliveries++; m.limitOf(msg.key).Rate.Count > 0 {
			m.rated[msg.key] = append(m.rated[msg.key], m.ms())
		}
	}
	m.seen["bulk"] += len(got) / 100
	if a.RecordLimit && len(got) > most {
		m.t.Fatalf("got %d of at most %d", len(got), most)
	}
	m.checkLeft(got, most, d != nil && d.Alone())
	return len(got)
}

// delivered returns the offsets of a delivery, and checks that it has their records.
func (m *rulesModel) delivered(d *Delivery) (offsets []int) {
	got, err := d.Wait(m.t.Context())
	m.must(err)
	sent := recordOffsets(m.t, got.Records)
	for _, a := range got.Acquired {
		for o := a.First; o <= a.Last; o++ {
			if n := len(offsets); !slices.Contains(sent, o) || n > 0 && offsets[n-1] >= int(o) || int(a.DeliveryCount) != m.messages[o].deliveries+1 {
				m.t.Fatalf("acquired %+v, sent %v", got.Acquired, sent)
			}
			offsets = append(offsets, int(o))
		}
	}
	return offsets
}

// checkLeft checks the messages that a fetch has left: none may go if it had room, and none with high
// priority if it has got only others. A response may end early after urgent messages or a quiet key.
func (m *rulesModel) checkLeft(got []int, most int, early bool) {
	if report, _ := m.engine.Report(group, 0); m.tight {
		if report.Full {
			m.seen["full"]++
		}
		return
	}
	urgent := !m.config.Policy.Ordered &&
		slices.ContainsFunc(got, func(o int) bool { return m.messages[o].level == priority.High })
	for o := range m.messages {
		switch why := m.held(o, modelPeriod/32, nil); {
		case why != "":
			m.seen[why]++
		case len(got) < most && !(early && (urgent && m.messages[o].level != priority.High || !urgent && m.config.Fair)):
			m.t.Fatalf("offset %d was left by a fetch of %d that got %v: %+v, with %v", o, most, got, m.messages[o], m.configs)
		case m.messages[o].level == priority.High && !m.config.Policy.Ordered && most >= 10:
			if m.seen["priority"]++; !urgent {
				m.t.Fatalf("offset %d has high priority, and none of %v", o, got)
			}
		}
	}
}

func (m *rulesModel) acknowledgeSome() {
	from := m.IntN(len(m.messages) + 1)
	for o, left := from/2, 1+m.IntN(30); o < len(m.messages) && left > 0; o++ {
		msg := &m.messages[o]
		if msg.member == "" {
			continue
		}
		a := AcknowledgeArgs{Group: group, Member: msg.member, Acks: []share.Ack{{First: log.Offset(o), Last: log.Offset(o)}}}
		switch m.IntN(6) {
		case 0:
			a.Delay, a.Acks[0].Types = time.Duration(m.IntN(2))*time.Second, []share.AckType{share.Release}
			msg.due = m.ms() + a.Delay.Milliseconds()
		default:
			a.Acks[0].Types, msg.done = []share.AckType{share.Accept}, true
		}
		_, err := m.engine.Acknowledge(a)
		m.must(err)
		msg.member = ""
		left--
	}
}

func (m *rulesModel) cancel() {
	o := m.IntN(len(m.messages) + 1)
	_, err := cancelRecord(m.engine, group, log.Offset(o))
	waits := o < len(m.messages) && m.messages[o].wanted && !m.messages[o].done && m.messages[o].member == ""
	switch {
	case err == nil && waits:
		m.messages[o].done = true
		m.seen["cancel"]++
	case err == nil || waits && !m.tight:
		m.t.Fatalf("cancel of offset %d, which waits: %v: %v", o, waits, err)
	}
}

// drain works off all messages.
func (m *rulesModel) drain() {
	m.reconfigure(func(c *GroupConfig) { c.Limits = nil })
	m.pass(modelLock)
	for m.fetch(500) > 0 {
		for o := range m.messages {
			if msg := &m.messages[o]; msg.member != "" {
				m.acknowledge(msg.member, share.Accept, log.Offset(o), log.Offset(o), false)
				msg.member, msg.done = "", true
			}
		}
	}
	if o := slices.IndexFunc(m.messages, func(msg modelMessage) bool { return msg.wanted && !msg.done }); o >= 0 {
		m.t.Fatalf("offset %d is never delivered: %+v", o, m.messages[o])
	}
	if start := m.partition().leader.Start(); int(start) != len(m.messages) {
		m.t.Fatalf("the window begins at %d after %d messages", start, len(m.messages))
	}
}
