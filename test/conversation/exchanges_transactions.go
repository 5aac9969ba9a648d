package conversation

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log/batch"
)

// producer has the producer id and epoch of an answer.
type producer struct {
	id    int64
	epoch int16
}

func transactionExchanges() []Exchange {
	var at place
	exchanges := newTopic("t", 2, &at)
	exchanges = append(exchanges, initProducerExchanges()...)
	// Before version 5 of EndTxn, a producer keeps its epoch and names the partitions itself.
	exchanges = append(exchanges, oldTransactionExchanges(&at)...)
	exchanges = append(exchanges, newTransactionExchanges(&at)...)
	exchanges = append(exchanges, transactionalOffsetExchanges(&at)...)
	return append(exchanges, describeTransactionExchanges(&at)...)
}

func initProducer(
	name string, version int16, transactionalID *string, change func(*kmsg.InitProducerIDRequest),
) Exchange {
	return later(name, version, kmsg.NewPtrInitProducerIDRequest(), func(r *kmsg.InitProducerIDRequest) {
		r.TransactionalID, r.TransactionTimeoutMillis, r.ProducerID, r.ProducerEpoch = transactionalID, 60_000, -1, -1
		if change != nil {
			change(r)
		}
	})
}

func (p *producer) from(t Exchange) Exchange {
	return keep(t, func(r *kmsg.InitProducerIDResponse) { p.id, p.epoch = r.ProducerID, r.ProducerEpoch })
}

func initProducerExchanges() []Exchange {
	var exchanges []Exchange
	for version := int16(0); version <= 5; version++ {
		exchanges = append(exchanges,
			initProducer("no transactions", version, nil, nil),
			initProducer("a transactional id", version, ptr("init"), nil))
	}
	var first producer
	return append(exchanges,
		initProducer("an empty id", 4, ptr(""), nil),
		initProducer("no time", 4, ptr("x"), func(r *kmsg.InitProducerIDRequest) { r.TransactionTimeoutMillis = 0 }),
		initProducer("negative time", 4, ptr("x"), func(r *kmsg.InitProducerIDRequest) { r.TransactionTimeoutMillis = -1 }),
		initProducer("the longest time", 4, ptr("x"), func(r *kmsg.InitProducerIDRequest) { r.TransactionTimeoutMillis = 900_000 }),
		initProducer("too long a time", 4, ptr("x"), func(r *kmsg.InitProducerIDRequest) { r.TransactionTimeoutMillis = 900_001 }),
		initProducer("no transactions, no time", 4, nil, func(r *kmsg.InitProducerIDRequest) { r.TransactionTimeoutMillis = 0 }),
		initProducer("an id without an epoch", 4, ptr("x"), func(r *kmsg.InitProducerIDRequest) { r.ProducerID = 5 }),
		initProducer("an epoch without an id", 4, ptr("x"), func(r *kmsg.InitProducerIDRequest) { r.ProducerEpoch = 5 }),
		initProducer("somebody else's id", 4, ptr("x"), func(r *kmsg.InitProducerIDRequest) { r.ProducerID, r.ProducerEpoch = 123_456, 0 }),
		initProducer("an id for an unknown transactional id", 4, ptr("new"), func(r *kmsg.InitProducerIDRequest) { r.ProducerID, r.ProducerEpoch = 123_456, 0 }),
		initProducer("no transactions, with an id", 4, nil, func(r *kmsg.InitProducerIDRequest) { r.ProducerID, r.ProducerEpoch = 123_456, 3 }),
		first.from(initProducer("begin", 4, ptr("bump"), nil)),
		initProducer("the next epoch", 4, ptr("bump"), func(r *kmsg.InitProducerIDRequest) { r.ProducerID, r.ProducerEpoch = first.id, first.epoch }),
		initProducer("the next epoch, again", 4, ptr("bump"), func(r *kmsg.InitProducerIDRequest) { r.ProducerID, r.ProducerEpoch = first.id, first.epoch }),
		initProducer("another producer", 4, ptr("bump"), nil),
		initProducer("the first producer comes too late", 4, ptr("bump"), func(r *kmsg.InitProducerIDRequest) { r.ProducerID, r.ProducerEpoch = first.id, first.epoch }),
		initProducer("an epoch of the future", 4, ptr("bump"), func(r *kmsg.InitProducerIDRequest) { r.ProducerID, r.ProducerEpoch = first.id, first.epoch+9 }),
	)
}

