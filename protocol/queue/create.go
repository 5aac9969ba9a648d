package queue

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/keylimit"
	"balsa/protocol/rules/queueing"
)

// Created is a queue that Create made, or found.
type Created struct {
	Name        string   `json:"name"`
	Partitions  int32    `json:"partitions"`
	Replicas    int16    `json:"replicas"`
	Existed     bool     `json:"existed,omitzero"`
	Groups      []string `json:"groups"`
	DeadLetters string   `json:"dead_letters,omitempty"`
}

// PartialError means that Create, Change or Delete failed half-way, and may have done a part of its
// work. With Spec.IfNotExists, Create goes on where it stopped.
type PartialError struct{ Err error }

func (e *PartialError) Error() string { return e.Err.Error() }

// Unwrap returns the error that ended the call.
func (e *PartialError) Unwrap() error { return e.Err }

// Create creates a queue with its groups and its dead-letter topic. If a step fails, Create deletes
// the parts that it has created, except with Spec.IfNotExists. Parts can be left only after a
// *PartialError. Errors: TOPIC_ALREADY_EXISTS, *NotQueueError, *ConfigError.
func (q *Queues) Create(ctx context.Context, spec Spec) (Created, error) {
	c, err := q.prepare(ctx, spec)
	if err != nil {
		return Created{}, err
	}
	created, err := c.create(ctx)
	if err != nil {
		return created, c.undo(ctx, err)
	}
	return created, nil
}

// Validate returns the error with which Create would refuse a queue, and creates nothing.
func (q *Queues) Validate(ctx context.Context, spec Spec) error {
	_, err := q.prepare(ctx, spec)
	return err
}

// prepare lets the brokers check a spec.
func (q *Queues) prepare(ctx context.Context, spec Spec) (*creation, error) {
	if spec.DeadLetters == spec.Name {
		return nil, fmt.Errorf("queue %s cannot hold its own dead letters", spec.Name)
	}
	c, err := q.newCreation(ctx, spec)
	if err != nil {
		return nil, err
	}
	return c, c.validate(ctx)
}

// newCreation sets the missing fields of a spec. The defaults are for new groups: those of an existing
// queue get only what the spec names.
func (q *Queues) newCreation(ctx context.Context, spec Spec) (*creation, error) {
	c := &creation{Queues: q, spec: spec, setUp: map[string]bool{}, named: spec.DeadLetters != ""}
	if len(spec.Groups) == 0 {
		c.spec.Groups = []string{spec.Name}
	}
	if !spec.IfNotExists || q.Exists(ctx, spec.Name) != nil {
		return c, c.chooseDeadLetters(ctx)
	}
	if err := c.findSetUp(ctx); err != nil {
		return nil, err
	}
	if len(spec.Groups) == 0 && !c.setUp[spec.Name] && !spec.OnlyFinish { // it may be a fan-out queue
		all, err := q.shareGroups(ctx, spec.Name)
		if unlessDenied(err) != nil {
			return nil, err
		}
		if groups := all.of(spec.Name); len(groups) > 0 && !slices.Contains(groups, spec.Name) {
			c.spec.Groups = groups
			for _, group := range groups { // also one that a Kafka client has begun, with no configs
				c.setUp[group] = true
			}
		}
	}
	return c, c.chooseDeadLetters(ctx)
}

func (c *creation) findSetUp(ctx context.Context) error {
	for _, group := range c.spec.Groups {
		have, err := c.groupValues(ctx, group)
		if unlessDenied(err) != nil {
			return err
		}
		c.setUp[group] = have.isSetUp()
	}
	return nil
}

// takesDeadLetters says whether a group gets the dead-letter topic of the spec.
func (c *creation) takesDeadLetters(group string) bool {
	return c.routed[group] == "" && (c.named || !c.setUp[group])
}

// chooseDeadLetters sets the dead-letter topic of a queue; it stays empty if the queue has none.
func (c *creation) chooseDeadLetters(ctx context.Context) error {
	spec := &c.spec
	switch {
	case spec.NoDeadLetters:
		spec.DeadLetters = ""
		return nil
	case spec.DeadLetters != "":
		return nil
	case strings.HasSuffix(spec.Name, DeadLetterSuffix): // holds dead letters itself
		return nil
	}
	topics, err := c.deadLetterTopics(ctx, spec.Groups...)
	if err != nil {
		return err
	}
	switch found := distinct(topics, spec.Groups); {
	case len(found) == 1:
		spec.DeadLetters, c.routed = found[0], topics
		return c.inherit(ctx)
	case !slices.ContainsFunc(spec.Groups, c.takesDeadLetters):
	case len(found) == 0:
		spec.DeadLetters = spec.Name + DeadLetterSuffix
	default:
		return &AmbiguousError{found}
	}
	return nil
}

