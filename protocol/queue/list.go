package queue

import (
	"context"
	"slices"
)

// Info describes a queue.
type Info struct {
	Name        string   `json:"name"`
	Partitions  int      `json:"partitions"`
	Replicas    int      `json:"replicas"`
	Groups      []string `json:"groups"`
	DeadLetters []string `json:"dead_letters"` // topics
	// Subscriptions are the topics whose messages the queue gets besides its own.
	Subscriptions []string `json:"subscriptions,omitempty"`
	// Paused are the groups that get no messages until Resume.
	Paused []string `json:"paused,omitempty"`
}

// Names returns the names of all queues, sorted. It needs fewer requests than List.
func (q *Queues) Names(ctx context.Context) ([]string, error) {
	topics, err := q.allQueues(ctx)
	names := make([]string, len(topics))
	for i := range topics {
		names[i] = topics[i].name
	}
	return names, err
}

// allQueues returns the topics that are queues, sorted by name.
func (q *Queues) allQueues(ctx context.Context) ([]topic, error) {
	topics, err := q.allTopics(ctx)
	if err != nil {
		return nil, err
	}
	var untold []string
	for i := range topics {
		if !topics[i].toldQueue {
			untold = append(untold, topics[i].name)
		}
	}
	policies, err := q.policies(ctx, untold...)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(topics, func(t topic) bool { return !t.isQueue && !IsQueue(policies[t.name]) }), nil
}

// List returns the topics that are queues, sorted by name.
func (q *Queues) List(ctx context.Context) ([]Info, error) {
	topics, err := q.allQueues(ctx)
	if err != nil {
		return nil, err
	}
	topo, err := q.topology(ctx)
	if err != nil {
		return nil, err
	}
	queues := []Info{}
	for i := range topics {
		t := &topics[i]
		readers := topo.groups.of(t.name)
		queues = append(queues, Info{
			Name: t.name, Partitions: len(t.partitions), Replicas: t.replicas(), Groups: readers,
			DeadLetters: topo.letterTopics(readers...), Subscriptions: topo.subscribed[t.name],
			Paused: topo.groups.pausedIn(t.name),
		})
	}
	return queues, nil
}
