package queuecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/signal"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
)

const (
	maxParallel = 1000

	// How long one fetch waits for messages, while commands run and while none runs. The first is
	// short, because acknowledgements wait for the fetch on the same connection.
	workingWait = 250 * time.Millisecond
	idleWait    = 5 * time.Second

	// leastRenewalTime is the least time that a leader gets to answer a renewal.
	leastRenewalTime = 2 * time.Second

	// The delay of a message after its command has failed for the first time, and the longest
	// delay. Each delay is four times the one before.
	firstRetry = time.Second
	maxRetry   = 15 * time.Minute

	// maxNotRun is the number of new messages in a row that may end with 126 or 127. Then the command
	// itself is probably broken, and would turn the whole queue into dead letters.
	maxNotRun = 10
)

// worker runs a command for each message.
type worker struct {
	*receiveCmd
	std    *cli.Streams
	member *queue.Member
	ended  chan outcome
	guards guards
	free   int // of --parallel
	left   int // messages to start; negative: no limit

	commands context.Context // its end terminates the running commands
	// latest has the latest record of each receipt in work. After a reset of the group's
	// offsets, a receipt can come again while its first command still runs.
	latest  sync.Map
	running atomic.Int32 // number of running commands

	idleSince    time.Time // when a command last ended
	done, failed int
	notRun       int   // first deliveries that ended with 126 or 127, since a command ended otherwise
	unrunnable   error // why the command cannot be run at all
}

// outcome is the result of the work on one message.
type outcome struct {
	message    queue.Message
	command    error // of the command
	ack        error // of the acknowledgement
	unrunnable bool  // the command would fail for every message
	released   bool  // the command has released the message itself
}

// work runs the command for each message. It ends when it is interrupted, after --max messages, or
// when no message has come for --wait. After the first interrupt it waits for running commands.
func (c *receiveCmd) work(ctx context.Context, std *cli.Streams, member *queue.Member) error {
	w := &worker{
		receiveCmd: c, std: std, member: member, ended: make(chan outcome, c.Parallel), free: c.Parallel, left: -1,
	}
	if c.Max != nil {
		w.left = *c.Max
	}
	w.guards = make(guards, c.Parallel)
	defer w.guards.stop()
	commands, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	w.commands = commands
	context.AfterFunc(ctx, func() { w.interrupted(end) })
	err := w.run(ctx)
	w.drain(0)
	member.Close(0)
	if !c.Quiet {
		fmt.Fprintf(std.Err, "handled %s, %d failed\n", human.Plural(int64(w.done+w.failed), "message"), w.failed)
	}
	switch {
	case w.unrunnable != nil:
		return cli.Failf("see the message of the shell above",
			"the command cannot be found or run (%w), so its messages were released", w.unrunnable)
	case w.notRun >= maxNotRun:
		return cli.Failf("see the messages of the shell above",
			"the command ended with 126 or 127 for %d messages in a row, so it probably cannot be found or run",
			w.notRun)
	case err != nil && !errors.Is(err, context.Canceled):
		return err
	case w.failed > 0:
		return cli.ErrPrinted
	case w.done+w.failed == 0 && err == nil:
		return &cli.Error{
			Err: fmt.Errorf("no message came within %s", human.Roughly(c.Wait.Duration())), Code: cli.ExitNothing,
		}
	}
	return nil
}

// interrupted waits for the second interrupt and then calls end, which terminates the running
// commands, so that their messages are released. Without it the second interrupt would end this
// process at once. Then the messages would stay hidden until their visibility timeout ends, and the
// commands would be killed without a chance to clean up.
func (w *worker) interrupted(end context.CancelFunc) {
	again, stop := signal.NotifyContext(w.commands, cli.Interrupts()...)
	defer stop()
	if n := w.running.Load(); n > 0 {
		w.say("waiting for %s; another interrupt ends what runs", human.Plural(int64(n), "command"))
	}
	<-again.Done()
	end()
}

func (w *worker) run(ctx context.Context) error {
	w.idleSince = time.Now()
	for w.left != 0 {
		w.drain(w.Parallel - 1)
		for w.notRun >= maxNotRun && w.free < w.Parallel { // a slower command may still succeed
			w.finish(<-w.ended)
		}
		if w.unrunnable != nil || w.notRun >= maxNotRun {
			return nil
		}
		messages, err := w.next(ctx)
		if err != nil {
			return err
		}
		for _, message := range messages {
			w.start(ctx, message)
		}
		if w.free == w.Parallel && w.Wait != nil && time.Since(w.idleSince) >= w.Wait.Duration() {
			return nil
		}
	}
	return nil
}

// next receives a message for each command that can be started now.
func (w *worker) next(ctx context.Context) ([]queue.Message, error) {
	limit, wait := w.free, idleWait
	if w.left > 0 {
		limit = min(limit, w.left)
	}
	if w.Wait != nil {
		wait = min(wait, max(0, w.Wait.Duration()-time.Since(w.idleSince)))
	}
	if w.free < w.Parallel {
		wait = workingWait
	}
	for {
		messages, err := w.member.Receive(ctx, limit, wait)
		if err == nil || ctx.Err() != nil || !queue.Temporary(err) {
			return messages, err
		}
		w.say("%s; trying again", cli.OneLine(err)) // a worker outlives an outage of its brokers
	}
}

