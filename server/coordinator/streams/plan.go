package streams

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Plan is the result of matching a topology with the existing topics.
type Plan struct {
	// Tasks holds the number of tasks by subtopology. It is nil while source topics are missing or
	// have wrong numbers of partitions.
	Tasks map[string]int32
	// Partitions holds the numbers of partitions of the internal topics.
	Partitions map[string]int32
	// Missing lists the internal topics to create, each with its number of partitions.
	Missing []InternalTopic
	Problem Problem
	Detail  string // message about Problem
}

// Problem is the reason why an application cannot run yet.
type Problem uint8

// The problems of a Plan.
const (
	NoProblem Problem = iota
	MissingSourceTopics
	WronglyPartitionedTopics
	MissingInternalTopics
)

// Ready reports whether all topics exist, so that tasks can be assigned.
func (p *Plan) Ready() bool { return p.Problem == NoProblem }

// Partitions returns the number of partitions of a topic; ok is false if the topic does not exist.
type Partitions func(topic string) (partitions int32, ok bool)

// planner computes the numbers of partitions of the internal topics.
type planner struct {
	topology *Topology
	existing Partitions
	decided  map[string]int32 // by internal topic
	fixed    map[string]bool  // repartition topics with a number from the application
	flexible map[string]bool  // other repartition topics
}

// Plan matches the topology with the existing topics. It returns an error if the topology itself is
// invalid.
func (t *Topology) Plan(existing Partitions) (*Plan, error) {
	if missing := t.missingSources(existing); len(missing) > 0 {
		return &Plan{Problem: MissingSourceTopics, Detail: "Source topics " + summarize(missing) + " are missing."}, nil
	}
	p := &planner{topology: t, existing: existing, decided: map[string]int32{}, fixed: map[string]bool{}, flexible: map[string]bool{}}
	if err := p.decideRepartition(); err != nil {
		return nil, err
	}
	if err := p.copartition(); err != nil {
		return &Plan{Problem: WronglyPartitionedTopics, Detail: err.Error()}, nil
	}
	plan := &Plan{Tasks: map[string]int32{}, Partitions: p.decided}
	total := 0
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		tasks := int32(0)
		for _, topic := range s.Sources() {
			tasks = max(tasks, p.count(topic))
		}
		if total += int(tasks); total > MaxTasks {
			return nil, complain("The topology has more than %d tasks.", MaxTasks)
		}
		plan.Tasks[s.ID] = tasks
		for _, changelog := range s.Changelogs {
			p.decided[changelog.Name] = tasks
		}
	}
	if err := p.findMissing(plan); err != nil {
		return &Plan{Problem: WronglyPartitionedTopics, Detail: err.Error()}, nil
	}
	return plan, nil
}

func (t *Topology) missingSources(existing Partitions) []string {
	var missing []string
	for i := range t.Subtopologies {
		for _, topic := range t.Subtopologies[i].SourceTopics {
			if _, ok := existing(topic); !ok {
				missing = append(missing, topic)
			}
		}
	}
	slices.Sort(missing)
	return slices.Compact(missing)
}

// count returns the number of partitions that a topic has or will get.
func (p *planner) count(topic string) int32 {
	if n, ok := p.existing(topic); ok {
		return n
	}
	return p.decided[topic]
}

// decideRepartition computes the numbers of partitions of repartition topics that have none from
// the application. Each gets as many as the largest source topic of the subtopologies that write to
// it. A source topic can be a repartition topic itself, so this takes several rounds.
func (p *planner) decideRepartition() error {
	for i := range p.topology.Subtopologies {
		for _, t := range p.topology.Subtopologies[i].RepartitionSources {
			if t.Partitions > 0 {
				p.decided[t.Name], p.fixed[t.Name] = t.Partitions, true
			} else {
				p.flexible[t.Name] = true
			}
		}
	}
	for progress := true; progress; {
		progress = false
		open := false
		for i := range p.topology.Subtopologies {
			s := &p.topology.Subtopologies[i]
			n := int32(-1) // computed for the first sink that needs it
			for _, sink := range s.RepartitionSinks {
				if p.decided[sink] > 0 {
					continue
				}
				if n < 0 {
					n = p.largestKnown(s)
				}
				if n > 0 {
					p.decided[sink], progress = n, true
				} else {
					open = true
				}
			}
		}
		if open && !progress {
			return complain("Failed to compute number of partitions for all repartition topics. " +
				"There may be loops in the topology that cannot be resolved.")
		}
	}
	for topic := range p.flexible {
		if p.decided[topic] == 0 {
			return complain("Failed to compute number of partitions for all repartition topics, because " +
				"a repartition source topic is never used as a sink topic.")
		}
	}
	return nil
}

