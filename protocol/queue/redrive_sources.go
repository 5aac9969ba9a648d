package queue

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"balsa/protocol/rules/queueing"
)

// findSources returns the topics whose dead letters a redrive moves. It sets r.foreign.
func (r *redrive) findSources(ctx context.Context) ([]string, error) {
	if r.Own {
		return []string{r.queue}, nil
	}
	topics, topo, err := r.letterTopics(ctx, r.queue)
	if err != nil {
		return nil, err
	}
	if r.foreign, err = r.foreignDeadLetters(ctx, topo.groups.of(r.queue)); err != nil {
		return nil, err
	}
	targets := topo.groups[r.queue].deadLetters().targets()
	r.foreign = append(r.foreign, targets...)
	if len(targets) <= 1 {
		return topics, nil
	}
	counts := newLetterCounts(r.Queues, topo)
	var holding []string
	for _, topic := range targets {
		if counts.of(ctx, r.queue, topic) != 0 {
			holding = append(holding, topic)
		} else if len(topics) > 1 {
			topics = slices.DeleteFunc(topics, func(other string) bool { return other == topic })
		}
	}
	if len(holding) > 1 {
		return nil, fmt.Errorf("the dead-letter exchange of %s may have copied a message to %s: redrive one of these",
			r.queue, strings.Join(holding, " and "))
	}
	return topics, nil
}

// mustKeep says whether a dead letter may be a healthy job that a delay queue has passed on. It is
// discarded only if the caller names its place, or the queue that has it now.
func (r *redrive) mustKeep(l *DeadLetter) bool {
	_, routed := headerOf(l.Record.Headers, queueing.ExchangeHeader)
	return r.Discard && routed && l.Reason == queueing.ExpiredReason && l.Record.Topic != r.queue && r.Filter.At == nil
}

// recipient returns the only group that is to get the message of a dead letter, or "" for all groups.
func (r *redrive) recipient(l *DeadLetter) string {
	if r.AllGroups || r.Discard {
		return ""
	}
	value, _ := headerOf(l.Record.Headers, queueing.RecipientHeader)
	return queueing.RecipientIn(r.target(l), value)
}

// checkRecipient returns a *GroupError if nobody would get the message of a dead letter.
func (r *redrive) checkRecipient(ctx context.Context, l *DeadLetter) error {
	group := r.recipient(l)
	if group == "" {
		return nil
	}
	key := queueing.Recipient(r.target(l), group)
	if _, asked := r.reads[key]; !asked {
		r.reads[key] = r.Reads(ctx, group, r.target(l))
	}
	return r.reads[key]
}