// transactor makes the exchanges of one transactional id.
type transactor struct {
	producer
	name string
	at   *place
}

func (p *transactor) begin(name string) Exchange {
	return p.from(initProducer(name, 4, &p.name, nil))
}

func (p *transactor) add(name string, version int16, topic string, partitions ...int32) Exchange {
	add := later(name, version, kmsg.NewPtrAddPartitionsToTxnRequest(), func(r *kmsg.AddPartitionsToTxnRequest) {
		r.TransactionalID, r.ProducerID, r.ProducerEpoch = p.name, p.id, p.epoch
		if topic != "" {
			r.Topics = append(r.Topics, kmsg.AddPartitionsToTxnRequestTopic{Topic: topic, Partitions: partitions})
		}
	})
	return finally(add, func(r *kmsg.AddPartitionsToTxnResponse) bool {
		return len(r.Topics) > 0 && r.Topics[0].Partitions[0].ErrorCode == kerr.ConcurrentTransactions.Code
	})
}

func (p *transactor) write(name string, version int16, partition, sequence int32) Exchange {
	return writeTo(name, version, "t", p.at, partition, nil, func(r *kmsg.ProduceRequest) {
		r.TransactionID = &p.name
		r.Topics[0].Partitions[0].Records = values(1, batch.BuildOptions{
			Transactional: true, Producer: &batch.Producer{ID: p.id, Epoch: p.epoch, Sequence: sequence},
		})
	})
}

func (p *transactor) end(name string, version int16, commit bool, change func(*kmsg.EndTxnRequest)) Exchange {
	end := later(name, version, kmsg.NewPtrEndTxnRequest(), func(r *kmsg.EndTxnRequest) {
		r.TransactionalID, r.ProducerID, r.ProducerEpoch, r.Commit = p.name, p.id, p.epoch, commit
		if change != nil {
			change(r)
		}
	})
	end = finally(end, func(r *kmsg.EndTxnResponse) bool { return r.ErrorCode == kerr.ConcurrentTransactions.Code })
	return keep(end, func(r *kmsg.EndTxnResponse) {
		if r.Version >= 5 && r.ErrorCode == 0 {
			p.id, p.epoch = r.ProducerID, r.ProducerEpoch
		}
	})
}

func (p *transactor) read(name string, isolation int8) Exchange {
	return readFrom(name, 11, "t", p.at, func(r *kmsg.FetchRequest, _ *kmsg.FetchRequestTopicPartition) { r.IsolationLevel = isolation })
}

// untilStable repeats a read until no transaction is open.
func untilStable(t Exchange) Exchange {
	return finally(t, func(r *kmsg.FetchResponse) bool {
		p := r.Topics[0].Partitions[0]
		return p.LastStableOffset < p.HighWatermark
	})
}

func oldTransactionExchanges(at *place) []Exchange {
	p := &transactor{name: "old", at: at}
	exchanges := []Exchange{
		p.begin("old: begin"),
		p.end("old: commit nothing", 3, true, nil),
		p.end("old: abort nothing", 3, false, nil),
		p.write("old: write before the partition is added", 9, 0, 0),
		p.add("old: no partitions", 3, ""),
		p.add("old: a missing partition", 3, "t", 0, 7),
		p.add("old: a missing topic", 3, "missing", 0),
	}
	for version := int16(0); version <= 3; version++ {
		exchanges = append(exchanges, p.add("old: add a partition", version, "t", 0))
	}
	exchanges = append(exchanges,
		p.write("old: write", 9, 0, 0),
		p.read("old: open, read_committed", 1),
		p.read("old: open, read_uncommitted", 0),
		p.end("old: a wrong epoch", 3, true, func(r *kmsg.EndTxnRequest) { r.ProducerEpoch++ }),
		p.end("old: a wrong producer", 3, true, func(r *kmsg.EndTxnRequest) { r.ProducerID++ }),
		p.end("old: an unknown id", 3, true, func(r *kmsg.EndTxnRequest) { r.TransactionalID = "nobody" }),
		p.end("old: no id", 3, true, func(r *kmsg.EndTxnRequest) { r.TransactionalID = "" }),
		p.end("old: commit", 3, true, nil),
		p.end("old: commit again", 3, true, nil),
		p.end("old: abort after the commit", 3, false, nil),
	)
	for version := int16(0); version <= 4; version++ {
		exchanges = append(exchanges,
			p.add("old: add, to abort", 3, "t", 0),
			p.write("old: write, to abort", 9, 0, int32(version)+1),
			p.end("old: abort", version, false, nil),
		)
	}
	return append(exchanges, untilStable(p.read("old: ended, read_committed", 1)),
		p.read("old: ended, read_uncommitted", 0))
}

