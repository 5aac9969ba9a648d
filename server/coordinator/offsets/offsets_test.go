package offsets

import (
	"encoding/hex"
	"fmt"
	"testing"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/server/coordinator/group"
)

// The functions below encode records as package group does.

func committed(id, topic string, partition int32, o group.Offset) []byte {
	e := wire.Encoder{B: []byte{1, 1}}
	e.Str(id)
	e.Str(topic)
	e.Varint(int64(partition))
	e.ID(o.TopicID)
	e.Varint(o.Offset)
	e.Varint(int64(o.LeaderEpoch))
	e.Str(o.Metadata)
	e.Varint(o.CommitTime)
	e.Varint(o.ExpireTime)
	e.Uvarint(1)
	return e.B
}

func deleted(id, topic string, partition int32) []byte {
	e := wire.Encoder{B: []byte{2, 1}}
	e.Str(id)
	e.Str(topic)
	e.Varint(int64(partition))
	return e.B
}

func stored(id string, m group.Membership) []byte {
	e := wire.Encoder{B: []byte{3, 1}}
	e.Str(id)
	e.Varint(int64(m.Generation))
	for _, s := range []string{m.ProtocolType, m.Protocol, m.Leader} {
		e.Str(s)
	}
	e.Varint(m.StateTime)
	e.Uvarint(uint64(len(m.Members)))
	for _, member := range m.Members {
		e.Str(member.ID)
		e.Optional(member.InstanceID)
		e.Str(member.ClientID)
		e.Str(member.ClientHost)
		e.Varint(int64(member.RebalanceTimeout))
		e.Varint(int64(member.SessionTimeout))
		e.Bytes(member.Subscription)
		e.Bytes(member.Assignment)
	}
	return e.B
}

// consumerStored returns the record that gives a group the consumer protocol.
func consumerStored(id string) []byte {
	e := wire.Encoder{B: []byte{8, 1}}
	e.Str(id)
	e.Varint(1)
	e.Varint(1)
	e.U64(0)
	return e.B
}

// shard is the log of a coordinator shard, with the state and a view.
type shard struct {
	t     *testing.T
	state *group.State
	view  *View
	next  log.Offset
	time  int64
}

func newShard(t *testing.T) *shard { return &shard{t: t, state: group.NewState(), view: New()} }

// write adds an entry with records, and with free offsets behind them. Its time is a second after
// the last entry.
func (s *shard) write(free int, records ...[]byte) {
	s.t.Helper()
	s.time += 1000
	e := Entry{First: s.next + 1, Next: s.next + 1 + log.Offset(len(records)+free), Time: s.time, Records: records}
	if err := s.view.Apply(e, s.state); err != nil {
		s.t.Fatal(err)
	}
	s.next = e.Next
	for _, r := range records {
		if err := s.state.Replay(r); err != nil {
			s.t.Fatal(err)
		}
	}
}

// read returns the offsets and keys of all records as text, with tombstones in brackets.
func (s *shard) read(from log.Offset) (text string) {
	s.t.Helper()
	b := s.view.Read(from, 1<<20, true, s.state, 3)
	if b == nil {
		return ""
	}
	r := b.Records(1 << 20)
	defer r.Close()
	for r.Next() {
		rec := r.Record()
		key := fmt.Sprintf("%d:%s ", rec.Offset, rec.Key[4:5])
		if rec.Value == nil {
			key = fmt.Sprintf("%d:[%s] ", rec.Offset, rec.Key[4:5])
		}
		text += key
	}
	if r.Err() != nil {
		s.t.Fatal(r.Err())
	}
	return text
}

func (s *shard) expect(what, got, want string) {
	s.t.Helper()
	if got != want {
		s.t.Errorf("%s: %q, want %q", what, got, want)
	}
}

func offset(o int64) group.Offset { return group.Offset{Offset: o, CommitTime: o, ExpireTime: -1} }

