package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/internal/safetext"
	"balsa/protocol/client/operator"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
	"balsa/protocol/rules/mirroring"
	"balsa/protocol/rules/queueing"
	"balsa/server/archive/backup"
	"balsa/server/metadata"
)

// topicRestore is one call of `balsa restore --running`.
type topicRestore struct {
	*RestoreCmd
	std      *cli.Streams
	request  *backup.Request
	operated *operator.Cluster
	queues   *queue.Queues
	brokers  []int32 // that are alive

	reader *backup.Reader
	latest *metadata.Image // the newest metadata in the backup
	topics []*wanted       // in the order of their creation
}

// wanted is a topic to bring back.
type wanted struct {
	name  string // of the new topic
	point int64
	// confirmed is the last confirmed time before point, if that is in a gap.
	confirmed int64
	// ending says that point is just before the topic's deletion.
	ending  bool
	image   *metadata.Image // at the point
	old     *metadata.Topic
	configs map[string]string // of the new topic

	// Set by checkAll.
	resumed   bool              // an interrupted command has created the topic
	effective map[string]string // configs with the brokers' defaults
	contents  *topicContents
	groups    []*restoredGroup
	schedules map[string]string // by name
	warnings  []string

	ordered time.Time
}

func (w *wanted) warnf(format string, args ...any) {
	w.warnings = append(w.warnings, fmt.Sprintf(format, args...))
}

// restoreTopics checks all topics, has the cluster restore them, and waits for that.
func (c *RestoreCmd) restoreTopics(ctx context.Context, std *cli.Streams, q *backup.Request) error {
	client, limited, done, err := c.Kafka(ctx)
	if err != nil {
		return err
	}
	defer done()
	running, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(limited, client)
	if err != nil {
		return err
	}
	r := &topicRestore{RestoreCmd: c, std: std, request: q, operated: c.Operator(client), queues: queue.New(client)}
	for _, b := range running.Brokers {
		r.brokers = append(r.brokers, b.NodeID)
	}
	if err := r.find(ctx, running.ClusterID); err != nil {
		return err
	}
	if err := r.checkAll(ctx); err != nil {
		return err
	}
	return r.carryOut(ctx)
}

// find chooses the topics and their points.
func (r *topicRestore) find(ctx context.Context, clusterID *string) (err error) {
	if r.reader, err = backup.Open(ctx, r.request.Source, r.request.At); err != nil {
		return err
	}
	from, to, err := r.reader.Span(ctx)
	if err != nil {
		return err
	}
	if r.latest, err = r.latestImage(ctx); err != nil {
		return err
	}
	if clusterID == nil || *clusterID != r.latest.ClusterID {
		return cli.Failf(
			"restore a new cluster from it without --running. Copy a stream from there with `balsa topic export` "+
				"and `import`, and let a queue's workers finish its messages there",
			"this is the backup of cluster %s, not of the cluster that answers", r.latest.ClusterID)
	}
	found, err := r.reader.Candidates(ctx, r.request.Topics, min(from, r.request.At), to, r.request.At)
	if err != nil {
		return err
	}
	if caveat := found.Caveat(); caveat != "" {
		cli.Warnf(r.std, "%s", caveat)
	}
	for _, name := range r.request.Topics {
		if r.restores(name) != nil {
			continue
		}
		c, err := r.choose(ctx, name, found.Named(name))
		if err != nil {
			return err
		}
		// The point is not rounded down to an object: that would hide the loss of the last rounds.
		w := &wanted{name: cmp.Or(r.topicOf(r.Rename), name), point: min(r.request.At, c.Last)}
		w.ending = !c.exists && r.request.At >= c.Last
		if err := r.keepTransactionsWhole(ctx, w, c.ID); err != nil {
			return err
		}
		if w.image, err = r.reader.ImageWith(ctx, &c.Candidate, w.point); err != nil {
			return err
		}
		w.old = w.image.TopicByID(c.ID)
		if w.configs, err = r.withTopicConfigs(w.old.OwnConfigs()); err != nil {
			return err
		}
		if w.name != w.old.Name { // a mirror has the name of its source, so this becomes an ordinary topic
			maps.DeleteFunc(w.configs, func(name, _ string) bool { return mirroring.IsConfig(name) })
		}
		if err := r.checkTime(ctx, w); err != nil {
			return err
		}
		r.topics = append(r.topics, w)
	}
	return nil
}

