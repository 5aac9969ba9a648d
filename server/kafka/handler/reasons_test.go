package handler

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/kafkaerr"
	"balsa/raft"
	"balsa/server/partition"
)

func TestRefusalsCarryTheirReason(t *testing.T) {
	check := func(want kafkaerr.Reason, code int16, tags *kmsg.Tags) {
		t.Helper()
		if err := kafkaerr.FromTagged(code, nil, tags); !errors.Is(err, want) { // without the message
			t.Errorf("%v has %v, want %v", err, kafkaerr.ReasonOf(err), want)
		}
	}
	w := newWorld(t)
	r := w.replica(idT, 0)
	r.commit(records(1))
	r.produceErr = &partition.FullDiskError{Nodes: []raft.NodeID{1}}
	produced := ask[*kmsg.ProduceResponse](w, produceTo(9, "t", idT, 0)).Topics[0].Partitions[0]
	check(kafkaerr.DiskFull, produced.ErrorCode, &produced.UnknownTags)

	w.shares(sharesFrom("m", 0, t0), "t0 0-0")
	r.shares.err = kafkaerr.ReceiptSpent.Mark(kerr.InvalidRecordState)
	acked := ask[*kmsg.ShareAcknowledgeResponse](w, acknowledges("m", 1, ack(t0, 0, 0, 1))).Topics[0].Partitions[0]
	check(kafkaerr.ReceiptSpent, acked.ErrorCode, &acked.UnknownTags)
}
