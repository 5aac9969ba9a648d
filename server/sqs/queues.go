package sqs

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/queue"
	"balsa/protocol/rules/keylimit"
	"balsa/protocol/rules/queueing"
	"balsa/server/sqs/wire"
)

// createQueue creates a queue. If it exists already, the request must not ask for other attributes.
func (c *call) createQueue(ctx context.Context, r *wire.CreateQueueRequest) (any, error) {
	if refused := checkNewName(r.QueueName, r.Attributes[attrFifo]); refused != nil {
		return nil, refused
	}
	wanted, refused := c.changeOf(r.QueueName, r.Attributes)
	if refused != nil {
		return nil, refused
	}
	// The client's disconnect must not leave half a queue behind.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), createTime)
	defer cancel()
	result := &wire.CreateQueueResult{QueueUrl: queueURL(c.http, r.QueueName)}
	current, outline, err := c.settingsOrOutline(ctx, r.QueueName)
	if _, missing := errors.AsType[*queue.NotFoundError](err); missing {
		if err := c.create(ctx, r, wanted, false); !errors.Is(err, kerr.TopicAlreadyExists) {
			return result, err
		}
		current, outline, err = c.settingsOrOutline(ctx, r.QueueName) // another client was faster
	}
	if err != nil {
		return nil, err
	}
	agrees := agreesInOutline(outline, r.Attributes)
	if outline == nil {
		if agrees, err = c.finish(ctx, r, wanted, current); err != nil {
			return nil, err
		}
	}
	if !agrees {
		return nil, wire.QueueNameExists.With("A queue already exists with the same name and a different value for an attribute: %s", r.QueueName)
	}
	return result, nil
}

// finish sets up the group of an existing queue, if its creator has failed before that or is still at
// it. It returns false if the queue has other attributes than the request.
func (c *call) finish(ctx context.Context, r *wire.CreateQueueRequest, wanted change, s queue.Settings) (bool, error) {
	name, x := r.QueueName, ParseExtras(s.Topic[ConfigExtras])
	groups, err := c.queues.Describe(ctx, name)
	ofTopic := change{Settings: queue.Settings{Topic: wanted.Topic}, attributes: wanted.attributes}
	if err == nil && len(groups[name][name]) == 0 && ofTopic.agrees(s, x) {
		if err = c.create(ctx, r, wanted, true); err == nil {
			s, err = c.queues.Settings(ctx, name)
		}
	}
	return wanted.agrees(s, x), err
}

// checkNewName checks the name of a new queue. fifo is the attribute FifoQueue.
func checkNewName(name, fifo string) *wire.Error {
	wantsFifo, _ := strconv.ParseBool(fifo) // changeOf checks the value
	switch {
	case len(name) > maxQueueName || !newQueueName.MatchString(strings.TrimSuffix(name, fifoSuffix)):
		return wire.InvalidParameterValue.With("The name of a new queue can only include alphanumeric characters, hyphens, or underscores. 1 to %d in length.", maxQueueName)
	case wantsFifo && !IsFifo(name):
		return wire.InvalidParameterValue.With("The name of a FIFO queue must end with %s.", fifoSuffix)
	case IsFifo(name) && !wantsFifo:
		return wire.InvalidParameterValue.With("The name of a queue can end with %s only if its attribute FifoQueue is true.", fifoSuffix)
	}
	return nil
}

// create creates a queue. With exists, it only finishes the creation.
func (c *call) create(ctx context.Context, r *wire.CreateQueueRequest, wanted change, exists bool) error {
	if err := c.checkRedrive(ctx, r.QueueName, wanted); err != nil {
		return err
	}
	var x Extras
	x.set(wanted.attributes, c.now())
	if refused := x.checkThroughput(wanted); refused != nil {
		return refused
	}
	if refused := x.tag(r.Tags); refused != nil {
		return refused
	}
	config, refused := x.config()
	if refused != nil {
		return refused
	}
	all := wanted.withDefaults()
	all.Topic[ConfigExtras] = config
	spec := queue.Spec{
		Name: r.QueueName, NoDeadLetters: true, Configs: all.Topic, GroupConfigs: all.Group,
		IfNotExists: exists, OnlyFinish: exists,
	}
	_, chosen := all.Group[keylimit.ConfigFair]
	spec.Fair = !chosen && !all.fifo // as in SQS, a standard queue is fair
	_, err := c.queues.Create(ctx, spec)
	return err
}

// checkRedrive refuses a dead-letter queue that does not exist, or does not take the dead letters of
// this queue.
func (c *call) checkRedrive(ctx context.Context, name string, wanted change) error {
	target := wanted.Group[queue.ConfigDeadLetters]
	if target == "" {
		return nil
	}
	if target == name {
		return wire.InvalidParameterValue.With("The queue %s cannot be its own dead-letter queue.", name)
	}
	if IsFifo(target) != wanted.fifo {
		return wire.InvalidParameterValue.With("Value for parameter RedrivePolicy is invalid. Reason: Dead-letter queue must be same type of queue as the source.")
	}
	found, ok := c.topic(ctx, target)
	if !ok {
		return wire.InvalidParameterValue.With("Value for parameter RedrivePolicy is invalid. Reason: Dead letter target does not exist: %s.", target)
	}
	if policy, _ := queueing.ParseAllowPolicy(found.extras.Attributes[attrRedriveAllow]); !policy.Allows(name) {
		return wire.InvalidParameterValue.With("Value for parameter RedrivePolicy is invalid. Reason: the RedriveAllowPolicy of %s does not allow it.", target)
	}
	return nil
}