// keepTransactionsWhole moves a topic's point back if a transaction may be partial there.
func (r *topicRestore) keepTransactionsWhole(ctx context.Context, w *wanted, id metadata.TopicID) error {
	if r.Partial {
		return nil
	}
	point, err := r.reader.WholeTransactions(ctx, w.point, func(t *metadata.Topic) bool { return t.ID == id })
	if errors.Is(err, backup.ErrIncomplete) {
		return cli.Failf(partialHint, "nothing was restored: %w", err)
	}
	if err == nil && point < w.point {
		w.warnf("%s: %s", w.name, wholeWarning(point, w.point))
		w.point, w.ending = point, false
	}
	return err
}

// checkTime warns if the backup may end before a topic's point.
func (r *topicRestore) checkTime(ctx context.Context, w *wanted) error {
	gap, unconfirmed, err := r.reader.GapAt(ctx, w.point)
	if w.warnings = append(w.warnings, futureWarning(r.request.At)...); unconfirmed {
		w.warnf("%s: %s", w.name, gapWarning(gap))
		w.confirmed = gap.From
	}
	return err
}

// latestImage returns the newest metadata in the backup, also if --at is in an abandoned timeline.
func (r *topicRestore) latestImage(ctx context.Context) (*metadata.Image, error) {
	if r.request.At != backup.Latest {
		if present, err := backup.Open(ctx, r.request.Source, backup.Latest); err == nil {
			if v, err := present.Version(ctx, backup.Latest); err == nil {
				return v.Image, nil
			}
		}
	}
	v, err := r.reader.Version(ctx, backup.Latest)
	return v.Image, err
}

// restores returns the wanted topic that had a name, or nil.
func (r *topicRestore) restores(name string) *wanted {
	if i := slices.IndexFunc(r.topics, func(w *wanted) bool { return w.old.Name == name }); i >= 0 {
		return r.topics[i]
	}
	return nil
}

// topicID returns the id of a topic of the running cluster; zero if there is none.
func (r *topicRestore) topicID(ctx context.Context, name string) (metadata.TopicID, error) {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	topic, err := r.operated.Topic(ctx, name)
	if errors.Is(err, kerr.UnknownTopicOrPartition) || kafkaerr.IsDenied(err) { // the creation reports a missing right
		return metadata.TopicID{}, nil
	}
	return topic.ID, err
}

// checkAll makes sure that the nodes will succeed, before anything is created. It adds the
// dead-letter queues that were deleted with the queues.
func (r *topicRestore) checkAll(ctx context.Context) error {
	for _, w := range r.topics { // the quick checks come first
		err := r.create(ctx, w, true)
		if w.resumed = errors.Is(err, kerr.TopicAlreadyExists) && r.isUnfinished(ctx, w); err != nil && !w.resumed {
			return err
		}
	}
	if err := r.checkNodes(ctx); err != nil {
		return err
	}
	for _, w := range slices.Clone(r.topics) {
		if err := r.check(ctx, w); err != nil {
			return err
		}
		if err := r.addDeadLetters(ctx, w); err != nil {
			return err
		}
	}
	if err := r.checkExpired(); err != nil {
		return err
	}
	for _, w := range r.topics {
		if err := r.planGroups(ctx, w); err != nil {
			return err
		}
	}
	return nil
}

// checkExpired fails if retention would delete restored records at once.
func (r *topicRestore) checkExpired() error {
	for _, name := range r.request.KeepExpired {
		if r.restores(name) == nil {
			return fmt.Errorf("--keep-expired: %w of a topic %q in this restore", backup.ErrNoBackup, name)
		}
	}
	var expired backup.ExpiredError
	for _, w := range r.topics {
		expired = append(expired, w.contents.expired...)
	}
	if len(expired) > 0 {
		return expired
	}
	return nil
}

// addDeadLetters adds the queue's own dead-letter queue if that is gone, and warns of other
// dead-letter topics that are gone.
func (r *topicRestore) addDeadLetters(ctx context.Context, w *wanted) error {
	seen := map[string]bool{"": true}
	for _, group := range w.groupNames() {
		name := w.image.GroupConfigs(group)[metadata.ConfigDeadLetterTopic]
		if seen[name] || r.restores(name) != nil {
			continue
		}
		seen[name] = true
		present, err := r.topicID(ctx, name)
		if err != nil {
			return err
		}
		if present != (metadata.TopicID{}) {
			continue
		}
		if old := w.image.Topic(name); old != nil && name == w.old.Name+queueing.DeadLetterSuffix {
			letters := &wanted{name: name, point: w.point, image: w.image, old: old, configs: map[string]string{}}
			maps.Copy(letters.configs, old.OwnConfigs())
			if err := r.create(ctx, letters, true); err == nil {
				r.topics = slices.Insert(r.topics, 0, letters)
				if err := r.check(ctx, letters); err != nil {
					return err
				}
				continue
			}
		}
		w.warnf("the dead-letter queue %s of %s is missing, and does not come back: restore it too, or create it",
			name, w.name)
	}
	return nil
}

