package queuecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
)

// CreateCmd is `balsa queue create`.
type CreateCmd struct {
	connect.Connection
	cli.Format
	Name          string       `arg:"" queue:"new" help:"Name of the queue, which is that of its topic and its first group."`
	Partitions    int32        `short:"p" default:"-1" help:"Number of partitions (default: the broker's num.partitions)."`
	Replicas      int16        `short:"r" default:"-1" help:"Replicas of each partition (default: the broker's choice)."`
	Group         []string     `short:"g" placeholder:"NAME" help:"Group that gets every message; several make a fan-out queue (default: one with the queue's name)."`
	Visibility    cli.Period   `placeholder:"DURATION" help:"How long a received message is hidden from others (default: the broker's, 30s)."`
	MaxDeliveries int          `placeholder:"N" help:"How often a message is delivered before it is dead-lettered (default: the broker's, 5)."`
	DeadLetters   OptionalName `xor:"dead" help:"Use the dead-letter queue NAME.dead (the default) or, with --dead-letters=TOPIC, another topic."`
	NoDeadLetters bool         `xor:"dead" help:"Delete failed messages instead of dead-lettering them."`
	Ordered       bool         `help:"Deliver messages with the same key in order, one at a time."`
	MaxInFlight   int          `placeholder:"N" help:"How many messages of a partition can be in flight (default: the broker's)."`
	TTL           cli.Period   `name:"ttl" placeholder:"DURATION" help:"How long a message waits at most, such as 12h or 7d (default: without limit)."`
	Deduplicate   string       `placeholder:"id|content" help:"Store a message only once if its id (see queue send --deduplication-id), or also its content, is repeated within the window."`
	Window        cli.Period   `placeholder:"DURATION" help:"How long repeated messages are recognised (default: the broker's, 5m)."`
	Unique        bool         `help:"Store no message while one with the same id is not done, however long that takes."`
	Fair          bool         `help:"Serve keys round-robin, so that a busy key does not hold up the others."`
	SQS           bool         `name:"sqs" help:"Use the defaults of SQS's CreateQueue, such as --ttl 4d."`
	waitingRules
	keyLimits
	messageFilter
	IfNotExists bool `help:"Succeed if the queue exists already. Named groups and settings of groups are applied. Other flags that differ get a warning."`
}

// Help is shown below the flags.
func (c *CreateCmd) Help() string {
	return `Examples:
  balsa queue create jobs --visibility 5m
  balsa queue create exports --fair --per-key 5 --rate 100/1m
  balsa queue create orders --group billing --group shipping --group search --ttl 7d
  balsa queue create orders --if-not-exists --group fraud --filter '{"price": [{"numeric": [">", 1000]}]}'`
}

// OptionalName is a flag with an optional value: --dead-letters or --dead-letters=NAME.
type OptionalName struct {
	set  bool
	name string
}

// Decode takes the value that is attached to the flag, if there is one.
func (o *OptionalName) Decode(ctx *kong.DecodeContext) error {
	o.set = true
	if ctx.Scan.Peek().Type == kong.FlagValueToken {
		return ctx.Scan.PopValueInto("name", &o.name)
	}
	return nil
}

// IsBool lets the flag stand alone.
func (o *OptionalName) IsBool() bool { return true }

