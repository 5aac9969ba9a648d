package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// topic is a selected topic as one refresh has seen it. It does not change after that refresh.
type topic struct {
	name           string
	source, target *described // nil: it is not there
	cluster        string     // the id of the source
	first          time.Time  // when this Mirror first saw the target's topic

	problem     *problem  // keeps all partitions from being copied
	configsRead time.Time // when they were last copied, or only read while observing; zero: never
	rules       rules     // of the source at that time
	// configsProblem means that the configs in the target may be outdated.
	configsProblem *problem
	note           note        // as the target had it when this Mirror first saw the topic
	progress       []*progress // by partition of the target; kept by later refreshes
}

// isMirror says whether the target has the topic as a mirror that is not promoted.
func (t *topic) isMirror() bool { return t.target.isMirror() }

func (t *topic) isPromoted() bool { return t.target != nil && t.target.mirror != nil && !t.isMirror() }

// flows says whether lanes may copy the topic.
func (t *topic) flows() bool { return t.isMirror() && t.source != nil && t.problem == nil }

// refresh reads both clusters, brings the target's topics up to date, and tells the lanes what to copy.
// If only the source fails, it goes on with the source's last view, so that it notices a promotion.
func (m *Mirror) refresh(ctx context.Context) error {
	began := time.Now()
	target, err := readView(ctx, m.Target, m.Topics)
	if err != nil {
		return atTarget(err)
	}
	sourceErr := m.readSource(ctx, target)
	if sourceErr != nil && m.source == nil {
		return unreadSource{sourceErr}
	}
	topics, problems := m.join(target)
	finished := m.allPromoted(topics)
	if m.source != nil && sourceErr == nil && !finished {
		if m.extend(ctx, topics, problems) {
			if target, err = readView(ctx, m.Target, m.Topics); err != nil {
				return atTarget(err)
			}
			for _, t := range topics {
				if again := target.topics[t.name]; t.target == nil || again.is(t.target) {
					t.target = again
				}
			}
		}
		m.copyConfigs(ctx, topics, problems)
		m.copyACLs(ctx, topics)
	}
	if err := m.loadNotes(ctx, topics); err != nil {
		return err
	}
	for _, t := range topics {
		m.judge(t, problems[t.name])
	}
	m.mu.Lock()
	m.topics, m.finished = topics, finished
	if sourceErr == nil {
		m.refreshed = began
	}
	m.mu.Unlock()
	m.assign(ctx, topics)
	return sourceErr
}

// unreadSource is the error of a refresh while the source has never answered.
type unreadSource struct{ error }

func (e unreadSource) Unwrap() error { return e.error }

// readSource updates m.source.
func (m *Mirror) readSource(ctx context.Context, target *view) error {
	if m.Source == nil {
		return nil
	}
	v, err := readView(ctx, m.Source, m.Topics)
	switch {
	case err != nil:
		return atSource(err)
	case v.sameAs(target):
		return stopf("the source and the target are the same cluster")
	case m.source != nil && v.cluster != m.source.cluster:
		return stopf("the source's address now belongs to another cluster: its id is %s, not %s; "+
			"restart the command if it should follow that one", v.cluster, m.source.cluster)
	}
	m.source = v
	return nil
}