// carryOut creates the topics, and waits for them. After a failure it still completes the topics
// that it has created.
func (r *topicRestore) carryOut(ctx context.Context) (failed error) {
	for i, w := range r.topics {
		if failed = r.order(ctx, w); failed != nil {
			r.topics = r.topics[:i]
			break
		}
	}
	streams := false
	for _, w := range r.topics {
		err := r.await(ctx, w)
		if err == nil {
			streams = streams || !isQueue(w.old)
			fmt.Fprintf(r.std.Out, "restored topic %s: %s, as of %s\n", w.name,
				human.Plural(int64(len(w.old.Partitions)), "partition"), backup.FormatTime(cmp.Or(w.confirmed, w.point)))
			err = cmp.Or(r.subscribeGroups(ctx, w), r.restoreRouting(ctx, w))
		} else {
			w.warnOfRouting()
			w.warnOfUnsubscribed(w.groups, "the command has ended early")
		}
		r.printWarnings(w)
		if failed == nil {
			failed = err
		} else if err != nil && ctx.Err() == nil {
			cli.Warnf(r.std, "%v", err)
		}
	}
	if streams {
		fmt.Fprintln(r.std.Err, "the offsets of consumer groups do not come back: "+
			"set them with `balsa group reset-offsets`")
	}
	return failed
}

func (r *topicRestore) printWarnings(w *wanted) {
	for _, warning := range w.warnings {
		cli.Warnf(r.std, "%s", warning)
	}
	w.warnings = nil
}

// order sets the rules of the groups, so that they hold for the first delivery. Then it creates the
// topic, and the schedules.
func (r *topicRestore) order(ctx context.Context, w *wanted) error {
	if r.printWarnings(w); w.resumed {
		fmt.Fprintf(r.std.Err, "an earlier restore has created %s, so its records stay as they are\n", w.name)
		w.ordered = time.Now()
		r.createSchedules(ctx, w)
		return nil
	}
	err := r.configureGroups(ctx, w)
	if w.ordered = time.Now(); err == nil {
		err = r.create(ctx, w, false)
	}
	if err == nil {
		r.declareEarly(ctx, w)
		r.createSchedules(ctx, w)
	} else if _, refused := errors.AsType[*kerr.Error](err); refused { // otherwise the topic may exist
		r.resetGroups(ctx, w)
	}
	return err
}

func (r *topicRestore) restoreOrder(w *wanted) metadata.RestoreOrder {
	return metadata.RestoreOrder{
		Topic: w.old.ID, Point: w.point, Partitions: int32(len(w.old.Partitions)), Partial: r.Partial,
	}
}

// create creates the topic with its configs, and with the order to fill it.
func (r *topicRestore) create(ctx context.Context, w *wanted, onlyCheck bool) error {
	order := r.restoreOrder(w)
	spec := operator.TopicSpec{
		Partitions: order.Partitions, Replicas: int16(min(len(w.old.Partitions[0].Target()), len(r.brokers))),
		Configs: map[string]*string{metadata.ConfigRestore: new(order.String())}, OnlyCheck: onlyCheck,
	}
	for name, value := range w.configs {
		spec.Configs[name] = &value
	}
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	created, err := r.operated.CreateTopic(ctx, spec, w.name)
	switch w.effective = created.Configs; {
	case errors.Is(err, kerr.TopicAlreadyExists):
		err = cli.Failf("a restore overwrites nothing: restore beside it with --rename NAME, or delete it with "+
			w.deleteCommand(), "%w", existsError(w.name))
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		err = cli.Failf("a restore needs the rights Create on the topic and Alter on the cluster",
			"restore topic %s: %w", w.name, err)
	}
	return err
}

// deleteCommand returns the command that deletes the new topic. A queue's groups must go with it.
func (w *wanted) deleteCommand() string {
	if isQueue(w.old) {
		return "`balsa queue delete " + safetext.Arguments(w.name) + "`"
	}
	return "`balsa topic delete " + safetext.Arguments(w.name) + "`"
}

// existsError is the name of a topic that exists already.
type existsError string

func (e existsError) Error() string { return "topic " + string(e) + " exists" }

func (existsError) Unwrap() error { return kerr.TopicAlreadyExists }