func (c *call) getQueueURL(ctx context.Context, r *wire.GetQueueUrlRequest) (any, error) {
	name := queueName(r.QueueName)
	if _, ok := c.topic(ctx, name); !ok {
		return nil, noQueue(name)
	}
	return &wire.GetQueueUrlResult{QueueUrl: queueURL(c.http, name)}, nil
}

func (c *call) deleteQueue(ctx context.Context, r *wire.DeleteQueueRequest) (any, error) {
	return nil, c.queues.Drop(ctx, queueName(r.QueueUrl))
}

func (c *call) purgeQueue(ctx context.Context, r *wire.PurgeQueueRequest) (any, error) {
	_, err := c.queues.Purge(ctx, queueName(r.QueueUrl))
	return nil, err
}

func (c *call) setQueueAttributes(ctx context.Context, r *wire.SetQueueAttributesRequest) (any, error) {
	name := queueName(r.QueueUrl)
	wanted, refused := c.changeOf(name, r.Attributes)
	if refused != nil {
		return nil, refused
	}
	if err := c.checkRedrive(ctx, name, wanted); err != nil {
		return nil, err
	}
	return nil, c.changeExtras(ctx, name, wanted.Settings, func(x *Extras) *wire.Error {
		x.set(wanted.attributes, c.now())
		return x.checkThroughput(wanted)
	})
}

// changeExtras changes the extras of a queue, and with them other configs. It calls f again if another
// node has changed the extras meanwhile.
func (c *call) changeExtras(ctx context.Context, name string, more queue.Settings, f func(*Extras) *wire.Error) error {
	select {
	case c.changes <- struct{}{}:
		defer func() { <-c.changes }()
	case <-ctx.Done():
		return ctx.Err()
	}
	for range maxConflicts {
		if err := c.changeOnce(ctx, name, more, f); !errors.Is(err, queue.ErrConflict) {
			return err
		}
	}
	return wire.RequestThrottled.With("Too many clients change the queue %s at once.", name)
}

// maxConflicts bounds the attempts of changeExtras. SDKs repeat the call after them.
const maxConflicts = 100

func (c *call) changeOnce(ctx context.Context, name string, more queue.Settings, f func(*Extras) *wire.Error) error {
	current, err := c.queues.Settings(ctx, name)
	if err != nil {
		return err
	}
	x := ParseExtras(current.Topic[ConfigExtras])
	if refused := f(&x); refused != nil {
		return refused
	}
	s, refused := x.saved()
	if refused != nil {
		return refused
	}
	maps.Copy(s.Topic, more.Topic)
	s.Group, s.IfTopic = more.Group, map[string]string{ConfigExtras: current.Topic[ConfigExtras]}
	return c.queues.Configure(ctx, name, s)
}

func (c *call) getQueueAttributes(ctx context.Context, r *wire.GetQueueAttributesRequest) (any, error) {
	name := queueName(r.QueueUrl)
	current, attributes, err := c.settingsOrOutline(ctx, name)
	if err != nil {
		return nil, err
	}
	if attributes == nil {
		attributes = configured(name, current, ParseExtras(current.Topic[ConfigExtras]))
	}
	if !c.config.DiskEncrypted {
		attributes[attrSSE] = "false" // even if the disk was encrypted when the attribute was set
	}
	all := slices.Contains(r.AttributeNames, attrAll)
	if all || slices.ContainsFunc(r.AttributeNames, func(name string) bool { return strings.HasPrefix(name, "Approximate") }) {
		if err := c.count(ctx, name, attributes); err != nil {
			return nil, err
		}
	}
	for _, name := range r.AttributeNames {
		if !knownAttribute(name) {
			return nil, wire.InvalidAttributeName.With("Unknown Attribute %s.", name)
		}
	}
	if !all {
		maps.DeleteFunc(attributes, func(name, _ string) bool { return !slices.Contains(r.AttributeNames, name) })
	}
	addOwn(attributes, current, r.AttributeNames)
	return &wire.GetQueueAttributesResult{Attributes: attributes}, nil
}

// count adds the numbers of messages to the attributes, with those of subscriptions.
func (c *call) count(ctx context.Context, name string, attributes map[string]string) error {
	ready, inFlight, delayed, err := c.config.Length(ctx, c.caller, name)
	if err != nil {
		return err
	}
	for name, n := range map[string]int64{attrVisible: ready, attrNotVisible: inFlight, attrDelayed: delayed} {
		attributes[name] = strconv.FormatInt(n, 10)
	}
	return nil
}
