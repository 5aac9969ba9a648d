// Package operator does the work of a cluster's operator. The commands and the web console parse
// their input, call this package, and show the result. So they cannot disagree.
//
//	groups.go, members.go, lag.go   list and describe groups, and measure their lag
//	history.go, trend.go            the last hour of topics and groups, and the workers of queues
//	flow.go, rate_sum.go            sum up the rates, backlogs and dead letters of a cluster
//	reset.go                        move a group to other offsets
//	health.go, probe.go             judge the health of the cluster
//	findings.go, report.go          name faults and warnings, with their remedies
//	tally.go, outage.go             count the partitions in trouble, and describe an outage
//	archive.go, archived.go         judge the archive, and find the offsets that only it has
//	layout.go, moves.go             plan and begin moves of replicas, such as a drain
//	balance.go, balance_spread.go   choose the replicas that move, and their brokers
//	topics.go, configs.go           create, change and delete topics
//	marks.go, summary.go            tell the kind and the size of topics
//	config_words.go                 order configs, and write their values for people
//	offsets.go, loss.go             read offsets, and count the records that a deletion loses
//	exchanges.go, exclusive.go      describe the topology of AMQP, and find exclusive queues
//	bindings.go                     add and remove bindings
//	users.go, acls.go, grant.go     manage users and their rights
//
// The package knows a cluster only by Kafka's requests. So it works with Apache Kafka too, and it
// has only the rights of its client. Package protocol/queue does the same for queues.
package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/kafkaerr"
)

// Cluster is a cluster as one client may use it. Its methods are safe for concurrent use.
type Cluster struct {
	// Client has the right brokers answer a request. If only some of them answer, it may return a
	// response together with an error.
	Client kmsg.Requestor
	// Broker returns the broker with this id.
	Broker func(id int32) kmsg.Requestor
	// Timeout is how long the brokers may work on one change.
	Timeout time.Duration
	// LeaderTimeout is how long a call waits for the offsets of a partition without a leader. 0:
	// the offsets are unknown at once.
	LeaderTimeout time.Duration
	// Failover is how long a call about one group waits for the group's next coordinator. Leave it 0
	// if Client waits itself.
	Failover time.Duration
	// Reason says in a few words why a node does not answer. Nil: the text of the error.
	Reason func(error) string
}

func (c *Cluster) timeoutMillis() int32 { return int32(min(c.Timeout, 24*time.Hour).Milliseconds()) }

// retry repeats requests about a group while its coordinator fails over.
func (c *Cluster) retry(ctx context.Context, group string, ask func() error) error {
	return kafkaerr.RetryCoordinator(ctx, c.Client, c.Failover, []string{group}, ask)
}

var errMismatch = errors.New("the cluster's answer does not match the request")

// Partition names a partition.
type Partition struct {
	Topic  string
	Number int32
}

func (p Partition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Number) }

func (p Partition) compare(other Partition) int {
	return cmp.Or(strings.Compare(p.Topic, other.Topic), cmp.Compare(p.Number, other.Number))
}

// text returns a string of a response, which may be null.
func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// orEmpty returns an empty response in place of nil. A caller then reads the answers of the brokers
// that have answered, whatever happened to the others.
func orEmpty[R any](resp *R) *R {
	if resp == nil {
		return new(R)
	}
	return resp
}