// inherit checks a dead-letter topic that Create has found in the groups' configs. If it may belong to
// somebody else, no further group gets it, and Create leaves it alone.
func (c *creation) inherit(ctx context.Context) error {
	foreign, err := c.foreignDeadLetters(ctx, c.spec.Groups)
	if c.foreign = len(foreign) > 0; c.foreign && slices.ContainsFunc(c.spec.Groups, c.takesDeadLetters) {
		return &ForeignLettersError{c.spec.DeadLetters}
	}
	return err
}

// AmbiguousError means that the groups of a queue have different dead-letter topics, so that Create
// needs Spec.DeadLetters.
type AmbiguousError struct{ Topics []string }

func (e *AmbiguousError) Error() string {
	return "the dead letters of these groups are in " + strings.Join(e.Topics, " and ")
}

// creation is one call of Create.
type creation struct {
	*Queues

	spec  Spec
	made  []string        // topics that did not exist before
	setUp map[string]bool // the groups of an existing queue that have their configs
	// routed has the groups that name the dead-letter topic already, if the caller has named none.
	// Another user may have chosen it, and must stay its owner.
	routed  map[string]string
	named   bool // the caller has named the dead-letter topic
	foreign bool // that topic may belong to somebody else
}

// policy returns the cleanup policy of the queue.
func (c *creation) policy() string {
	if c.spec.TTL > 0 {
		return AckPolicy + ",delete"
	}
	return AckPolicy
}

// groupConfigs returns the configs to set for a group. The brokers' defaults apply to others.
func (c *creation) groupConfigs(group string) map[string]string {
	configs := map[string]string{
		ConfigVisibility: strconv.FormatInt(c.spec.Visibility.Milliseconds(), 10), ConfigMaxDeliveries: strconv.Itoa(c.spec.MaxDeliveries),
		ConfigMaxInFlight: strconv.Itoa(c.spec.MaxInFlight),
	}
	maps.DeleteFunc(configs, func(_, value string) bool { return value == "0" })
	if _, implied := queueing.ImpliedConfigs(group); group == c.spec.Name && !c.setUp[group] {
		maps.Copy(configs, implied)
	}
	if c.spec.Ordered {
		configs[ConfigOrdering] = "key"
	}
	if c.spec.Fair {
		configs[keylimit.ConfigFair] = "true"
	}
	if c.spec.PerKey != "" {
		configs[keylimit.ConfigInFlight] = c.spec.PerKey
	}
	if c.spec.Rate != "" {
		configs[keylimit.ConfigRate] = c.spec.Rate
	}
	if c.spec.DeadLetters != "" && c.takesDeadLetters(group) {
		configs[ConfigDeadLetters] = c.spec.DeadLetters
	}
	if c.spec.Filter != "" {
		configs[ConfigFilter+c.spec.Name] = c.spec.Filter
	}
	maps.Copy(configs, c.spec.GroupConfigs)
	return configs
}

// validate lets the brokers check all requests of create without carrying them out, so that a
// mistake leaves no half of a queue behind.
func (c *creation) validate(ctx context.Context) error {
	created, err := c.createTopic(ctx, c.spec.Name, c.policy(), c.spec.IfNotExists, true)
	if err != nil {
		return err
	}
	if created.Existed {
		if _, err := c.queue(ctx, c.spec.Name); err != nil {
			return err
		}
	}
	if c.spec.DeadLetters != "" && !c.foreign {
		if err := c.ensureDeadLetters(ctx, c.spec.DeadLetters, true); err != nil {
			return err
		}
	}
	if err := c.setUpGroups(ctx, true); err != nil {
		return err
	}
	for _, group := range c.spec.Groups {
		copies := !created.Existed && group == c.spec.Name && c.groupConfigs(group)[ConfigDeadLetters] != ""
		if err := c.maySubscribe(ctx, group, c.spec.Name, copies); err != nil {
			return err
		}
	}
	return nil
}

// ensureDeadLetters creates a dead-letter topic and its group, unless they exist. The client needs no
// rights on the group of an existing topic, which may be another team's queue.
func (c *creation) ensureDeadLetters(ctx context.Context, topic string, validateOnly bool) error {
	created, err := c.createTopic(ctx, topic, AckPolicy, true, validateOnly)
	if err != nil {
		return err
	}
	if validateOnly || created.Existed {
		err = c.maySubscribe(ctx, topic, topic, false)
	}
	if err == nil {
		err = c.subscribeDeadLetters(ctx, topic, validateOnly)
	}
	if created.Existed {
		return unlessDenied(err)
	}
	return err
}