// TestRecordsAreKafkas compares the records with those that Apache Kafka 4.3.1 stored for the same
// commits and members.
func TestRecordsAreKafkas(t *testing.T) {
	topic := group.Offset{
		TopicID: [16]byte{0x4b, 0x44, 0x27, 0x0f, 0xbf, 0xf7, 0x40, 0x42, 0xb8, 0x4d, 0x96, 0x05, 0x8e, 0xe1, 0x56, 0xfd},
		Offset:  10, CommitTime: 0x1a296c05be6, ExpireTime: -1,
	}
	member := "cid-e6c2cse6-7a44-4f10-869d-b23da553e5c7"
	subscription, _ := hex.DecodeString("000300000001000174" + "0000000000000000ffffffff0000")
	assignment, _ := hex.DecodeString("0000000000010001740000000200000000" + "0000000100000000")
	stable := group.Membership{
		Generation: 1, ProtocolType: "consumer", Protocol: "range", Leader: member, StateTime: 0x1a296c05b33,
		Members: []group.Member{{
			ID: member, ClientID: "cid", ClientHost: "/127.0.0.1", RebalanceTimeout: 300_000, SessionTimeout: 45_000,
			Subscription: subscription, Assignment: assignment,
		}},
	}
	memberHex := "0028" + hex.EncodeToString([]byte(member))
	for _, c := range []struct {
		name       string
		record     []byte
		key, value string
	}{
		{
			"commit", committed("classic", "t", 1, topic),
			"00010007636c617373696300017400000001",
			"0004000000000000000a0000000001000001a296c05be60100104b44270fbff74042b84d96058ee156fd",
		},
		{
			"commit with a retention of its own",
			committed("retained", "t", 0, group.Offset{Offset: 3, Metadata: "note", CommitTime: 0x1a296cc74ff, ExpireTime: 0x1a29703637f}),
			"0001000872657461696e656400017400000000",
			"0001000000000000000300046e6f7465000001a296cc74ff000001a29703637f",
		},
		{
			"new group", stored("classic", group.Membership{StateTime: 0x1a296c05afa}),
			"00020007636c6173736963", "0003000000000000ffffffff000001a296c05afa00000000",
		},
		{
			"stable group", stored("classic", stable),
			"00020007636c6173736963",
			"00030008636f6e73756d657200000001000572616e6765" + memberHex + "000001a296c05b3300000001" + memberHex +
				"ffff0003636964000a2f3132372e302e302e31000493e00000afc800000017" + hex.EncodeToString(subscription) +
				"00000019" + hex.EncodeToString(assignment),
		},
		{
			"empty group", stored("classic", group.Membership{Generation: 2, ProtocolType: "consumer", StateTime: 0x1a296c05beb}),
			"00020007636c6173736963", "00030008636f6e73756d657200000002ffffffff000001a296c05beb00000000",
		},
	} {
		s := newShard(t)
		s.write(0, c.record)
		b := s.view.Read(0, 1<<20, true, s.state, 3)
		r := b.Records(1 << 20)
		if !r.Next() || !b.CheckCRC() || b.Header().Epoch != 3 {
			t.Fatalf("%s: %+v, %v", c.name, b.Header(), r.Err())
		}
		s.expect(c.name+": key", hex.EncodeToString(r.Record().Key), c.key)
		s.expect(c.name+": value", hex.EncodeToString(r.Record().Value), c.value)
		r.Close()
	}
}

func TestViewIsCompacted(t *testing.T) {
	s := newShard(t)
	s.expect("nothing", s.read(0), "")
	s.write(0, committed("a", "t", 0, offset(1)), committed("b", "t", 0, offset(2)))
	s.write(0, committed("a", "t", 0, offset(3)))
	s.expect("committed again", s.read(0), "2:b 4:a ")
	s.write(0, deleted("b", "t", 0))
	s.expect("deleted", s.read(0), "4:a 6:[b] ")
	s.expect("from an offset that has gone", s.read(2), "4:a 6:[b] ")
	s.expect("from the end", s.read(s.view.End()), "")
	s.write(0, []byte{7, 1, 2}) // the producer is forgotten
	s.expect("end", fmt.Sprint(s.view.End(), s.view.Next()), "7 9")
	s.write(0, consumerStored("c"))
	s.expect("a group that was always one of the consumer protocol", s.read(7), "")
	s.write(0, stored("m", group.Membership{Generation: 1}))
	s.write(0, consumerStored("m"))
	s.expect("a group that changed its protocol", s.read(7), "14:[m] ")
}

