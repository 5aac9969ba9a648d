package streams

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// Limits of a topology. Applications have a few dozen subtopologies. Planning takes time
// proportional to the product of both limits in the worst case.
const (
	maxSubtopologies = 1000
	maxTopics        = 5000
	// MaxTasks limits the time of an assignment.
	MaxTasks = 200_000
)

// Topology is the structure of an application. It is immutable.
type Topology struct {
	Epoch         int32
	Subtopologies []Subtopology // ordered by ID
}

// Subtopology is a part of an application that is connected to other parts only by topics. It has
// one task for each partition of its largest source topic.
type Subtopology struct {
	ID                 string
	SourceTopics       []string
	RepartitionSinks   []string
	RepartitionSources []InternalTopic
	Changelogs         []InternalTopic
	// Copartitioned lists groups of source topics that must have the same number of partitions.
	Copartitioned [][]string
}

// InternalTopic is a topic that the coordinator creates for an application.
type InternalTopic struct {
	Name              string
	Partitions        int32 // 0: computed by Plan
	ReplicationFactor int16 // 0: the cluster's default
	Configs           map[string]string
}

// CheckSize refuses a topology with too many subtopologies or topic names. Repeated names count
// each time. New checks the size too. CheckSize is for callers that would have to copy a topology
// first.
func CheckSize(subtopologies, names int) error {
	switch {
	case subtopologies > maxSubtopologies:
		return complain("The topology has %d subtopologies, at most %d are allowed.", subtopologies, maxSubtopologies)
	case names > maxTopics:
		return complain("The topology names %d topics, at most %d are allowed.", names, maxTopics)
	}
	return nil
}

// New validates and sorts a topology, so that equal topologies compare as equal. It takes over
// subtopologies.
func New(epoch int32, subtopologies []Subtopology) (*Topology, error) {
	if epoch < 0 {
		return nil, complain("Topology epoch must be non-negative, but is %d.", epoch)
	}
	names := 0
	for i := range subtopologies {
		names += subtopologies[i].names()
	}
	if err := CheckSize(len(subtopologies), names); err != nil {
		return nil, err
	}
	for i := range subtopologies {
		s := &subtopologies[i]
		if err := s.check(); err != nil {
			return nil, err
		}
		s.order()
	}
	slices.SortFunc(subtopologies, func(a, b Subtopology) int { return cmp.Compare(a.ID, b.ID) })
	for i := 1; i < len(subtopologies); i++ {
		if id := subtopologies[i].ID; id == subtopologies[i-1].ID {
			return nil, complain("Subtopology %s is defined twice.", id)
		}
	}
	return &Topology{Epoch: epoch, Subtopologies: subtopologies}, nil
}

// names returns the number of topic names.
func (s *Subtopology) names() int {
	n := len(s.SourceTopics) + len(s.RepartitionSinks) + len(s.RepartitionSources) + len(s.Changelogs)
	for _, group := range s.Copartitioned {
		n += len(group)
	}
	return n
}

func (s *Subtopology) check() error {
	if len(s.SourceTopics)+len(s.RepartitionSources) == 0 {
		return complain("No source topics found for subtopology %s", s.ID)
	}
	for _, t := range s.Changelogs {
		if t.Partitions != 0 {
			return complain("Changelog topic %s must have an undefined partition count, but it is set to %d.", t.Name, t.Partitions)
		}
	}
	for _, t := range s.RepartitionSources {
		if t.Partitions < 0 {
			return complain("Repartition topic %s has %d partitions.", t.Name, t.Partitions)
		}
	}
	return nil
}

func (s *Subtopology) order() {
	byName := func(a, b InternalTopic) int { return cmp.Compare(a.Name, b.Name) }
	slices.Sort(s.SourceTopics)
	slices.Sort(s.RepartitionSinks)
	slices.SortFunc(s.RepartitionSources, byName)
	slices.SortFunc(s.Changelogs, byName)
	for _, group := range s.Copartitioned {
		slices.Sort(group)
	}
	slices.SortFunc(s.Copartitioned, slices.Compare[[]string])
}

// Equal reports whether two topologies are the same, including their epochs.
func (t *Topology) Equal(other *Topology) bool {
	return t.Epoch == other.Epoch && slices.EqualFunc(t.Subtopologies, other.Subtopologies, Subtopology.equal)
}

func (s Subtopology) equal(other Subtopology) bool {
	return s.ID == other.ID && slices.Equal(s.SourceTopics, other.SourceTopics) &&
		slices.Equal(s.RepartitionSinks, other.RepartitionSinks) &&
		slices.EqualFunc(s.RepartitionSources, other.RepartitionSources, InternalTopic.equal) &&
		slices.EqualFunc(s.Changelogs, other.Changelogs, InternalTopic.equal) &&
		slices.EqualFunc(s.Copartitioned, other.Copartitioned, slices.Equal[[]string])
}

func (t InternalTopic) equal(other InternalTopic) bool {
	return t.Name == other.Name && t.Partitions == other.Partitions && t.ReplicationFactor == other.ReplicationFactor &&
		maps.Equal(t.Configs, other.Configs)
}

// Sources returns the names of all topics that a subtopology reads, including repartition topics.
func (s *Subtopology) Sources() []string {
	sources := slices.Clone(s.SourceTopics)
	for _, t := range s.RepartitionSources {
		sources = append(sources, t.Name)
	}
	return sources
}

// Readers returns the id of the subtopology that reads each topic, by topic name.
func (t *Topology) Readers() map[string]string {
	readers := map[string]string{}
	for i := range t.Subtopologies {
		for _, topic := range t.Subtopologies[i].Sources() {
			readers[topic] = t.Subtopologies[i].ID
		}
	}
	return readers
}

// Required returns the names of all topics that the topology needs.
func (t *Topology) Required() map[string]bool {
	names := map[string]bool{}
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		for _, name := range s.Sources() {
			names[name] = true
		}
		for _, changelog := range s.Changelogs {
			names[changelog.Name] = true
		}
	}
	return names
}

// complaint is an error for the application's users, with the message of Kafka's coordinator.
type complaint string

func (c complaint) Error() string { return string(c) }

func complain(format string, args ...any) error { return complaint(fmt.Sprintf(format, args...)) }
