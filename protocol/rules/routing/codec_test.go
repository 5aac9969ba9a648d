package routing

import (
	"bytes"
	"encoding/hex"
	"testing"

	"balsa/internal/wire"
	"balsa/protocol/acl"
	"balsa/protocol/amqp"
)

func sampleEntries() Entries {
	arguments := amqp.Table{}.With("a", int8(1))
	owner, holder := Owner{User: acl.User("u"), Host: "h", Super: true}, Holder{Process{2, [16]byte{9}}, 3}
	return Entries{
		&Exchange{Name: named("x"), Type: Topic, Durable: true, Arguments: arguments, Owner: owner},
		&Queue{Name: named("q"), AutoDelete: true, Exclusive: holder, Policy: arguments, Used: 5},
		&Binding{Source: named("x"), Destination: "q", Key: "k", Previous: owner},
		&Consumer{Queue: named("q"), ID: holder, Exclusive: true, Rank: 4},
		&Policy{Name: named("p"), Operator: true, Pattern: "^q", ApplyTo: "all", Priority: -1, Definition: arguments},
		&Exchange{Name: named("y"), Applied: Applied{"p", "o", owner, arguments}},
	}
}

func TestStoredBytes(t *testing.T) {
	golden := []string{
		"0065012f017805746f70696301080000000401616201040000000004557365720175016801",
		"0071012f0171020409000000000000000000000000000000030400000000080000000401616201000000000000000000000005",
		"0062012f01780171016b0004000000000000000004557365720175016801",
		"0063012f0171040900000000000000000000000000000003010400000000",
		"0070012f017003616c6c01025e710108000000040161620100000000",
		"0065012f0179000804000000000400000000000000000170016f04557365720175016801080000000401616201",
	}
	for i, e := range sampleEntries() {
		if got := hex.EncodeToString(wire.Append(nil, &Change{Entry: e})); got != golden[i] {
			t.Errorf("%T is stored as %s", e, got)
		}
	}
}

// Any operations must be decided without a panic, and their changes must be readable again.
func FuzzOperations(f *testing.F) {
	var ops Operations
	for verb := Declare; verb <= Expire; verb++ {
		for _, e := range sampleEntries() {
			ops = append(ops, Operation{Verb: verb, Entry: e})
		}
		f.Add(wire.Append(nil, &ops))
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		var ops Operations
		if wire.Decode(input, &ops) != nil {
			return
		}
		var s State
		s.Kind = func(topic string) TopicKind {
			if s.Queue(topic) == nil {
				return NoTopic
			}
			return QueueTopic
		}
		for _, op := range ops {
			plan, _ := s.Decide(op)
			for _, c := range plan.Changes {
				var stored Change
				if err := wire.Decode(wire.Append(nil, &c), &stored); err != nil {
					t.Fatal(err)
				}
				s.Topology = s.Apply(stored)
			}
		}
		for e := range s.All() {
			s.Topology = s.Apply(Change{Entry: e, Removed: true})
		}
		if s.Topology != (Topology{}) {
			t.Fatal("an index or a size has outlived the entries")
		}
	})
}

// All published properties must reach the consumer unchanged.
func FuzzRecord(f *testing.F) {
	var p amqp.Properties
	p.Set(amqp.SentAt, "17")
	p.SetHeaders(amqp.Table{}.With("s", "1").With("n", int16(1)).With("amqp.user-id", "root").With("v", nil))
	f.Add(p.Encode(), "x", "k")
	f.Fuzz(func(t *testing.T, header []byte, exchange, routingKey string) {
		sent := Message{Exchange: exchange, Key: routingKey}
		if _, err := amqp.DecodeHeader(header, &sent.Properties); err != nil {
			return
		}
		record := sent.Record(Route{})
		got := MessageOf(&record, "q")
		for which := range amqp.PropertyCount {
			if got.Properties.Get(which) != sent.Properties.Get(which) ||
				got.Exchange != exchange || got.Key != routingKey {
				t.Fatalf("sent %+v, got %+v", sent, got)
			}
		}
		for _, field := range sent.Properties.Headers() {
			encoded := func(m Message) []byte {
				value, _ := m.Properties.Headers().Get(field.Name)
				return amqp.Table{}.With("", value).Encode()
			}
			if !isInstruction(field.Name) && field.Name != recordKeyHeader &&
				!bytes.Equal(encoded(sent), encoded(got)) {
				t.Fatalf("header %q: sent %+v, got %+v", field.Name, sent, got)
			}
		}
	})
}
