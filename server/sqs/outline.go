package sqs

import (
	"context"
	"strconv"

	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
)

// settingsOrOutline returns the configs of a queue, or its outline if the caller may not see them.
func (c *call) settingsOrOutline(ctx context.Context, name string) (s queue.Settings, outline map[string]string, err error) {
	if s, err = c.queues.Settings(ctx, name); kafkaerr.IsDenied(err) {
		outline, err = c.outline(ctx, name)
	}
	return s, outline, err
}

// outline returns the attributes of a queue for a caller that may describe its topic, but may not see
// its configs. Libraries ask for attributes before they send. The outline has the attributes that
// say which messages the queue takes, which a sender could find out by sending.
func (c *call) outline(ctx context.Context, name string) (map[string]string, error) {
	if err := c.queues.Exists(ctx, name); err != nil {
		return nil, err
	}
	t, ok := c.topic(ctx, name)
	if !ok {
		return nil, &queue.NotFoundError{Queue: name}
	}
	attributes := map[string]string{attrARN: arnPrefix + name, attrSSE: t.extras.attribute(attrSSE), attrMaxSize: t.extras.attribute(attrMaxSize)}
	if t.fifo {
		attributes[attrFifo], attributes[attrContentBased] = "true", strconv.FormatBool(t.content)
		for name := range fifoChoices() {
			attributes[name] = t.extras.attribute(name)
		}
	}
	return attributes, nil
}

// agreesInOutline says whether a queue has the wanted attributes, as far as its outline shows. To
// compare the others would tell the caller their values.
func agreesInOutline(outline, wanted map[string]string) bool {
	for name, value := range wanted {
		if truth, err := strconv.ParseBool(value); err == nil {
			value = strconv.FormatBool(truth)
		}
		if has, shown := outline[name]; shown && has != value {
			return false
		}
	}
	return true
}
