package txn

import (
	"regexp"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/bounds"
)

// list answers ListTransactions for this shard. A pattern can take long, so a host with other
// clients removes it from the request and applies it to the answer.
func (l *Leader) list(now time.Time, req *kmsg.ListTransactionsRequest) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.ListTransactionsResponse)
	resp.TransactionStates = []kmsg.ListTransactionsResponseTransactionState{}
	wanted, unknown, producers := map[Status]bool{}, map[string]bool{}, map[int64]bool{}
	for _, name := range req.StateFilters {
		if s, ok := statusNamed(name); ok {
			wanted[s] = true
		} else if !unknown[name] {
			unknown[name] = true
			resp.UnknownStateFilters = append(resp.UnknownStateFilters, name)
		}
	}
	for _, id := range req.ProducerIDFilters {
		producers[id] = true
	}
	var ids *regexp.Regexp
	if req.TransactionalIDPattern != nil && *req.TransactionalIDPattern != "" {
		var err error
		if ids, err = bounds.CompilePattern(*req.TransactionalIDPattern); err != nil {
			resp.ErrorCode = kerr.InvalidRegularExpression.Code
			return resp
		}
	}
	for id, t := range sorted(l.state.transactions) {
		switch {
		case len(req.StateFilters) > 0 && !wanted[t.Status],
			len(producers) > 0 && !producers[t.ProducerID],
			req.DurationFilterMillis >= 0 && now.UnixMilli()-t.StartTime <= req.DurationFilterMillis,
			ids != nil && !ids.MatchString(id):
			continue
		}
		s := kmsg.NewListTransactionsResponseTransactionState()
		s.TransactionalID, s.ProducerID, s.TransactionState = id, t.ProducerID, t.Status.String()
		resp.TransactionStates = append(resp.TransactionStates, s)
	}
	return resp
}

// describe answers DescribeTransactions for one transactional id.
func (l *Leader) describe(req *kmsg.DescribeTransactionsRequest) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.DescribeTransactionsResponse)
	s := kmsg.NewDescribeTransactionsResponseTransactionState()
	s.TransactionalID = req.TransactionalIDs[0]
	s.Topics = []kmsg.DescribeTransactionsResponseTransactionStateTopic{}
	t := l.state.transactions[s.TransactionalID]
	switch {
	case s.TransactionalID == "":
		s.ErrorCode = kerr.InvalidRequest.Code
	case t == nil:
		s.ErrorCode = kerr.TransactionalIDNotFound.Code
	default:
		s.State, s.TimeoutMillis, s.StartTimestamp = t.Status.String(), t.Timeout, t.StartTime
		s.ProducerID, s.ProducerEpoch = t.ProducerID, t.Epoch
		s.Topics = l.describeTopics(t)
	}
	resp.TransactionStates = append(resp.TransactionStates, s)
	return resp
}

// describeTopics returns a transaction's partitions by topic. Deleted topics have no name and are
// left out.
func (l *Leader) describeTopics(t *stored) []kmsg.DescribeTransactionsResponseTransactionStateTopic {
	topics := []kmsg.DescribeTransactionsResponseTransactionStateTopic{}
	var last [16]byte
	for _, p := range t.sortedPartitions() {
		name, ok := l.env.TopicName(p.Topic)
		if !ok {
			continue
		}
		if len(topics) == 0 || p.Topic != last {
			topic := kmsg.NewDescribeTransactionsResponseTransactionStateTopic()
			topic.Topic = name
			topics = append(topics, topic)
			last = p.Topic
		}
		of := &topics[len(topics)-1]
		of.Partitions = append(of.Partitions, p.Partition)
	}
	return topics
}
