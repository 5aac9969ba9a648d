package partition

import (
	"encoding/hex"
	"reflect"
	"strings"
	"testing"

	"balsa/internal/wire"
	"balsa/log"
)

func producerBytes(t *testing.T, s string) []byte {
	t.Helper()
	b, err := hex.DecodeString(strings.ReplaceAll(s, " ", ""))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// These bytes are in checkpoints on disk. Never change them.
func TestProducersGolden(t *testing.T) {
	batches := []sequenced{{first: 1, last: 2, base: 3, timestamp: 4}, {first: 5, last: 6, base: 7, timestamp: 8}}
	table := newProducerTable()
	table.producers[300] = &producer{epoch: 1, coordinatorEpoch: 2, txnStart: 3, timestamp: 9, batches: batches}
	table.producers[7] = newProducer(2)
	table.open = []openTransaction{{3, 300}}
	stored := producerBytes(t, "02 0e 04 01 01 01 00 d804 02 04 06 12 02 02040608 0a0c0e10")
	if got := table.appendTo(nil); !reflect.DeepEqual(got, stored) {
		t.Errorf("encoded\n %x, want\n %x", got, stored)
	}
	if got, err := decodeProducers(stored, machineVersion); err != nil || !reflect.DeepEqual(got, table) {
		t.Errorf("decoded %+v, %v", got, err)
	}

	first := map[int64]*producer{300: {epoch: 1, coordinatorEpoch: noCoordinator, txnStart: noOffset, timestamp: 8, batches: batches}}
	if got, err := decodeProducers(producerBytes(t, "01 d804 02 02 02040608 0a0c0e10"), 1); err != nil || !reflect.DeepEqual(got.producers, first) {
		t.Errorf("version 1: decoded %+v, %v", got, err)
	}
}

// The other parts of the machine's state that are on disk.
func TestCompactionStateAndCoveredGolden(t *testing.T) {
	c, covered := compaction{to: 1, dropTo: 2, index: 3, ripe: 4, ripeSince: 300}, map[int64]log.Offset{9: 5, -1: 6}
	stored := producerBytes(t, "02 010c 120a 02 04 06 08 d804")
	var e wire.Encoder
	coveredFields(e.Fields(), &covered)
	if got := wire.Append(e.B, &c); !reflect.DeepEqual(got, stored) {
		t.Errorf("encoded\n %x, want\n %x", got, stored)
	}
	d := wire.Decoder{B: stored}
	var got map[int64]log.Offset
	var state compaction
	coveredFields(d.Fields(), &got)
	if state.Fields(d.Fields()); d.End() != nil || !reflect.DeepEqual(got, covered) || state != c {
		t.Errorf("decoded %v and %+v, %v", got, state, d.Err)
	}
}

func TestMalformedProducers(t *testing.T) {
	for name, c := range map[string]struct {
		version byte
		bytes   string
	}{
		"more producers than bytes":   {machineVersion, "ffffffff0f 0e 04 01 01 01 00"},
		"more batches than bytes":     {machineVersion, "01 0e 04 01 01 01 ffffffff0f"},
		"six batches":                 {machineVersion, "01 0e 04 01 01 01 06" + strings.Repeat("02040608", 6)},
		"a transaction at offset -2":  {machineVersion, "01 0e 04 01 03 01 00"},
		"two transactions at a place": {machineVersion, "02 0e 04 01 06 01 00 10 04 01 06 01 00"},
		"a byte too many":             {machineVersion, "00 00"},
		"version 1 without a batch":   {1, "01 0e 04 00"},
	} {
		if got, err := decodeProducers(producerBytes(t, c.bytes), c.version); err == nil {
			t.Errorf("%s: decoded %+v", name, got)
		}
	}
}