// setUpGroups sets the configs of all groups in one request.
func (c *creation) setUpGroups(ctx context.Context, validateOnly bool) error {
	var all []alteration
	for _, group := range slices.Compact(slices.Sorted(slices.Values(c.spec.Groups))) {
		a := ofGroup(group, c.groupConfigs(group))
		if !c.setUp[group] {
			a.configs[ConfigOffsetReset] = fromStart
		}
		if c.spec.OnlyFinish {
			a.expected = map[string]string{ConfigOffsetReset: ""}
		}
		if len(a.configs) > 0 && (!c.spec.OnlyFinish || !c.setUp[group]) {
			all = append(all, a)
		}
	}
	if err := c.alter(ctx, validateOnly, all...); !errors.Is(err, ErrConflict) {
		return err
	}
	return nil
}

// create creates the dead-letter topic first, so that it is there for the first message that is
// given up.
func (c *creation) create(ctx context.Context) (created Created, err error) {
	created = Created{Name: c.spec.Name, Groups: c.spec.Groups, DeadLetters: c.spec.DeadLetters}
	if c.spec.DeadLetters != "" && !c.foreign {
		if err := c.ensureDeadLetters(ctx, c.spec.DeadLetters, false); err != nil {
			return created, err
		}
	}
	topic, err := c.createTopic(ctx, c.spec.Name, c.policy(), c.spec.IfNotExists, false)
	if err != nil {
		return created, err
	}
	created.Existed, created.Partitions, created.Replicas = topic.Existed, topic.Partitions, topic.Replicas
	if topic.Existed {
		t, err := c.queue(ctx, c.spec.Name)
		if err != nil {
			return created, err
		}
		created.Partitions, created.Replicas = int32(len(t.partitions)), int16(t.replicas())
	}
	if err := c.setUpGroups(ctx, false); err != nil {
		return created, err
	}
	for _, group := range c.spec.Groups {
		if err := c.Subscribe(ctx, group, c.spec.Name); err != nil {
			return created, err
		}
	}
	return created, nil
}

// createTopic creates a topic. If it exists already and mayExist is true, createTopic changes
// nothing.
func (c *creation) createTopic(ctx context.Context, name, policy string, mayExist, validateOnly bool) (created Created, err error) {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.ValidateOnly, req.TimeoutMillis = validateOnly, int32(c.timeout().Milliseconds())
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = name, -1, -1
	if c.spec.Partitions > 0 {
		t.NumPartitions = c.spec.Partitions
	} else if queueing.IsFifo(name) {
		t.NumPartitions = 1
	}
	if c.spec.Replicas > 0 {
		t.ReplicationFactor = c.spec.Replicas
	}
	configs, _ := queueing.ImpliedConfigs(name)
	configs[ConfigCleanupPolicy] = policy
	if expires(policy) {
		configs[ConfigRetention] = strconv.FormatInt(c.spec.TTL.Milliseconds(), 10)
	}
	if name == c.spec.Name {
		maps.Copy(configs, c.spec.deduplication())
		maps.Copy(configs, c.spec.Configs)
	}
	for _, config := range slices.Sorted(maps.Keys(configs)) {
		value := configs[config]
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: config, Value: &value})
	}
	req.Topics = append(req.Topics, t)
	resp, err := request[*kmsg.CreateTopicsResponse](ctx, c.client, req)
	if err != nil {
		return created, fmt.Errorf("create queue %s: %w", name, err)
	}
	for _, answer := range resp.Topics {
		created.Partitions, created.Replicas = answer.NumPartitions, answer.ReplicationFactor
		err = kafkaerr.FromCode(answer.ErrorCode, answer.ErrorMessage)
	}
	switch {
	case mayExist && errors.Is(err, kerr.TopicAlreadyExists):
		created.Existed = true
	case err != nil:
		return created, fmt.Errorf("create queue %s: %w", name, err)
	case !validateOnly:
		c.made = append(c.made, name)
	}
	return created, nil
}

// undo deletes the topics that create made before it failed with err, and their groups. It returns
// the error to report. With Spec.IfNotExists it deletes nothing: another call may have found the
// queue meanwhile, and there may be messages in it.
func (c *creation) undo(ctx context.Context, err error) error {
	// The end of the caller's context ends create, not this.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), c.timeout())
	defer cancel()
	if len(c.made) == 0 || c.spec.IfNotExists {
		return &PartialError{err}
	}
	groups, failed := c.shareGroups(ctx)
	if failed != nil {
		return &PartialError{err}
	}
	for _, group := range c.spec.Groups {
		if len(groups[group]) == 0 { // it may have its configs, although it reads nothing yet
			groups[group] = States{c.spec.Name: {0: {}}}
		}
	}
	if c.deleteQueues(ctx, groups, c.made...) != nil {
		return &PartialError{err}
	}
	return fmt.Errorf("nothing is created: %w", err)
}
