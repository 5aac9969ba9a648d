package partition

import (
	"testing"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/partition/catalog"
)

// A search for aborted transactions ends at the first one whose last stable offset is beyond the
// range. So that offset must be the one at the marker, not the one of the snapshot.
func TestRebuildFindsEachAbortedTransaction(t *testing.T) {
	r, err := NewRebuild("/log", log.Options{FS: vfs.NewMem()}, metadata.TopicConfig{SegmentBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	var batches []batch.Batch
	for producer := range int64(3) {
		batches = append(batches, transactional(t, producer, 0, 0, "aborted"), batch.EndTransaction{ProducerID: producer}.Build(1))
	}
	for offset, b := range batches {
		b.Stamp(log.Offset(offset), 1)
	}
	if err := r.Begin(1, 0, 1); err != nil {
		t.Fatal(err)
	}
	if err := r.Append(batches); err != nil {
		t.Fatal(err)
	}
	state := wire.Encoder{B: []byte{1}} // version 1: the high watermark, the log start offset, the producers
	state.Varint(int64(len(batches)))
	state.Varint(0)
	state.Varint(0)
	if err := r.Finish(t.Context(), &Origin{State: state.B, Index: r.plog.LastIndex(), Catalog: new(catalog.Catalog), Voters: []raft.NodeID{1}}); err != nil {
		t.Fatal(err)
	}
	if aborted, err := r.plog.AbortedTxns(0, r.plog.NextOffset()); len(aborted) != 3 || err != nil {
		t.Errorf("got %+v, %v; want three transactions", aborted, err)
	}
}
