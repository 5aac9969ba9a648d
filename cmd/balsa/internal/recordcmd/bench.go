package recordcmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/timers"
	"balsa/protocol/client/operator"
)

// BenchCmd has the three loads.
type BenchCmd struct {
	Produce  produceCmd  `cmd:"" help:"Write records; latency is from the intended send to the acknowledgement."`
	Consume  consumeCmd  `cmd:"" help:"Read the topic's records as fast as possible."`
	EndToEnd endToEndCmd `cmd:"" name:"end-to-end" aliases:"e2e" help:"Write and read at once; latency is from the intended send to the receipt."`
}

// options are common to the three loads.
type options struct {
	connect.Connection
	Topic    string        `short:"t" help:"Topic (default: a new one, deleted at the end; consume needs one)."`
	Records  int64         `short:"n" aliases:"num-records,messages" default:"1000000" help:"Number of records. With --duration the load ends at whichever comes first."`
	Duration time.Duration `short:"d" help:"Time to run."`
	JSON     bool          `name:"json" help:"Print the result as JSON."`
	Quiet    bool          `short:"q" help:"No progress line."`
	Servers  []int         `name:"server-pids" placeholder:"PID" help:"Brokers on this machine, whose CPU, memory and disk writes are reported too."`
}

// topicFlags are the properties of a topic that the bench creates.
type topicFlags struct {
	connect.Registry
	Partitions int32    `short:"p" default:"1" help:"Partitions, if the topic is created."`
	Replicas   int16    `short:"r" default:"-1" help:"Replicas, if the topic is created (default: the broker's choice)."`
	Config     []string `short:"c" sep:"none" placeholder:"NAME=VALUE" help:"Topic config, if the topic is created."`
	Keep       bool     `help:"Keep the topic that was created."`
}

// loadFlags describes the records and how they are written.
type loadFlags struct {
	Size        cli.Size      `short:"s" aliases:"record-size" default:"1024" placeholder:"SIZE" help:"Size of a record's value (default ${default})."`
	Rate        float64       `placeholder:"N" help:"Records per second on a fixed schedule (open loop). Without it: as fast as the brokers acknowledge."`
	InFlight    int           `default:"4096" help:"Unacknowledged records at most, without --rate."`
	Producers   int           `default:"1" help:"Producer clients."`
	Acks        string        `enum:"all,1,0" default:"all" help:"all, 1 or 0."`
	Compression string        `short:"z" enum:"none,gzip,snappy,lz4,zstd" default:"none" help:"none, gzip, snappy, lz4 or zstd."`
	Linger      time.Duration `default:"0s" help:"How long a batch waits to fill."`
	BatchBytes  cli.Size      `default:"1000012" help:"Size of a batch at most."`
}

func (o *options) check() error {
	if o.Records <= 0 {
		return cli.Usagef("", "--records must be positive")
	}
	if o.Duration < 0 {
		return cli.Usagef("", "--duration must not be negative")
	}
	return nil
}

func (l *loadFlags) check(minimum cli.Size) error {
	switch {
	case l.Size < minimum || l.Size > 1<<30 || l.BatchBytes > 1<<30:
		return cli.Usagef("", "--size must be at least %d, and like --batch-bytes at most 1 GiB", minimum)
	case l.Rate < 0:
		return cli.Usagef("", "--rate must not be negative")
	case l.InFlight < 1 || l.Producers < 1:
		return cli.Usagef("", "--in-flight and --producers must be at least 1")
	}
	return nil
}

// prepare creates the topic if it does not exist. cleanup deletes it, unless it is to be kept.
func (o *options) prepare(ctx context.Context, std *cli.Streams, topic *topicFlags) (cleanup func(), err error) {
	configs, err := cli.ParseConfigs(topic.Config)
	if err != nil {
		return nil, err
	}
	ours := o.Topic == ""
	if ours {
		o.Topic = fmt.Sprintf("bench-%d", time.Now().UnixMilli())
	}
	cluster, limited, done, err := o.Operate(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	if !ours {
		session, err := topic.Schemas(ctx, &o.Connection, cluster.Client)
		if err != nil {
			return nil, err
		}
		WarnOfSchemas(ctx, std, session, o.Topic, "the bench writes random bytes")
	}
	_, err = cluster.CreateTopic(limited, operator.TopicSpec{Partitions: topic.Partitions, Replicas: topic.Replicas, Configs: configs}, o.Topic)
	if err != nil && (ours || !errors.Is(err, kerr.TopicAlreadyExists)) {
		return nil, fmt.Errorf("create topic %s: %w", o.Topic, err)
	}
	if err := awaitLeaders(limited, cluster, o.Topic); err != nil {
		return nil, err
	}
	if !ours || topic.Keep {
		return func() {}, nil
	}
	return func() {
		ctx, cancel := timers.Outlast(ctx, slowAnswer)
		defer cancel()
		cluster, limited, done, err := o.Operate(ctx)
		if err == nil {
			defer done()
			_, err = cluster.DeleteTopics(limited, o.Topic)
		}
		if err != nil {
			cli.Warnf(std, "topic %s may be left; delete it with `balsa topic delete %[1]s`", o.Topic)
		}
	}, nil
}

// awaitLeaders waits until the topic can be written, so that elections are not part of the
// measurement.
func awaitLeaders(ctx context.Context, cluster *operator.Cluster, topic string) error {
	for {
		t, err := cluster.Topic(ctx, topic)
		if _, unknown := errors.AsType[*operator.NoTopicError](err); err != nil && !unknown { // brokers learn of it one by one
			return fmt.Errorf("wait for the leaders of %s: %w", topic, err)
		}
		if len(t.Partitions) > 0 && t.Replication().Leaderless == 0 {
			return nil
		}
		if !timers.Sleep(ctx, 20*time.Millisecond) {
			return fmt.Errorf("topic %s has partitions without a leader: %w", topic, ctx.Err())
		}
	}
}

// producers returns the clients that write.
func (o *options) producers(ctx context.Context, load *loadFlags) ([]*kgo.Client, error) {
	options := ProduceCmd{
		Topic: o.Topic, Compression: load.Compression, Acks: load.Acks, Idempotent: true, Linger: load.Linger,
		MaxRecord: load.Size + 1024, DeliveryLimit: time.Minute,
	}
	common, err := options.Options()
	if err != nil {
		return nil, err
	}
	limit := load.InFlight
	if load.Rate > 0 {
		// The schedule must never wait for the client: a late send has to show as latency.
		limit = 1 << 30
	}
	common = append(common, kgo.MaxBufferedRecords(limit), kgo.ProducerBatchMaxBytes(int32(max(load.BatchBytes, load.Size+1024))))
	var clients []*kgo.Client
	for range load.Producers {
		client, err := o.Dial(ctx, common...)
		if err != nil {
			closeAll(clients)
			return nil, err
		}
		clients = append(clients, client)
	}
	return clients, nil
}

func closeAll(clients []*kgo.Client) {
	for _, client := range clients {
		client.Close()
	}
}