// join returns the topics that the source has, and the mirrors that were made from it. problems has the
// reasons why some of them cannot be copied.
func (m *Mirror) join(target *view) (topics []*topic, problems map[string]error) {
	source := m.source
	if source == nil {
		source = &view{}
	}
	names := slices.Collect(maps.Keys(source.topics))
	for name, d := range target.topics {
		if d.mirror != nil && (m.source == nil || d.mirror.Cluster == source.cluster || d.mirror.Address == m.Address) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	earlier, _ := m.current()
	problems = map[string]error{}
	var queues []string
	for _, name := range slices.Compact(names) {
		t := &topic{name: name, source: source.topics[name], target: target.topics[name]}
		t.cluster, t.first = source.cluster, time.Now()
		if t.source != nil && t.source.queue && !t.isMirror() {
			queues = append(queues, name)
			continue
		}
		if m.wasPromoted[name] && !t.isPromoted() && !t.isMirror() { // its new owner has deleted it
			continue
		}
		if i, ok := slices.BinarySearchFunc(earlier, name, (*topic).compare); ok {
			t.inherit(earlier[i])
		}
		if m.source != nil {
			problems[name] = t.mismatch(m.Address)
		}
		topics = append(topics, t)
	}
	if len(queues) > 0 {
		m.tell("queues are not copied, because no client can read their state: %s", Some(queues))
	}
	return topics, problems
}

func (t *topic) compare(name string) int { return strings.Compare(t.name, name) }

// inherit keeps what an earlier refresh knew of the topic, as far as it is still the same one.
func (t *topic) inherit(earlier *topic) {
	t.problem = earlier.problem
	if t.target.is(earlier.target) {
		t.configsRead, t.rules, t.configsProblem = earlier.configsRead, earlier.rules, earlier.configsProblem
		t.first, t.note, t.progress = earlier.first, earlier.note, earlier.progress
	}
}

// mismatch returns the reason why the target's topic is no copy of the source's, or nil. address is
// that of the source.
func (t *topic) mismatch(address string) error {
	switch {
	case t.isPromoted():
		return nil
	case t.runsBackwards() && t.source.isMirror():
		return stopf("the source's topic is a mirror of the target's: are --from and --brokers swapped?")
	case t.target != nil && t.target.mirror == nil:
		return stopf("the target has a topic of this name that is no mirror: leave it out, " +
			"or delete it there if nobody needs its records")
	case t.target != nil && t.target.mirror.Cluster != t.cluster:
		return stopf("it is a mirror of the cluster %s, but the source is the cluster %s",
			t.target.mirror.Cluster, t.cluster)
	case t.source == nil:
		return t.doubt(address, errVanished)
	case t.source.err != nil:
		return atSource(t.source.err)
	case t.target == nil:
		return nil
	case t.target.mirror.TopicID != "" && t.target.mirror.TopicID != textID(t.source.id):
		return t.doubt(address, errMadeAnew)
	case t.source.queue:
		return stopf("the topic has become a queue at the source")
	case len(t.target.leaders) > len(t.source.leaders):
		return stopf("the source has %d partitions, but the copy has %d: %s",
			len(t.source.leaders), len(t.target.leaders), keepOrStartAgain)
	}
	return nil
}

// runsBackwards says whether the source's topic was created as a mirror of the target's.
func (t *topic) runsBackwards() bool {
	return t.source != nil && t.target != nil && t.source.mirror != nil &&
		t.source.mirror.Cluster == t.target.cluster && t.source.mirror.TopicID == textID(t.target.id)
}

// doubt qualifies an error that takes the source for the mirror's own. Container images come with a fixed
// cluster id, so another address may be another cluster.
func (t *topic) doubt(address string, err error) error {
	if made := t.target.mirror.Address; made != address {
		return fmt.Errorf("the mirror was made from %s; if that is the same cluster, %w", made, err)
	}
	return err
}

var (
	errVanished       = stopf("the source no longer has this topic, or its user may not see it; the copy stays")
	errMadeAnew       = stopf("the topic was deleted and made anew at the source: %s", keepOrStartAgain)
	errNotMirrored    = errors.New("the target has no mirror of it; if that is intended, give --topics or --exclude")
	errMorePartitions = errors.New("the source has more partitions than the copy")
	errNoSource       = errors.New("the source is not reachable")
)

// judge sets a topic's problem, and gives each partition of a mirror its progress.
func (m *Mirror) judge(t *topic, err error) {
	switch {
	case err != nil || t.isPromoted():
	case m.source == nil:
		err = errNoSource
	case t.target == nil:
		err = errNotMirrored
	case t.target.err != nil:
		err = atTarget(t.target.err)
	default:
		err = t.mismatch(m.Address) // extend may have met a topic that somebody else has just created
		if err == nil && t.configsRead.IsZero() {
			err = errNoSource // its rules are unknown
		}
	}
	if err == nil {
		t.problem = nil
	} else {
		t.problem = t.problem.followedBy(err)
	}
	if t.isMirror() || t.isPromoted() {
		m.wasPromoted[t.name] = t.isPromoted()
	}
	if !t.isMirror() {
		t.progress = nil
		return
	}
	m.hadMirrors = true
	// A node with older metadata may name fewer partitions than the last one did.
	t.progress = slices.Clip(t.progress[:min(len(t.progress), len(t.target.leaders))])
	for len(t.progress) < len(t.target.leaders) {
		t.progress = append(t.progress, newProgress(t))
	}
}

// allPromoted says whether the work is done. Then nothing more is copied, not even a new topic. But a
// Mirror that begins beside promoted topics may have been started for the others.
func (m *Mirror) allPromoted(topics []*topic) bool {
	if !slices.ContainsFunc(topics, (*topic).isPromoted) || slices.ContainsFunc(topics, (*topic).isMirror) {
		return false
	}
	return !slices.ContainsFunc(topics, func(t *topic) bool {
		_, wasMirror := m.wasPromoted[t.name] // it is deleted, so that it is copied again
		return !t.isPromoted() && (wasMirror || !m.hadMirrors)
	})
}

// assign gives each lane the partitions that its broker leads, and starts and ends lanes.
func (m *Mirror) assign(ctx context.Context, topics []*topic) {
	led := map[int32][]partition{}
	for _, t := range topics {
		if !t.flows() {
			continue
		}
		for i, progress := range t.progress {
			if node := t.source.leaders[i].node; node >= 0 {
				led[node] = append(led[node], partition{t, int32(i)})
			} else {
				progress.fail(atSource(errNoLeader))
				m.refreshSoon()
			}
		}
	}
	for node, l := range m.lanes {
		if led[node] == nil {
			l.end()
			delete(m.lanes, node)
		}
	}
	for node, partitions := range led {
		work := &assignment{partitions: partitions, fetchBytes: m.fetchBytes(len(led))}
		if l := m.lanes[node]; l != nil {
			l.assigned.Store(work)
		} else {
			m.lanes[node] = m.startLane(ctx, node, work)
		}
	}
}

// Some lists the first names, and counts the others.
func Some(names []string) string {
	const shown = 5
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
}
