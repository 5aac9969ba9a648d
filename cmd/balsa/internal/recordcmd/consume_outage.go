package recordcmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/protocol/client/operator"
)

// outageTimeouts is how many times --timeout a reader with an end waits for a partition that does not
// answer. That outlasts an election or a restart.
const outageTimeouts = 3

// outage tells a quiet topic from a cluster that does not answer. The client repeats a failed fetch
// for ever, and reports nothing.
type outage struct {
	client   *kgo.Client
	topics   []string
	progress *readProgress
	timeout  time.Duration // of a request, and between two checks
	warn     func(error)   // called when an outage begins; may be nil

	answered time.Time // the last record or successful check
	checked  time.Time
	cause    error // of the last check
}

func (c *ConsumeCmd) newOutage(client *kgo.Client, progress *readProgress) *outage {
	o := &outage{client: client, topics: c.Topics, progress: progress, timeout: c.Timeout, warn: c.Stalled}
	o.noteAnswer()
	return o
}

func (o *outage) noteAnswer() {
	o.answered, o.checked, o.cause = time.Now(), time.Now(), nil
}

// check is called after a poll without records. It returns an error if the outage has lasted too long
// for a reader with an end.
func (o *outage) check(ctx context.Context) error {
	if time.Since(o.checked) < o.timeout {
		return nil
	}
	o.checked = time.Now()
	err := o.ask(ctx)
	if err == nil || ctx.Err() != nil {
		o.noteAnswer()
		return nil
	}
	if o.cause == nil && o.warn != nil {
		o.warn(err)
	}
	if o.cause = err; time.Since(o.answered) < outageTimeouts*o.timeout {
		return nil
	}
	_, code := cli.Explain(err)
	return &cli.Error{
		Err:  fmt.Errorf("no record came for %s%s: %w", human.Roughly(time.Since(o.answered)), o.unread(), err),
		Hint: "see `balsa cluster status`", Code: code,
	}
}

// ask returns an error if the leader of a partition that is being read does not answer.
func (o *outage) ask(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	ends, err := kadm.NewClient(o.client).ListEndOffsets(ctx, o.topics...)
	reading := o.progress.positions()
	if len(reading) == 0 { // a member without partitions
		return err
	}
	for p := range reading {
		if end, ok := ends.Lookup(p.Topic, p.Number); !ok || end.Err != nil {
			cause := cmp.Or[error](err, end.Err, kerr.LeaderNotAvailable)
			return fmt.Errorf("partition %s does not answer: %w", p, cause)
		}
	}
	return nil
}

// unread returns a part of a message that tells where to resume.
func (o *outage) unread() string {
	const most = 10
	next := o.progress.positions()
	maps.DeleteFunc(next, func(p operator.Partition, at int64) bool {
		return at < 0 || at >= o.progress.ends[p.Topic][p.Number]
	})
	var places []string
	for p, at := range next {
		places = append(places, fmt.Sprintf("%s from offset %d", p, at))
	}
	if slices.Sort(places); len(places) > most {
		places = append(places[:most], human.Plural(int64(len(places)-most), "other partition"))
	}
	if len(places) == 0 {
		return ""
	}
	return " (not read: " + strings.Join(places, ", ") + ")"
}
