package routing

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/protocol"
	"balsa/protocol/amqp"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/tagged"
)

// MaxOperations bounds the operations of one request.
const MaxOperations = 128

// Operations are decided in order. Each succeeds or fails by itself.
type Operations []Operation

// Results has nil or an error for each of some Operations.
type Results []*amqp.Error

// Entries are the entries that a user may see.
type Entries []Entry

// ErrUnsupported means that a broker does not know the tagged fields of the topology, as with Apache Kafka.
var ErrUnsupported = errors.New("exchanges and bindings need brokers of balsa")

// Fields implements wire.Message.
func (o *Operations) Fields(f *wire.Fields) {
	f.Version(1)
	n := len(*o)
	if wire.Byte(f, &n); n > MaxOperations {
		f.Fail(fmt.Errorf("%d operations, at most %d are allowed", n, MaxOperations))
	}
	if f.Reading() {
		*o = make(Operations, n)
	}
	for i := range *o {
		op := &(*o)[i]
		if wire.Byte(f, &op.Verb); op.Verb > Leave || op.Verb == retiredVerb {
			f.Fail(fmt.Errorf("unknown verb %d", op.Verb))
		}
		EntryFields(f, &op.Entry)
		op.Connection.Fields(f)
	}
}

// Fields implements wire.Message.
func (r *Results) Fields(f *wire.Fields) {
	f.Version(1)
	wire.List(f, (*[]*amqp.Error)(r), 1, func(result **amqp.Error) {
		wire.Pointer(f, result, func(err *amqp.Error) {
			wire.Uint(f, &err.Code)
			f.Str(&err.Text)
		})
	})
}

// Fields implements wire.Message.
func (e *Entries) Fields(f *wire.Fields) {
	f.Version(1)
	wire.List(f, (*[]Entry)(e), 1, func(entry *Entry) { EntryFields(f, entry) })
}

// ForBrokers says whether only a broker may send the operation, because it speaks of connections.
func (op Operation) ForBrokers() bool {
	q, isQueue := op.Entry.(*Queue)
	_, isConsumer := op.Entry.(*Consumer)
	return op.Verb == Expire || op.Verb == Leave || isConsumer || op.Connection != Holder{} ||
		isQueue && q.IsExclusive() && op.Verb != Adopt
}

// OperationsIn returns the operations of a request; none if they are malformed.
func OperationsIn(req *kmsg.IncrementalAlterConfigsRequest) (ops Operations) {
	if readTag(&req.UnknownTags, tagged.Routing, &ops) != nil {
		return nil
	}
	return ops
}

// Send sends a request to a cluster. With franz-go it must be the method Request of a broker, because
// that of the client drops tagged fields.
type Send func(context.Context, kmsg.Request) (kmsg.Response, error)

// Do has a cluster decide operations. When it returns, all live brokers route by the result. An
// operation may have taken effect even if it has no result, or the result amqp.InternalError.
func Do(ctx context.Context, send Send, ops ...Operation) (all Results, _ error) {
	for chunk := range slices.Chunk(Operations(ops), MaxOperations) {
		req := &kmsg.IncrementalAlterConfigsRequest{Version: 1}
		value := wire.Append(nil, &chunk)
		if err := wire.Decode(value, new(Operations)); err != nil {
			return all, err
		}
		req.UnknownTags.Set(tagged.Routing, value)
		resp, err := send(ctx, req)
		if err != nil {
			return all, err
		}
		var results Results
		tags := &resp.(*kmsg.IncrementalAlterConfigsResponse).UnknownTags
		if err := readTag(tags, tagged.Routing, &results); err != nil {
			return all, err
		}
		if len(results) != len(chunk) {
			return all, fmt.Errorf("the broker has %d results for %d operations", len(results), len(chunk))
		}
		all = append(all, results...)
	}
	return all, nil
}

// Failure returns an error of Do as the result of an operation.
func Failure(err error) *amqp.Error {
	if errors.Is(err, ErrUnsupported) {
		return amqp.Errorf(amqp.NotImplemented, "%v", err)
	}
	return amqp.Errorf(amqp.InternalError, "%v", err)
}

// topologyVersion begins the value of tagged.Topology. A broker of the last release leaves out some entries
// without it.
const topologyVersion = 2

// Describe returns the part of a cluster's topology that the user may see.
func Describe(ctx context.Context, send Send) (Topology, error) { return DescribeQueues(ctx, send) }

// DescribeQueues is Describe for the entries of Topology.About. The topics follow topologyVersion
// in the request, separated by spaces.
func DescribeQueues(ctx context.Context, send Send, topics ...string) (t Topology, _ error) {
	var entries Entries
	question := append([]byte{topologyVersion}, strings.Join(topics, " ")...)
	if err := describeCluster(ctx, send, tagged.Topology, question, &entries); err != nil {
		return t, err
	}
	for _, e := range entries {
		t = t.Apply(Change{Entry: e})
	}
	return t, nil
}

// AskedExchange is the value of tagged.Exchange. The broker resolves the name.
type AskedExchange struct{ VHost, Name string }

// Fields implements wire.Message.
func (e *AskedExchange) Fields(f *wire.Fields) {
	f.Version(1)
	f.Str(&e.VHost)
	f.Str(&e.Name)
}

// describeCluster asks DescribeCluster for a tagged field, and reads the field of the answer.
func describeCluster(ctx context.Context, send Send, tag uint32, question []byte, into wire.Message) error {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.UnknownTags.Set(tag, question)
	answer, err := send(ctx, req)
	if err != nil {
		return err
	}
	resp := answer.(*kmsg.DescribeClusterResponse)
	if err := kafkaerr.FromCode(resp.ErrorCode, resp.ErrorMessage); err != nil {
		return err
	}
	return readTag(&resp.UnknownTags, tag, into)
}

func readTag(tags *kmsg.Tags, tag uint32, m wire.Message) error {
	if !protocol.HasTag(tags, tag) {
		return ErrUnsupported
	}
	return wire.Decode(protocol.BytesTag(tags, tag), m)
}