// newTransactionExchanges are about the second version of the protocol (KIP-890): each transaction
// has an epoch of its own.
func newTransactionExchanges(at *place) []Exchange {
	p := &transactor{name: "new", at: at}
	var first, before int16 // epochs
	old := func(r *kmsg.EndTxnRequest) { r.ProducerEpoch = before }
	remember := p.end("new: commit", 5, true, func(r *kmsg.EndTxnRequest) { before = r.ProducerEpoch })
	stale := p.write("new: write with the old epoch", 12, 1, 2)
	fill := stale.Fill
	stale.Fill = func() {
		current := p.epoch
		p.epoch = before
		fill()
		p.epoch = current
	}
	return []Exchange{
		p.begin("new: begin"),
		p.end("new: commit nothing", 5, true, func(r *kmsg.EndTxnRequest) { first = r.ProducerEpoch }),
		p.end("new: abort nothing", 5, false, nil),
		p.end("new: abort nothing again", 5, false, func(r *kmsg.EndTxnRequest) { r.ProducerEpoch = first }),
		p.write("new: write", 12, 1, 0),
		p.write("new: write again", 12, 1, 0),
		p.write("new: a gap", 12, 1, 5),
		p.write("new: by topic id", 13, 1, 1),
		remember,
		p.end("new: commit again", 5, true, old),
		p.end("new: abort what is committed", 5, false, old),
		stale,
		p.write("new: write with the new epoch", 12, 1, 0),
		p.end("new: abort", 5, false, nil),
		p.end("new: commit after the abort", 5, true, nil),
		p.end("new: an epoch of the future", 5, true, func(r *kmsg.EndTxnRequest) { r.ProducerEpoch += 2 }),
	}
}

func transactionalOffsetExchanges(at *place) []Exchange {
	p := &transactor{name: "offsets", at: at}
	commit := func(name string, version int16, change func(*kmsg.TxnOffsetCommitRequest)) Exchange {
		return later(name, version, kmsg.NewPtrTxnOffsetCommitRequest(), func(r *kmsg.TxnOffsetCommitRequest) {
			part := kmsg.NewTxnOffsetCommitRequestTopicPartition()
			part.Offset = 3
			r.TransactionalID, r.Group, r.ProducerID, r.ProducerEpoch, r.Generation = p.name, "tg", p.id, p.epoch, -1
			r.Topics = append(r.Topics, kmsg.TxnOffsetCommitRequestTopic{
				Topic: "t", TopicID: at.id, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{part},
			})
			if change != nil {
				change(r)
			}
		})
	}
	addGroup := func(name string, version int16, group string) Exchange {
		return later(name, version, kmsg.NewPtrAddOffsetsToTxnRequest(), func(r *kmsg.AddOffsetsToTxnRequest) {
			r.TransactionalID, r.ProducerID, r.ProducerEpoch, r.Group = p.name, p.id, p.epoch, group
		})
	}
	fetch := func(name string, stable bool) Exchange {
		return exchange(name, 7, kmsg.NewPtrOffsetFetchRequest(), func(r *kmsg.OffsetFetchRequest) {
			r.Group, r.RequireStable = "tg", stable
			r.Topics = append(r.Topics, kmsg.OffsetFetchRequestTopic{Topic: "t", Partitions: []int32{0}})
		})
	}
	ended := func(t Exchange) Exchange {
		return finally(t, func(r *kmsg.OffsetFetchResponse) bool {
			return r.Topics[0].Partitions[0].ErrorCode == kerr.UnstableOffsetCommit.Code
		})
	}
	stranger := func(r *kmsg.TxnOffsetCommitRequest) { r.Group, r.MemberID, r.Generation = "none", "nobody", 4 }
	exchanges := []Exchange{
		p.begin("offsets: begin"), commit("offsets: before the group is added", 3, nil),
		addGroup("offsets: no group", 3, ""),
	}
	for version := int16(0); version <= 4; version++ {
		exchanges = append(exchanges,
			addGroup("offsets: add the group", version, "tg"),
			commit("offsets: commit", version, nil))
	}
	return append(exchanges,
		fetch("offsets: open", false),
		fetch("offsets: open, stable", true),
		commit("offsets: a missing topic", 3, func(r *kmsg.TxnOffsetCommitRequest) { r.Topics[0].Topic = "missing" }),
		commit("offsets: a missing partition", 3, func(r *kmsg.TxnOffsetCommitRequest) { r.Topics[0].Partitions[0].Partition = 9 }),
		commit("offsets: a generation without a member", 3, func(r *kmsg.TxnOffsetCommitRequest) { r.Generation = 4 }),
		commit("offsets: a member that is not there", 3, func(r *kmsg.TxnOffsetCommitRequest) { r.MemberID, r.Generation = "nobody", 4 }),
		commit("offsets: an old epoch", 3, func(r *kmsg.TxnOffsetCommitRequest) { r.ProducerEpoch-- }),
		commit("offsets: no group in the commit", 3, func(r *kmsg.TxnOffsetCommitRequest) { r.Group = "" }),
		p.end("offsets: end", 3, true, nil),
		ended(fetch("offsets: committed", true)),
		commit("offsets: the group is added by the commit", 5, nil),
		p.end("offsets: end again", 5, false, nil),
		ended(fetch("offsets: aborted", true)),
		commit("offsets: by id", 6, func(r *kmsg.TxnOffsetCommitRequest) { r.Topics[0].Partitions[0].Offset = 4 }),
		commit("offsets: an unknown id", 6, func(r *kmsg.TxnOffsetCommitRequest) { r.Topics[0].TopicID = [16]byte{9} }),
		commit("offsets: no id", 6, func(r *kmsg.TxnOffsetCommitRequest) { r.Topics[0].TopicID = [16]byte{} }),
		commit("offsets: a missing partition", 6, func(r *kmsg.TxnOffsetCommitRequest) { r.Topics[0].Partitions[0].Partition = 9 }),
		commit("offsets: a member of no group", 5, stranger),
		commit("offsets: a member of no group", 6, stranger),
		p.end("offsets: end by id", 5, true, nil),
		ended(fetch("offsets: committed by id", true)),
	)
}

