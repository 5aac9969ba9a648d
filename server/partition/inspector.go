package partition

import (
	"cmp"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log/batch"
	"balsa/protocol/rules/keylimit"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/rules/schedule"
)

// inspector looks at the keys and headers of a client's batch while it is validated. It finds delays
// and priorities that the topic cannot follow, and records in the wrong partition.
type inspector struct {
	*placement

	topic *Partition
	now   int64 // in ms since 1970
	ttls  bool  // the topic follows queueing.TTLHeader

	// These are about the present record.
	headers queueing.HeaderChecker
	wrong   error
	hasID   bool // it has a DeduplicationHeader; only the first counts
	idHome  int32
	isRun   bool // of a schedule, whose partition it takes

	invalid   RecordErrors
	misspelt  error // of the first such header
	asks      bool  // some record asks for a delay or a priority
	hasTTL    bool  // some record has a time to live
	misplaced keylimit.Misplaced
}

// newInspector returns nil if no share group reads the topic and it is no queue.
func (p *Partition) newInspector() *inspector {
	now := p.now()
	rules := p.placementAt(now)
	if !rules.shared && !p.IsQueue() {
		return nil
	}
	queue := p.queueRules(p.image())
	return &inspector{
		placement: rules, topic: p, now: now.UnixMilli(), ttls: queue.Enabled,
		headers: queueing.HeaderChecker{Now: now.UnixMilli(), Ranks: queue.MaxPriority > 0},
	}
}

// inspection returns the parts of the records that in needs. in may be nil.
func (in *inspector) inspection() batch.Inspection {
	if in == nil {
		return batch.Inspection{}
	}
	return batch.Inspection{Prefix: queueing.HeaderPrefix, AllKeys: in.matters(), Inspector: in}
}

// Header implements batch.Inspector.
func (in *inspector) Header(key, value []byte) {
	switch {
	case queueing.IsJobHeader(key):
		if in.asks = true; in.wrong == nil {
			in.wrong = in.headers.Add(key, value)
		}
	case in.ttls && string(key) == queueing.TTLHeader:
		if in.hasTTL = true; in.wrong == nil {
			in.wrong = in.headers.Add(key, value)
		}
	case string(key) == DeduplicationHeader:
		if !in.hasID && in.matters() {
			in.hasID, in.idHome = true, in.homeOfID(value)
		}
	case string(key) == queueing.RecipientHeader:
		in.wrong = cmp.Or(in.wrong, in.checkRecipient(value))
	case string(key) == schedule.NameHeader:
		in.isRun = true
	case in.misspelt == nil:
		in.misspelt = queueing.MisspeltHeader(key)
	}
}

// checkRecipient refuses a record that no group would get.
func (in *inspector) checkRecipient(value []byte) error {
	p := in.topic
	if group := queueing.RecipientIn(p.Topic, value); group != "" && p.IsQueue() && !p.delivery.HasGroup(group) {
		return fmt.Errorf("header %s names the group %.60q, which does not read this queue",
			queueing.RecipientHeader, group)
	}
	return nil
}

// Record implements batch.Inspector.
func (in *inspector) Record(index int32, key []byte) {
	if in.wrong != nil {
		if in.invalid.total++; in.invalid.total <= maxRecordErrors {
			in.invalid.Records = append(in.invalid.Records, RecordError{index, in.wrong.Error()})
		}
	}
	switch {
	case !in.matters(), in.isRun:
	case key != nil:
		if in.homeOf(key) != in.partition {
			in.misplaced.Keys++
		}
	case in.partition == 0 && (in.keyless || in.content): // an id may be that of the content
	case in.ids && in.hasID && in.idHome != in.partition, in.content && !in.hasID:
		in.misplaced.IDs++
	case in.keyless:
		in.misplaced.Keyless++
	}
	in.headers = queueing.HeaderChecker{Now: in.now, Ranks: in.headers.Ranks}
	in.wrong, in.hasID, in.isRun = nil, false, false
}

// warningInterval is the least time between two lines about one problem of a topic.
const warningInterval = 10 * time.Minute

// warning is a problem of a topic.
type warning struct{ topic, problem string }

// maxClientID bounds a client id in the log and in reports, in bytes.
const maxClientID = 100

// warn logs a problem of the topic, but seldom.
func (p *Partition) warn(message string, args ...any) {
	if _, due := p.warnings.Due(warning{p.Topic, message}, p.now(), warningInterval); due {
		p.logger.Warn(message, append([]any{"topic", p.Topic, "partition", p.ID.Partition}, args...)...)
	}
}

// reportFindings logs the problems that an inspector has found in a valid batch. It returns a
// *RecordErrors if the batch is refused. It logs that too, because many clients hide the broker's
// message.
func (p *Partition) reportFindings(in *inspector, h *batch.Header, client string) error {
	client = client[:min(len(client), maxClientID)]
	if in.misspelt != nil {
		p.warn("a producer has misspelt a header", "client", client, "problem", in.misspelt)
	}
	if queueing.IsFifo(p.Topic) && p.IsQueue() && (!in.ids || in.shared && !in.ordered) {
		p.warn("a queue's name ends with .fifo, but it is not ordered, or does not deduplicate",
			"remedy", "balsa queue alter --ordered --deduplicate id "+p.Topic)
	}
	switch c := p.config.Load(); {
	case in.asks && !c.CleanupAck:
		p.warn("share groups ignore balsa.delay.ms, balsa.deliver.at and balsa.priority in a topic that is no queue",
			"client", client)
	case in.invalid.total == 0:
	case c.IgnoreInvalidHeaders:
		p.warn("storing messages whose delay or priority is invalid", "client", client,
			"problem", in.invalid.Records[0].Message)
	default:
		p.warn("refusing messages whose delay or priority is invalid", "client", client,
			"problem", in.invalid.Records[0].Message,
			"remedy", "mend the producer; for copies of old messages set the topic config queue.invalid.headers=ignore")
		in.invalid.Cause, in.invalid.count = kerr.InvalidRecord, h.Count
		return &in.invalid
	}
	if in.misplaced.Total() > 0 {
		in.misplaced.Last, in.misplaced.Client = time.UnixMilli(in.now), client
		p.noteMisplaced(in.misplaced)
	}
	return nil
}
