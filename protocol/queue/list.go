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

// topology says how share groups connect the topics.
type topology struct {
	groups      shareGroups
	deadLetters map[string]string   // topics, by group
	subscribed  map[string][]string // topics, by queue
}

// letterTopics returns the topics that hold the dead letters of groups, also behind exchanges. They are
// sorted.
func (t topology) letterTopics(groups ...string) []string {
	topics := distinct(t.deadLetters, groups)
	for _, group := range groups {
		topics = append(topics, t.groups[group].deadLetters().targets()...)
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

func (q *Queues) topology(ctx context.Context) (t topology, err error) {
	if t.groups, err = q.shareGroups(ctx); err != nil {
		return t, err
	}
	if t.deadLetters, err = q.allDeadLetterTopics(ctx, t.groups); err != nil {
		return t, err
	}
	t.subscribed, err = q.subscribed(ctx, t.groups)
	return t, err
}
