// Package queuecmd has the commands `balsa queue` and `balsa schedule`. They parse flags and print
// results; the rules are in package queue.
package queuecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/internal/safetext"
	"balsa/protocol/client/operator"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
)

// Cmd is `balsa queue`.
type Cmd struct {
	VHostFlag

	Create      CreateCmd      `cmd:"" help:"Create a queue, with its groups and dead letters."`
	Alter       alterCmd       `cmd:"" help:"Change settings of a queue."`
	List        listCmd        `cmd:"" help:"List queues."`
	Describe    describeCmd    `cmd:"" help:"Show the settings, workers and rates of a queue."`
	Send        sendCmd        `cmd:"" help:"Send messages, now or to be delivered later."`
	Receive     receiveCmd     `cmd:"" help:"Receive messages with their receipts, or run a command for each."`
	Ack         ackCmd         `cmd:"" help:"Acknowledge messages: they are done."`
	Nack        nackCmd        `cmd:"" help:"Release messages to be delivered again, or reject them."`
	Extend      extendCmd      `cmd:"" help:"Keep messages hidden from others for longer."`
	Cancel      cancelCmd      `cmd:"" help:"Take back messages that nobody has received yet."`
	Promote     promoteCmd     `cmd:"" help:"Make delayed messages due now."`
	Peek        peekCmd        `cmd:"" help:"Show and find messages, without receiving them."`
	Purge       purgeCmd       `cmd:"" help:"Delete all messages; shows how many unless --execute."`
	Stats       statsCmd       `cmd:"" help:"Show how many messages wait, are in flight, delayed or dead."`
	Limit       limitCmd       `cmd:"" help:"Show or change how many messages of one key are delivered."`
	Pause       pauseCmd       `cmd:"" help:"Deliver no messages until resume."`
	Resume      resumeCmd      `cmd:"" help:"End a pause."`
	DeadLetters deadLettersCmd `cmd:"" help:"List the dead letters of a queue."`
	Redrive     redriveCmd     `cmd:"" help:"Move dead letters back to their queue."`
	Subscribe   subscribeCmd   `cmd:"" help:"Give a queue messages of another topic."`
	Unsubscribe unsubscribeCmd `cmd:"" help:"End a subscription of a queue."`
	Adopt       adoptCmd       `cmd:"" help:"Become the user with whose rights a queue serves a group."`
	Delete      deleteCmd      `cmd:"" help:"Delete a queue with its groups."`
}

// queueClient is a client of a cluster that serves share groups.
type queueClient struct {
	*queue.Queues
	kafka   *kgo.Client
	timeout time.Duration
	typed   typedNames
}

func dialQueues(ctx context.Context, c *connect.Connection, opts ...kgo.Opt) (*queueClient, error) {
	kafka, err := c.Dial(ctx, opts...)
	if err != nil {
		return nil, err
	}
	q := &queueClient{Queues: queue.New(kafka), kafka: kafka, timeout: c.Timeout, typed: typedIn(ctx)}
	q.Patience = min(c.Timeout, human.Day)
	if err := q.Supported(ctx); err != nil {
		kafka.Close()
		return nil, err
	}
	return q, nil
}

func (q *queueClient) close() { q.kafka.Close() }

// limitedQueues returns a client, and a context that ends with the timeout. The caller calls done
// when finished.
func limitedQueues(ctx context.Context, c *connect.Connection) (q *queueClient, limited context.Context, done func(), err error) {
	if q, err = dialQueues(ctx, c); err != nil {
		return nil, nil, nil, err
	}
	limited, cancel := q.limited(ctx)
	return q, limited, func() { cancel(); q.close() }, nil
}

// limited returns a context for requests that take no longer than --timeout together.
func (q *queueClient) limited(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, q.timeout+time.Second)
}

