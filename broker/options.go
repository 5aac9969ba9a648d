package broker

import (
	"log/slog"

	"balsa/server"
	"balsa/server/config"
)

// Option changes what Start and Open start.
type Option func(*options)

type options struct {
	nodes    int
	dir      string
	sqs      bool
	amqp     bool
	registry bool
	topics   []server.Topic
	logger   *slog.Logger
	settings []func(*config.Config)
}

// Nodes sets how many brokers there are; the default is one. From three on, the cluster serves
// without any one of them, and topics have three replicas.
func Nodes(n int) Option { return func(o *options) { o.nodes = n } }

// Dir keeps the data in a directory, where a later cluster with as many nodes finds it. Without Dir
// the data is deleted at the end.
func Dir(path string) Option { return func(o *options) { o.dir = path } }

// Topic creates a topic, unless it exists. Others are created when a client asks for that, as
// producers of most languages do.
func Topic(name string, partitions int) Option {
	return func(o *options) {
		o.topics = append(o.topics, server.Topic{Name: name, Partitions: int32(partitions)})
	}
}

// SQS lets every broker serve clients of Amazon SQS as well, see [Cluster.SQS].
func SQS() Option { return func(o *options) { o.sqs = true } }

// AMQP lets every broker serve clients of RabbitMQ as well, see [Cluster.AMQP].
func AMQP() Option { return func(o *options) { o.amqp = true } }

// Registry lets every broker serve the schema registry as well, see [Cluster.Registry].
func Registry() Option { return func(o *options) { o.registry = true } }

// Logger gets the log of the brokers. Without it, Start prints the end of the log if the test fails,
// and Open discards it.
func Logger(l *slog.Logger) Option { return func(o *options) { o.logger = l } }

// Settings changes any other setting. It is called for each broker.
func Settings(change func(*config.Config)) Option {
	return func(o *options) { o.settings = append(o.settings, change) }
}