// Run creates all of the queue, or nothing.
func (c *CreateCmd) Run(ctx context.Context, std *cli.Streams, command *kong.Context) error {
	if err := c.Check(); err != nil {
		return err
	}
	for _, note := range c.ZeroNotes(command) {
		cli.Warnf(std, "%s", note)
	}
	q, ctx, done, err := limitedQueues(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer done()
	if c.IfNotExists {
		defer q.watchLimits(ctx, std, c.Name)()
	}
	spec, compared := c.compare(ctx, q, command)
	created, err := q.Create(ctx, spec)
	if kafkaerr.IsDenied(err) && len(spec.GroupConfigs) == 0 {
		if found, ok := c.existing(ctx, q); ok {
			unapplied := slices.DeleteFunc(compared.differences, func(d queue.Difference) bool { return d.Applied })
			defer c.tell(std, comparison{differences: unapplied})
			return c.printExisting(std, found)
		}
	}
	if err != nil {
		return c.explain(ctx, q, err)
	}
	if created.Existed {
		defer c.warnOfUnpaused(ctx, std, q, compared)
		defer c.tell(std, compared)
	}
	defer warnOfFifo(std, c.Name, int(created.Partitions))
	if c.JSON() {
		return cli.PrintJSON(std.Out, struct {
			queue.Created
			Differences []queue.Difference `json:"differences,omitempty"`
		}{created, compared.differences})
	}
	c.print(std, created)
	if created.DeadLetters == "" && !compared.toExchange {
		fmt.Fprintln(std.Err, "without dead letters a message is gone after its last delivery")
	}
	if !created.Existed || c.limiting() {
		notePartitions(std, int(created.Partitions), c.limiting(), c.Unique || c.Deduplicate != "")
	}
	return nil
}

// existing finds the queue for a user who may not create it, and only wants to be sure that it exists.
// ok is false if a flag asks for more than that.
func (c *CreateCmd) existing(ctx context.Context, q *queueClient) (found queue.Created, ok bool) {
	plain := queue.Spec{Name: c.Name, Partitions: c.Partitions, Replicas: c.Replicas, IfNotExists: true}
	if !reflect.DeepEqual(c.Spec(), plain) {
		return found, false
	}
	queues, _ := q.List(ctx) // after an error the caller reports the refusal
	i := slices.IndexFunc(queues, func(info queue.Info) bool { return info.Name == c.Name })
	if i < 0 {
		return found, false
	}
	info := queues[i]
	return queue.Created{Name: c.Name, Partitions: int32(info.Partitions), Replicas: int16(info.Replicas), Existed: true, Groups: info.Groups}, true
}

// printExisting says nothing about dead letters, because the user may not be able to see them.
func (c *CreateCmd) printExisting(std *cli.Streams, found queue.Created) error {
	if c.JSON() {
		return cli.PrintJSON(std.Out, found)
	}
	fmt.Fprintf(std.Out, "queue %s already exists: %s, %s each\n", found.Name,
		human.Plural(int64(found.Partitions), "partition"), human.Plural(int64(found.Replicas), "replica"))
	return nil
}

// ZeroNotes explains each flag whose value 0 has no effect.
func (c *CreateCmd) ZeroNotes(command *kong.Context) []string {
	return zeroNotes(command, "visibility", "max-deliveries", "max-in-flight", "window")
}

// Check returns the first mistake in the flags. It asks no broker.
func (c *CreateCmd) Check() error {
	if err := cmp.Or(c.messageFilter.check(), c.keyLimits.check(), c.waitingRules.check()); err != nil {
		return err
	}
	switch {
	case c.Partitions == 0 || c.Partitions < -1 || c.Replicas == 0 || c.Replicas < -1:
		return cli.Usagef("", "--partitions and --replicas must be at least 1")
	case c.MaxDeliveries < 0 || c.MaxInFlight < 0:
		return cli.Usagef("", "--max-deliveries and --max-in-flight must be at least 1")
	case c.Deduplicate != "" && c.Deduplicate != queue.DeduplicateID && c.Deduplicate != queue.DeduplicateContent:
		return cli.Usagef("", "--deduplicate %s: want id or content", c.Deduplicate)
	case c.Window > 0 && c.Unique:
		return cli.Usagef("", "--window and --unique exclude each other")
	case c.Window > 0 && c.Deduplicate == "":
		return cli.Usagef("", "--window is for --deduplicate")
	case c.DeadLetters.name == c.Name:
		return cli.Usagef("", "a queue cannot hold its own dead letters")
	}
	return nil
}

// Spec returns the queue that the flags describe.
func (c *CreateCmd) Spec() queue.Spec {
	spec := queue.Spec{
		Name: c.Name, Partitions: c.Partitions, Replicas: c.Replicas, Groups: c.Group, Visibility: c.Visibility.Duration(),
		MaxDeliveries: c.MaxDeliveries, MaxInFlight: c.MaxInFlight, Ordered: c.Ordered, TTL: c.TTL.Duration(),
		DeadLetters: c.DeadLetters.name, NoDeadLetters: c.NoDeadLetters, IfNotExists: c.IfNotExists,
		Deduplicate: c.Deduplicate, Window: c.Window.Duration(), Filter: c.policy(),
		Unique: c.Unique, Fair: c.Fair, PerKey: c.PerKey, Rate: c.Rate, Configs: c.topicConfigs(),
	}
	if c.DeadLetters.set && spec.DeadLetters == "" {
		spec.DeadLetters = c.Name + queue.DeadLetterSuffix
	}
	return spec
}

// explain names the flag that an error is about.
func (c *CreateCmd) explain(ctx context.Context, q *queueClient, err error) error {
	if ambiguous, ok := errors.AsType[*queue.AmbiguousError](err); ok {
		return cli.Usagef("choose with --dead-letters=TOPIC", "%w", ambiguous)
	}
	if errors.Is(err, kerr.InvalidConfig) && kafkaerr.NamesConfig(err, "cleanup.policy") {
		return cli.Failf(
			"Apache Kafka has no queues that delete acknowledged messages; create a topic there, "+
				"and read it with `balsa queue receive`", "%w", err)
	}
	if refused, ok := errors.AsType[*queue.ConfigError](err); ok && c.FlagOf(refused.Config) != "" {
		return cli.Usagef("choose another value for "+c.FlagOf(refused.Config), "%w", err)
	}
	if partial, ok := errors.AsType[*queue.PartialError](err); ok {
		return cli.Failf("run this again with --if-not-exists, which goes on where it stopped", "%w", partial.Err)
	}
	if errors.Is(err, kerr.TopicAlreadyExists) {
		return cli.Failf("`--if-not-exists` makes this a success, and sets up its groups", "%w", err)
	}
	return q.explain(ctx, err)
}

// FlagOf returns the flag that sets a config of the queue's groups.
func (c *CreateCmd) FlagOf(config string) string {
	return map[string]string{
		queue.ConfigVisibility: "--visibility", queue.ConfigMaxDeliveries: "--max-deliveries", queue.ConfigMaxInFlight: "--max-in-flight",
		queue.ConfigDeadLetters: "--dead-letters", queue.ConfigFilter + c.Name: "--filter",
	}[config]
}

func (c *CreateCmd) print(std *cli.Streams, created queue.Created) {
	what := "created queue " + created.Name
	if created.Existed {
		what = "queue " + created.Name + " already exists"
	}
	line := fmt.Sprintf("%s: %s, %s each", what,
		human.Plural(int64(created.Partitions), "partition"), human.Plural(int64(created.Replicas), "replica"))
	if len(created.Groups) > 1 || created.Groups[0] != created.Name {
		line += ", for " + strings.Join(created.Groups, ", ")
	}
	if created.DeadLetters != "" {
		line += ", dead letters in " + created.DeadLetters
	}
	fmt.Fprintln(std.Out, line)
	if !created.Existed {
		cli.WarnOfTwoReplicas(std, int(created.Replicas))
	}
	if queueing.IsFifo(created.Name) && !created.Existed {
		fmt.Fprintf(std.Err, "its name ends with %s, so it orders each key and drops repeated ids\n",
			queueing.FifoSuffix)
	}
	if ttl := c.TTL.Duration(); ttl > 0 && !created.Existed {
		fmt.Fprintf(std.Err, "a message waits for %s at most\n", human.Words(ttl))
	}
}