// explain adds the remedy to an error of package queue. The command's own flags are in the words of
// the command.
func (q *queueClient) explain(ctx context.Context, err error) error {
	if missing, ok := errors.AsType[*queue.NotFoundError](err); ok {
		hint := q.vhostHint(ctx, q.typed.names.Of(missing.Queue).Name)
		if typed, ok := q.typed.names[missing.Queue]; ok && typed.Name != missing.Queue {
			return cli.Failf(cmp.Or(hint, "`balsa queue list` shows the queues of all virtual hosts"),
				"%s does not exist", typed.AsQueue())
		} else if hint != "" {
			return cli.Failf(hint, "%w", err)
		}
		names, _ := q.Names(ctx)
		return cli.NotFound("queue", missing.Queue, names)
	}
	if other, ok := errors.AsType[*queue.NotQueueError](err); ok {
		topology, _ := routing.Describe(ctx, q.kafka.Request)
		if declared := topology.Queue(other.Topic); declared.IsStream() {
			return cli.Failf("use `balsa topic describe "+other.Topic+"` and `balsa consume`",
				"%s is a stream", declared.Name.AsQueue())
		}
	}
	if none, ok := errors.AsType[*queue.NoDeadLettersError](err); ok {
		if exchange := q.deadLetterExchange(ctx, none.Queue); exchange != "" {
			return cli.Failf("`balsa exchange describe` shows its queues, and "+markDeadLetterQueue,
				"the dead letters of queue %s go to %s", q.label(none.Queue), exchange)
		}
	}
	if hint := queueHint(err); hint != "" {
		return cli.Failf(hint, "%w", err)
	}
	return err
}

// vhostHint names a virtual host that has a queue of this name, or returns "".
func (q *queueClient) vhostHint(ctx context.Context, name string) string {
	topology, _ := routing.Describe(ctx, q.kafka.Request)
	for declared := range topology.Queues() {
		if n := declared.Name; n.Name == name {
			return fmt.Sprintf("there is a %s: use %s", n.AsQueue(), safetext.Flag("--vhost", n.VHost))
		}
	}
	return ""
}

// deadLetterExchange names the dead-letter exchange of a queue for people; empty if none is known.
func (q *queueClient) deadLetterExchange(ctx context.Context, name string) string {
	if r, _ := (&operator.Cluster{Client: q.kafka}).QueueRouting(ctx, name); r != nil {
		return r.DeadLetters
	}
	return ""
}

const notHeldHint = "it is delivered again, or done; `balsa queue receive --visibility` and `balsa queue extend` give more time"

// queueHint returns the remedy of an error of package queue, or "" if there is none.
func queueHint(err error) string {
	if other, ok := errors.AsType[*queue.NotQueueError](err); ok {
		return "`balsa topic alter " + other.Topic + " --config cleanup.policy=ack` makes it one"
	}
	if group, ok := errors.AsType[*queue.GroupError](err); ok {
		hint := fmt.Sprintf("`balsa queue create %s --if-not-exists %s` makes it keep them from now on", group.Queue, safetext.Flag("--group", group.Group))
		if len(group.Groups) > 0 {
			hint = fmt.Sprintf("its groups are %s; %s", strings.Join(group.Groups, ", "), hint)
		}
		return hint
	}
	if none, ok := errors.AsType[*queue.NoDeadLettersError](err); ok {
		return "`balsa queue create " + none.Queue + " --if-not-exists --dead-letters` makes it keep them from now on"
	}
	if paused, ok := errors.AsType[*queue.PausedError](err); ok {
		return "`balsa queue resume " + paused.Queue + "` ends the pause"
	}
	if _, ok := errors.AsType[*queue.LeaderError](err); ok {
		return "see `balsa cluster status`"
	}
	if _, ok := errors.AsType[*queue.SharedLettersError](err); ok {
		return "without --dead-letters only the queue is deleted"
	}
	if foreign, ok := errors.AsType[*queue.ForeignLettersError](err); ok {
		return "if it is the right topic, name it: `balsa queue create NAME --if-not-exists --dead-letters=" + foreign.Topic + "`"
	}
	if _, ok := errors.AsType[*queue.BeyondError](err); ok {
		return "receive and acknowledge dead letters to delete them"
	}
	if errors.Is(err, kafkaerr.QueueFull) {
		return operator.FullRemedy
	}
	if errors.Is(err, queue.ErrNotHeld) {
		return notHeldHint
	}
	return ""
}
