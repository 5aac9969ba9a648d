package routing

import (
	"context"
	"time"

	"balsa/internal/wire"
	"balsa/protocol/tagged"
)

// RatePeriod is the time over which a rate is measured, as in RabbitMQ.
const RatePeriod = 5 * time.Second

// Count counts messages. Each node counts from its start, so a restart lowers Total.
type Count struct {
	Total  int64
	Recent int64 // in the RatePeriod before this second
}

// Rate returns the messages per second.
func (c Count) Rate() float64 { return float64(c.Recent) / RatePeriod.Seconds() }

// Plus returns the sum of two counts.
func (c Count) Plus(other Count) Count { return Count{c.Total + other.Total, c.Recent + other.Recent} }

// Fields implements wire.Message.
func (c *Count) Fields(f *wire.Fields) {
	wire.Int(f, &c.Total)
	wire.Int(f, &c.Recent)
}

// ExchangeCounts counts the messages that clients have published to an exchange.
type ExchangeCounts struct {
	In  Count
	Out Count // their copies for queues
	// Returned and Dropped have reached no queue. Mandatory messages are returned.
	Returned, Dropped Count
}

// Unroutable counts the messages that have reached no queue.
func (e ExchangeCounts) Unroutable() Count { return e.Returned.Plus(e.Dropped) }

// Traffic has the counts of a cluster's exchanges.
type Traffic struct {
	// Silent has the nodes that did not answer. Unless it is empty, all counts are unknown.
	Silent    []int32
	Exchanges map[Name]ExchangeCounts // an exchange without messages has no entry
}

// Of returns the counts of an exchange.
func (t *Traffic) Of(exchange Name) ExchangeCounts {
	return t.Exchanges[Name{VHost: exchange.VHost, Name: exchange.Name}]
}

// Fields implements wire.Message.
func (t *Traffic) Fields(f *wire.Fields) {
	type row struct {
		name Name
		ExchangeCounts
	}
	var rows []row
	for name, counts := range t.Exchanges {
		rows = append(rows, row{name, counts})
	}
	f.Version(1)
	wire.List(f, &t.Silent, 1, func(node *int32) { wire.Int(f, node) })
	wire.List(f, &rows, 10, func(r *row) {
		nameFields(f, &r.name.VHost, &r.name.Name)
		for _, c := range []*Count{&r.In, &r.Out, &r.Returned, &r.Dropped} {
			c.Fields(f)
		}
	})
	if f.Reading() {
		t.Exchanges = make(map[Name]ExchangeCounts, len(rows))
		for _, r := range rows {
			t.Exchanges[r.name] = r.ExchangeCounts
		}
	}
}

// DescribeTraffic returns the traffic of the exchanges that the user may see.
func DescribeTraffic(ctx context.Context, send Send) (t Traffic, _ error) {
	err := describeCluster(ctx, send, tagged.Traffic, nil, &t)
	return t, err
}