func describeTransactionExchanges(at *place) []Exchange {
	p := &transactor{name: "open", at: at}
	describe := func(name string, ids ...string) Exchange {
		return exchange(name, 0, kmsg.NewPtrDescribeTransactionsRequest(), func(r *kmsg.DescribeTransactionsRequest) {
			r.TransactionalIDs = ids
		})
	}
	list := func(name string, version int16, change func(*kmsg.ListTransactionsRequest)) Exchange {
		return later(name, version, kmsg.NewPtrListTransactionsRequest(), func(r *kmsg.ListTransactionsRequest) {
			r.DurationFilterMillis = -1
			change(r)
		})
	}
	exchanges := []Exchange{
		p.begin("open: begin"),
		describe("open: nothing written", "open"),
		p.add("open: add", 3, "t", 0),
		describe("open: of several", "open", "old", "nobody", ""),
		describe("open: the same twice", "old", "old"),
		describe("open: of none"),
	}
	for version := int16(0); version <= 2; version++ {
		exchanges = append(exchanges, list("open: list all", version, func(*kmsg.ListTransactionsRequest) {}))
	}
	for _, state := range []string{"Ongoing", "ongoing", "CompleteCommit", "Nonsense", ""} {
		exchanges = append(exchanges, list(fmt.Sprintf("open: list state %q", state), 1,
			func(r *kmsg.ListTransactionsRequest) { r.StateFilters = []string{state} }))
	}
	return append(exchanges,
		list("open: list of a producer", 1, func(r *kmsg.ListTransactionsRequest) { r.ProducerIDFilters = []int64{p.id} }),
		list("open: list of an unknown producer", 1, func(r *kmsg.ListTransactionsRequest) { r.ProducerIDFilters = []int64{987_654} }),
		list("open: list the long ones", 1, func(r *kmsg.ListTransactionsRequest) { r.DurationFilterMillis = 3_600_000 }),
		list("open: list by a pattern", 2, func(r *kmsg.ListTransactionsRequest) { r.TransactionalIDPattern = ptr("o.*") }),
		list("open: list by a bad pattern", 2, func(r *kmsg.ListTransactionsRequest) { r.TransactionalIDPattern = ptr("(") }),
		list("open: list by an empty pattern", 2, func(r *kmsg.ListTransactionsRequest) { r.TransactionalIDPattern = ptr("") }),
		p.end("open: end", 3, false, nil),
	)
}