// largestKnown returns the number of partitions of a subtopology's largest source topic, among
// those whose number is known.
func (p *planner) largestKnown(s *Subtopology) int32 {
	largest := int32(0)
	for _, t := range s.RepartitionSources {
		largest = max(largest, p.decided[t.Name])
	}
	for _, topic := range s.SourceTopics {
		n, _ := p.existing(topic)
		largest = max(largest, n)
	}
	return largest
}

// copartition gives joined topics the same number of partitions. It returns an error if that is not
// possible.
func (p *planner) copartition() error {
	for i := range p.topology.Subtopologies {
		for _, group := range p.topology.Subtopologies[i].Copartitioned {
			if err := p.copartitionGroup(group); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *planner) copartitionGroup(group []string) error {
	// The number comes from the topics that the application does not own. Without such topics it is
	// the number that the application has set for a repartition topic, else the largest one.
	external, fixed, all := map[string]int32{}, map[string]int32{}, map[string]int32{}
	for _, topic := range group {
		n := p.count(topic)
		all[topic] = n
		switch {
		case p.fixed[topic]:
			fixed[topic] = n
		case !p.flexible[topic]:
			external[topic] = n
		}
	}
	deciding := external
	if len(deciding) == 0 {
		deciding = fixed
	}
	partitions := int32(0)
	for _, n := range all {
		partitions = max(partitions, n)
	}
	for _, n := range deciding {
		partitions = n
	}
	for _, n := range deciding {
		if n != partitions {
			return complain("Following topics do not have the same number of partitions: [%s]", counts(deciding))
		}
	}
	for topic := range all {
		if p.fixed[topic] && fixed[topic] != partitions {
			return complain("Number of partitions [%d] of repartition topic [%s] doesn't match number of partitions "+
				"[%d] of the source topic.", fixed[topic], topic, partitions)
		}
		if p.flexible[topic] {
			p.decided[topic] = partitions
		}
	}
	return nil
}

// findMissing lists the internal topics that do not exist. It returns an error if an existing one
// has a wrong number of partitions.
func (p *planner) findMissing(plan *Plan) error {
	wanted := map[string]InternalTopic{}
	for i := range p.topology.Subtopologies {
		s := &p.topology.Subtopologies[i]
		for _, topic := range slices.Concat(s.RepartitionSources, s.Changelogs) {
			topic.Partitions = p.decided[topic.Name]
			wanted[topic.Name] = topic
		}
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		topic := wanted[name]
		switch found, ok := p.existing(name); {
		case !ok:
			plan.Missing = append(plan.Missing, topic)
		case found != topic.Partitions:
			return complain("Existing topic %s has different number of partitions: expected %d, found %d",
				name, topic.Partitions, found)
		}
	}
	if len(plan.Missing) > 0 {
		names := make([]string, len(plan.Missing))
		for i := range plan.Missing {
			names[i] = plan.Missing[i].Name
		}
		plan.Problem, plan.Detail = MissingInternalTopics, "Internal topics are missing: "+summarize(names)
	}
	return nil
}

// counts formats topics with their numbers of partitions like a Java map.
func counts(partitions map[string]int32) string {
	shown := make([]string, 0, len(partitions))
	for _, topic := range slices.Sorted(maps.Keys(partitions)) {
		shown = append(shown, fmt.Sprintf("%s=%d", topic, partitions[topic]))
	}
	return "{" + strings.Join(shown, ", ") + "}"
}

// summarize names at most three topics.
func summarize(topics []string) string {
	const shown = 3
	if len(topics) <= shown {
		return strings.Join(topics, ", ")
	}
	return fmt.Sprintf("%s and %d additional topics", strings.Join(topics[:shown], ", "), len(topics)-shown)
}
