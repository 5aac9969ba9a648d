package console

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/human"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
)

func (v *visit) createQueue() error {
	d := &dialog{Section: "queues", Title: "New queue", Button: "Create the queue", Back: "/queues"}
	d.Fields = slices.Concat([]field{{Name: "name", Label: "Name", Required: true}}, sizeFields(), []field{
		{Name: "visibility", Label: "Hide a received message for", Example: "default, or 5m", Half: true},
		{Name: "deliveries", Label: "Deliveries before it is given up", Kind: "number", Example: "default", Half: true},
		{Name: "ttl", Label: "A message waits at most", Example: "no limit, or 7d", Half: true},
		{Name: "letters", Label: "Keep messages that are given up as dead letters", Kind: "checkbox", Value: "on"},
		{Name: "ordered", Label: "Deliver messages with the same key in order, one at a time", Kind: "checkbox"},
		{Name: "unique", Label: "Store no message while one with the same deduplication id is not done", Kind: "checkbox"},
		{
			Name: "fair", Label: "Serve keys round-robin, so that a busy key does not hold up the others",
			Kind: "checkbox",
		},
	}, limitFields(queue.Limit{}))
	return v.ask(d, func(form url.Values) (string, error) {
		spec, err := readQueue(form)
		if err == nil {
			_, err = v.cluster.Queues.Create(v.r.Context(), spec)
		}
		if errors.Is(err, kerr.TopicAlreadyExists) && v.lacksGroups(spec.Name) { // an earlier attempt was interrupted
			spec.IfNotExists = true
			_, err = v.cluster.Queues.Create(v.r.Context(), spec)
		}
		return queueURL(spec.Name, "", "", nil), err
	})
}

func (v *visit) lacksGroups(name string) bool {
	unread, ok := errors.AsType[*queue.GroupError](v.cluster.Queues.Reads(v.r.Context(), name, name))
	return ok && len(unread.Groups) == 0
}

func readQueue(form url.Values) (queue.Spec, error) {
	spec := queue.Spec{Name: typed(form, "name"), NoDeadLetters: !form.Has("letters"), Ordered: form.Has("ordered")}
	if spec.Name == "" {
		return spec, badInput("The queue needs a name", "")
	}
	spec.Fair, spec.Unique = form.Has("fair"), form.Has("unique")
	deliveries, err := positive[int32](form, "deliveries", 0)
	if spec.MaxDeliveries = int(deliveries); err == nil {
		spec.Partitions, spec.Replicas, err = readSize(form)
	}
	if err == nil {
		spec.Visibility, err = readPeriod(typed(form, "visibility"))
	}
	if err == nil {
		spec.TTL, err = readPeriod(typed(form, "ttl"))
	}
	if err == nil {
		spec.PerKey, spec.Rate, err = readLimits(form)
	}
	return spec, err
}

// readPeriod reads a duration. An empty text is 0, which stands for the default.
func readPeriod(text string) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}
	d, err := human.Age(text)
	if err != nil {
		return 0, badInput("“"+text+"” is no duration", err.Error())
	}
	if d < time.Millisecond {
		return 0, badInput("“"+text+"” is too short", "Write a duration such as 30s, 5m or 7d.")
	}
	return d, nil
}

func (v *visit) deleteQueue() error {
	ctx, name := v.r.Context(), v.r.PathValue("queue")
	if err := v.cluster.Queues.Exists(ctx, name); err != nil {
		return err
	}
	t, err := v.ops.Topic(ctx, name)
	if err != nil {
		return err
	}
	back, loss := queueURL(name, "", "", nil), operator.QueueLoss(ctx, v.cluster.Queues, name, false)
	d := &dialog{
		Section: "queues", Subject: link{v.queueLabel(name), back}, Back: back,
		Title: "Delete", Button: "Delete the queue", Danger: true,
		Question: "Delete " + cmp.Or(loss, "the empty queue "+name) + "?",
		Text:     "It cannot be brought back. Groups that read nothing else are deleted with it.",
		State:    topicState(t, loss),
	}
	if all := operator.QueueLoss(ctx, v.cluster.Queues, name, true); all != loss {
		d.Fields = []field{{Name: "letters", Label: "Delete its dead letters, too. The loss is then " + all + ".", Kind: "checkbox"}}
	}
	return v.ask(d, func(form url.Values) (string, error) {
		_, err := v.cluster.Queues.Delete(ctx, name, form.Has("letters"))
		return "/queues", err
	})
}