// TestWhatIsOlderThanTheLog: keys that changed before the log begins are shown at the reserved
// offsets of a new entry.
func TestWhatIsOlderThanTheLog(t *testing.T) {
	s := newShard(t)
	s.write(0, committed("a", "t", 0, offset(1)), committed("b", "t", 0, offset(2)), stored("c", group.Membership{StateTime: 3}))
	live, before := New(), New()
	before.StartAt(s.next) // the log was trimmed
	live.Prepend(before)
	s.view = live
	s.write(0, committed("b", "t", 0, offset(4)))
	s.expect("missing", fmt.Sprint(s.view.Missing(s.state)), "2")
	s.write(1)
	s.expect("half of it has room", fmt.Sprint(s.view.Missing(s.state)), "1")
	s.write(2)
	s.expect("nothing is missing", fmt.Sprint(s.view.Missing(s.state)), "0")
	s.expect("all", s.read(0), "5:b 7:a 9:c ")
	s.expect("end", fmt.Sprint(s.view.End()), "10")
}

func TestReadIsBounded(t *testing.T) {
	s := newShard(t)
	for i := range 20_000 {
		s.write(0, committed("a", "t", int32(i), offset(1)))
	}
	one := s.view.Read(0, 1, true, s.state, 0)
	if one.Header().Count != 1 || s.view.Read(0, 1, false, s.state, 0) != nil {
		t.Errorf("at least one: %+v", one.Header())
	}
	for _, limit := range []int{1000, 1 << 30} {
		b := s.view.Read(0, limit, true, s.state, 0)
		if most := min(limit, maxRead); len(b) > most || len(b) < most/2 {
			t.Errorf("%d bytes, may be %d", len(b), most)
		}
	}
}

func TestOldTombstonesGo(t *testing.T) {
	s := newShard(t)
	s.write(0, committed("a", "t", 0, offset(1)))
	for i := range 3 * maxTombstones {
		id := fmt.Sprint("b", i)
		s.write(0, committed(id, "t", 0, offset(1)), deleted(id, "t", 0))
	}
	if n := len(s.view.items); n > 4*maxTombstones+leastItems || len(s.view.latest) > n {
		t.Errorf("%d items and %d keys for one offset", n, len(s.view.latest))
	}
	s.expect("what is there stays", s.read(0)[:4], "1:a ")
}

func TestTimes(t *testing.T) {
	s := newShard(t)
	if _, ok := s.view.Youngest(); ok {
		t.Error("an empty topic has a youngest record")
	}
	s.write(0, committed("a", "t", 0, offset(1)), committed("b", "t", 0, offset(2)))
	s.write(0, committed("a", "t", 0, offset(3)))
	youngest, _ := s.view.Youngest()
	first, _ := s.view.Since(0)
	later, _ := s.view.Since(1001)
	_, ok := s.view.Since(2001)
	s.expect("times", fmt.Sprint(youngest, first, later, ok), "{2000 4 0} {1000 2 0} {2000 4 0} false")
}

func TestLongNames(t *testing.T) {
	s := newShard(t)
	long := string(make([]byte, 40_000)) // a log may have such names
	s.write(0, committed(long, "t", 0, offset(1)), stored("g", group.Membership{
		Leader: long, Members: []group.Member{{ID: long, InstanceID: &long, ClientID: long}},
	}))
	s.expect("only what fits", s.read(0), "2:g ")
	if b := s.view.Read(0, 1<<20, true, s.state, 0); b.Header().Count != 1 || len(b) > 4*40_000 {
		t.Errorf("%d bytes", len(b))
	}
}
