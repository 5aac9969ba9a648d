package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/protocol"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
	"balsa/protocol/rules/owned"
	"balsa/protocol/rules/routing"
	"balsa/protocol/tagged"
)

// Owned returns the things that a query chooses. The error is queue.ErrNoOwners if the broker does not
// tell them.
func (c *Cluster) Owned(ctx context.Context, q owned.Query) (owned.Things, error) {
	return c.askOwned(ctx, kmsg.NewPtrDescribeClusterRequest(), q)
}

func (c *Cluster) askOwned(
	ctx context.Context, req *kmsg.DescribeClusterRequest, q owned.Query,
) (things owned.Things, _ error) {
	req.UnknownTags.Set(tagged.Owned, wire.Append(nil, &q))
	resp, err := req.RequestWith(ctx, c.Client)
	if err == nil {
		err = kafkaerr.FromCode(resp.ErrorCode, resp.ErrorMessage)
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("ask for the owners: %w", err)
	case !protocol.HasTag(&resp.UnknownTags, tagged.Owned):
		return nil, queue.ErrNoOwners
	}
	err = wire.Decode(protocol.BytesTag(&resp.UnknownTags, tagged.Owned), &things)
	return things, err
}

// MayAdopt returns an error that names the first thing that the client may not adopt.
func MayAdopt(things ...owned.Thing) error {
	for _, t := range things {
		if t.Refusal != "" {
			text := fmt.Sprintf("nothing adopted, because you may not adopt %s: %s", t, t.Refusal)
			return &kafkaerr.Error{Err: kerr.TopicAuthorizationFailed, Text: text}
		}
	}
	return nil
}

// Adopt makes the client's user the owner of a thing that Owned has returned.
func (c *Cluster) Adopt(ctx context.Context, queues *queue.Queues, t owned.Thing) error {
	if err := MayAdopt(t); err != nil {
		return err
	}
	switch t.Kind {
	case owned.Hold:
		return queues.AdoptHold(ctx, t.Group, t.Topic)
	case owned.DeadLetters:
		route := map[string]string{queue.ConfigDeadLetters: t.Topic}
		return queues.Configure(ctx, t.Group, queue.Settings{Group: route})
	case owned.Schedule:
		s, err := queues.Schedule(ctx, t.Topic, t.Name)
		if err != nil {
			return err
		}
		return queues.SetSchedule(ctx, s)
	case owned.Link:
		return c.alterEntry(ctx, routing.Adopt, t.Entry)
	case owned.Policy:
		topology, err := routing.Describe(ctx, c.Client.Request)
		if p := topology.Policy(routing.Name{VHost: t.Group, Name: t.Name}, false); p != nil {
			return c.alterEntry(ctx, routing.Declare, p)
		}
		return cmp.Or(err, fmt.Errorf("%s was deleted", t))
	}
	return errors.New("this needs a later release of balsa")
}

func (c *Cluster) alterEntry(ctx context.Context, verb routing.Verb, entry routing.Entry) error {
	results, err := c.AlterTopology(ctx, routing.Operation{Verb: verb, Entry: entry})
	if err == nil && results[0] != nil {
		return results[0]
	}
	return err
}

// dormantBindings returns why bindings route nothing, by their encoded form. It asks for those to a
// topic, or for all if topic is empty.
func (c *Cluster) dormantBindings(ctx context.Context, topic string) (map[string]string, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	if topic != "" {
		req.UnknownTags.Set(tagged.OnlyBindings, nil)
	}
	things, err := c.askOwned(ctx, req, owned.Query{Topic: topic, Dormant: true})
	if errors.Is(err, queue.ErrNoOwners) {
		err = nil
	}
	reasons := map[string]string{}
	for _, t := range things {
		if b, ok := t.Entry.(*routing.Binding); ok {
			reasons[string(wire.Append(nil, b))] = t.Dormant
		}
	}
	return reasons, err
}
