package work

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/client/operator"
	"balsa/test/internal/check"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

// registers are the offsets of a group without members, and a config of the topic. Each value is
// set once, and the clients repeat no request.
type registers struct {
	topic
	values atomic.Int64
}

// The configs have no effect on a topic without records.
const (
	registerConfig = "retention.bytes" // its default is check.Unset
	barrierConfig  = "min.compaction.lag.ms"
)

const requestTimeout = 5 * time.Second

func (r *registers) Create(c *Client) error { return r.createTopic(c, r.Topic) }

func (r *registers) Start() {
	r.writers(3, "committer", func(c *Client) { watchOffsets(c, r.Topic, r.setOffset) })
	r.writers(2, "configurer", r.configure)
}

// watchOffsets reads the offsets of a group. If set is not nil, it calls it about as often.
func watchOffsets(c *Client, group string, set func(*Client, *kgo.Client) error) {
	kafka := c.connect(kgo.RequestRetries(0))
	defer kafka.Close()
	for c.next() {
		if set != nil && rand.IntN(2) == 0 {
			c.done(set(c, kafka))
		} else {
			c.done(getOffsets(c, kafka, group))
		}
	}
}

// unlessMoved returns nil for the errors after which a client without retries would just try again.
func unlessMoved(err error) error {
	if errors.Is(err, kerr.NotCoordinator) || errors.Is(err, kerr.CoordinatorLoadInProgress) || errors.Is(err, kerr.CoordinatorNotAvailable) {
		return nil
	}
	return err
}

func getOffsets(c *Client, kafka *kgo.Client, group string) error {
	ctx, cancel := context.WithTimeout(c.Ctx, requestTimeout)
	defer cancel()
	begin := c.History.Now()
	offsets, err := kadm.NewClient(kafka).FetchOffsets(ctx, group)
	if errors.Is(err, kerr.GroupIDNotFound) {
		err = nil
	}
	if err = errors.Join(err, offsets.Error()); err != nil {
		c.complain("fetch offsets", unlessMoved(err))
		kafka.ForceMetadataRefresh()
		return err
	}
	for partition := range int32(c.Partitions) {
		e := history.Event{Op: history.Get, Begin: begin, Group: group, Partition: partition, Offset: check.Unset}
		if o, ok := offsets.Lookup(c.Topic, partition); ok {
			e.Offset = o.At
		}
		c.note(e)
	}
	return nil
}

// setOffset does what `balsa group reset` does.
func (r *registers) setOffset(c *Client, kafka *kgo.Client) error {
	ctx, cancel := context.WithTimeout(c.Ctx, requestTimeout)
	defer cancel()
	reset := operator.Reset{Topic: r.Topic, Partition: rand.Int32N(int32(r.Partitions)), New: r.values.Add(1)}
	call := c.begin(history.Event{Op: history.Set, Topic: r.Topic, Group: r.Topic, Partition: reset.Partition, Offset: reset.New})
	err := OperatorOf(kafka).Reset(ctx, &operator.Group{Name: r.Topic}, []operator.Reset{reset})
	if err == nil || unlessMoved(err) != nil {
		return call.end(err)
	}
	return err
}

// OperatorOf returns the cluster as the commands see it.
func OperatorOf(kafka *kgo.Client) *operator.Cluster {
	return &operator.Cluster{Client: kafka, Broker: func(id int32) kmsg.Requestor { return kafka.Broker(int(id)) }, Timeout: requestTimeout}
}

// configure sets and gets a config at any broker. A broker describes configs from its own copy of
// the metadata, as in Kafka. So before a get, the client changes another config there: that broker
// answers only when its copy has the change.
func (r *registers) configure(c *Client) {
	kafka := c.connect(kgo.RequestRetries(0))
	defer kafka.Close()
	for c.next() && c.sleep(c.Pace) {
		ctx, cancel := context.WithTimeout(c.Ctx, requestTimeout)
		broker := pick(kafka.SeedBrokers()...)
		if value := r.values.Add(1); rand.IntN(2) == 0 {
			call := c.begin(history.Event{Op: history.Set, Group: registerConfig, Offset: value})
			c.done(call.end(r.alter(ctx, broker, registerConfig, value)))
		} else {
			call := c.begin(history.Event{Op: history.Get, Group: registerConfig})
			err := r.alter(ctx, broker, barrierConfig, value)
			if err == nil {
				value, err = r.describe(ctx, broker)
			}
			c.done(call.end(err, func(e *history.Event) { e.Offset = value }))
		}
		cancel()
	}
}

func (r *registers) alter(ctx context.Context, broker kmsg.Requestor, name string, value int64) error {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: r.Topic,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: new(strconv.FormatInt(value, 10))}},
	}}
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
}

func (r *registers) describe(ctx context.Context, broker kmsg.Requestor) (int64, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: r.Topic, ConfigNames: []string{registerConfig}},
	}
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return 0, err
	}
	if described := resp.Resources[0]; len(described.Configs) != 1 {
		return 0, fmt.Errorf("describe %s: %d configs, error code %d", r.Topic, len(described.Configs), described.ErrorCode)
	}
	return strconv.ParseInt(*resp.Resources[0].Configs[0].Value, 10, 64)
}

func (r *registers) Operate(c *Client, step plan.Step) bool {
	if step.Kind != plan.ResetGroup {
		return false
	}
	kafka := c.connect(kgo.RequestRetries(0))
	defer kafka.Close()
	return r.setOffset(c, kafka) == nil
}

func (r *registers) Finish(*Client) error { return nil }

func (r *registers) Check(report *check.Report) { check.Registers(r.History.Of(r.Topic), report) }
