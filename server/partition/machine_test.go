package partition

import (
	"context"
	"encoding/hex"
	"testing"

	"balsa/log"
)

// replicaOf returns a replica without a Raft group, for tests of its machine.
func replicaOf(plog *log.Log) *Partition { return detachedMachine(context.Background(), plog).p }

// The partition has three records, of which a group holds two. Another group was deleted.
func TestMachineRestoresEachVersion(t *testing.T) {
	const (
		head       = "060000" // high watermark, log start, covered transactions
		compaction = "0000000000"
		reclaim    = "010000000000"
		mirror     = "000000000000000000000000"
		groups     = "0107776f726b65727302000000000100014101e0f4aefef96200016d80c49fd50c"
		deletions  = "01020002"
		producers  = "00"
	)
	f := newQueue(t, nil, nil)
	f.enqueue(value("a"), value("b"), value("c"))
	m := f.partition().machine
	for stored, shares := range map[string]string{
		"02" + head:                                                      "0000",
		"03" + head + compaction:                                         "0000",
		"04" + head + compaction + groups:                                groups + "00",
		"05" + head + compaction + groups + deletions:                    groups + deletions,
		"06" + head + compaction + reclaim + groups + deletions:          groups + deletions,
		"07" + head + compaction + reclaim + mirror + groups + deletions: groups + deletions,
	} {
		state, _ := hex.DecodeString(stored + producers)
		if err := m.Restore(state[:len(state)-2]); err == nil {
			t.Errorf("version %d was restored although it ends early", state[0])
		}
		f.must(m.Restore(state))
		want := "07" + head + compaction + reclaim + mirror + shares + producers
		if got := hex.EncodeToString(m.Snapshot()); got != want {
			t.Errorf("version %d is saved again as\n%s, want\n%s", state[0], got, want)
		}
	}
}