// drain handles the outcomes of ended commands. It waits until no more than limit commands run.
func (w *worker) drain(limit int) {
	for w.free < w.Parallel {
		if w.Parallel-w.free <= limit && len(w.ended) == 0 {
			return
		}
		w.finish(<-w.ended)
	}
}

// start handles a message in a goroutine, which sends the outcome to w.ended.
func (w *worker) start(ctx context.Context, message queue.Message) {
	w.free--
	if w.left > 0 {
		w.left--
	}
	w.latest.Store(message.Receipt, message.Record)
	go func() {
		o := w.handle(context.WithoutCancel(ctx), message)
		w.latest.CompareAndDelete(message.Receipt, message.Record)
		w.ended <- o
	}()
}

// finish counts an outcome and prints its error.
func (w *worker) finish(o outcome) {
	w.free, w.idleSince = w.free+1, time.Now()
	if o.unrunnable {
		w.unrunnable = o.command
	}
	if !endedNotRun(o.command) {
		w.notRun = 0
	} else if o.message.Deliveries == 1 {
		w.notRun++
	}
	what := fmt.Sprintf("message %s/%d@%d, delivery %d", o.message.Topic, o.message.Partition, o.message.Offset, o.message.Deliveries)
	switch {
	case o.ack != nil:
		w.say("%s: %v", what, o.ack)
	case o.command != nil:
		w.say("%s: %v", what, o.command)
	case o.released:
		w.say("%s: released by the command, so it comes again", what)
	}
	if o.ack != nil || o.command != nil {
		w.failed++
	} else {
		w.done++
	}
}

func (w *worker) say(format string, args ...any) {
	if !w.Quiet {
		fmt.Fprintf(w.std.Err, format+"\n", args...)
	}
}

// handle runs the command for a message, and acknowledges or releases the message.
func (w *worker) handle(ctx context.Context, message queue.Message) outcome {
	working, stop := context.WithCancel(ctx)
	extended := make(chan error, 1)
	go func() { extended <- w.extend(working, message) }()
	lastLine, err := w.runCommand(message)
	stop()
	lost := <-extended
	o, a := outcome{message: message, command: err}, acknowledgement{kind: queue.Accept}
	switch o.unrunnable = cannotRun(ctx, w.Exec, o.command); {
	case o.unrunnable:
		a.kind = queue.Return
	case o.command != nil:
		reason := strings.TrimSuffix(o.command.Error()+": "+lastLine, ": ")
		a.failure = &queue.Failure{Reason: reason, Delay: w.retryDelay(message.Deliveries)}
	}
	switch err := w.acknowledgeOne(ctx, message, a); {
	case errors.Is(err, kafkaerr.ReceiptSpent) || errors.Is(lost, kafkaerr.ReceiptSpent):
		o.released = true
	case err != nil:
		o.ack = cmp.Or(lost, err)
	}
	return o
}

// retryDelay returns the delay of a message whose command failed at this delivery.
func (w *worker) retryDelay(deliveries int) time.Duration {
	if w.NackDelay != nil {
		return w.NackDelay.Duration()
	}
	delay := firstRetry
	for ; deliveries > 1 && delay < maxRetry; deliveries-- {
		delay *= 4
	}
	return min(delay, maxRetry)
}

// extend renews the lock of a message until the context ends.
func (w *worker) extend(ctx context.Context, message queue.Message) (lost error) {
	lock := w.Visibility.Duration()
	if lock == 0 {
		lock = time.Until(message.LockedUntil)
	}
	interval := max(lock/3, 100*time.Millisecond)
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return lost
		case <-ticker.C:
		}
		// A failure is reported only when the command has ended, because a later renewal may
		// succeed.
		// The time limit leaves room to ask the successor of a leader that hangs.
		attempt, cancel := context.WithTimeout(context.WithoutCancel(ctx), max(lock/6, leastRenewalTime))
		err := w.acknowledgeOne(attempt, message, acknowledgement{kind: queue.Renew, span: w.Visibility.Duration()})
		cancel()
		if errors.Is(err, context.DeadlineExceeded) {
			ticker.Reset(workingWait)
		} else {
			ticker.Reset(interval)
		}
		if err != nil {
			lost = err
		}
		if errors.Is(err, kafkaerr.ReceiptSpent) {
			return err
		}
	}
}

func (w *worker) acknowledgeOne(ctx context.Context, message queue.Message, a acknowledgement) error {
	if latest, _ := w.latest.Load(message.Receipt); latest != message.Record {
		return queue.ErrNotHeld
	}
	err := a.send(ctx, w.member, message.Receipt)[message.Receipt]
	if errors.Is(err, kerr.InvalidRecordState) && !errors.Is(err, kafkaerr.ReceiptSpent) {
		return queue.ErrNotHeld
	}
	return err
}
