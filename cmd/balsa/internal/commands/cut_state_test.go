//go:build e2e

package commands

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/queue"
	"balsa/server/sqs"
)

// cutFact is one fact about a node. Fields that do not apply to its kind are empty.
type cutFact struct{ kind, topic, group, text string }

func (f cutFact) String() string {
	if f.group != "" {
		f.group = "[" + f.group + "]"
	}
	return strings.Join(strings.Fields(f.kind+" "+f.topic+" "+f.group+" "+f.text), " ")
}

// cutState counts facts. A job that was sent twice counts twice.
type cutState map[cutFact]int

// configHistory matches the times, versions and move tasks in schedules and in the extras of SQS.
var configHistory = regexp.MustCompile(`,?("(created|modified)":\d+|"since":"[^"]*"|"moves":\[.*\])`)

// state reads the state of the node. Schedules and subscriptions are configs. The progress of a group
// is the list of the jobs that it would still get.
func (n *cutNode) state() cutState {
	s, image := cutState{}, n.server.Image()
	add := func(kind, topic, group string, text ...any) {
		s[cutFact{kind, topic, group, strings.TrimSpace(fmt.Sprintln(text...))}]++
	}
	listed, err := kmsg.NewPtrListGroupsRequest().RequestWith(n.ctx, n.admin.Client)
	n.must(err)
	readers := map[string][]string{}
	for _, g := range listed.Groups {
		add("group", "", g.Group)
		described, err := n.root.Describe(n.ctx, g.Group)
		n.must(err)
		for topic, partitions := range described[g.Group] {
			add("reader", topic, g.Group, "partitions:", len(partitions))
			readers[topic] = append(readers[topic], g.Group)
		}
	}
	for name, topic := range image.TopicsByName() {
		if topic.Internal() {
			continue
		}
		add("topic", name, "")
		add("partitions", name, "", len(topic.Partitions))
		for key, value := range topic.OwnConfigs() {
			if key == sqs.ConfigExtras {
				if value = configHistory.ReplaceAllString(value, ""); value == "{}" {
					continue
				}
			}
			add("config", name, "", key+"="+value)
		}
		if readers[name] == nil && queue.IsQueue(topic.Configs[queue.ConfigCleanupPolicy]) {
			readers[name] = []string{name} // the next receive creates this group
		}
		for _, group := range readers[name] {
			found, err := n.root.Find(n.ctx, name, queue.Search{Group: group}, 100)
			n.must(err)
			for _, job := range found {
				if job.Topic != name {
					continue
				}
				add("job", name, group, string(job.Value))
				if job.State == queue.Delayed {
					add("delay", name, group, string(job.Value))
				}
				if job.State == queue.InFlight {
					add("lock", name, group, string(job.Value))
				}
			}
		}
	}
	for group, configs := range image.AllGroupConfigs() {
		for key, value := range configs {
			add("config", "", group, key+"="+configHistory.ReplaceAllString(value, ""))
		}
	}
	for group, owners := range image.AllOwners() {
		for key, owner := range owners {
			// The node notes workers, and forgets the owners of former holds, in the background.
			live := key.Topic == "" || slices.Contains(readers[key.Topic], group) ||
				image.GroupConfigs(group)["share.schedule."+key.Topic] != ""
			if live && key.User.Name == "" {
				add("owner", "", group, key.Topic, owner.User)
			}
		}
	}
	for e := range image.Routing.Exchanges() {
		add("exchange", e.Name.Topic(), "", e.Type, e.Arguments, e.Policy)
	}
	for q := range image.Routing.Queues() {
		add("declaration", q.Name.Topic(), "", q.Durable, q.AutoDelete, q.Arguments, q.Policy)
	}
	for b := range image.Routing.Bindings() {
		add("binding", b.Source.Topic(), "", b.Destination, b.Key, b.Arguments)
	}
	for user := range image.SCRAM {
		if user != "app" { // see needPassword
			add("user", "", "", user)
		}
	}
	for binding := range image.ACLs.All() {
		add("acl", "", "", binding)
	}
	return s
}

func (s cutState) has(match func(cutFact) bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(s)), match)
}

// differences lists the surplus facts with "+", and the missing ones with "-". tolerated may be nil.
func (s cutState) differences(want cutState, tolerated func(surplus cutFact) bool) (lines []string) {
	for f, count := range s {
		if count > want[f] && (tolerated == nil || !tolerated(f)) {
			lines = append(lines, "+ "+f.String())
		}
	}
	for f, count := range want {
		if s[f] < count {
			lines = append(lines, "- "+f.String())
		}
	}
	return lines
}

// harm lists the jobs that are lost or have returned, on the way from one state to another.
func (s cutState) harm(before, after cutState) (lines []string) {
	for f := range s {
		if f.kind == "job" && before[f] == 0 && after[f] == 0 {
			lines = append(lines, "returned: "+f.String())
		}
	}
	for f := range before {
		if f.kind != "job" || s[f] > 0 {
			continue
		}
		topic := cutFact{kind: "topic", topic: f.topic}
		early := after[topic] == 0 && s[topic] > 0 // it may go only with its topic
		notArrived := after.has(func(moved cutFact) bool {
			return moved.kind == "job" && moved.text == f.text && before[moved] == 0 && s[moved] == 0
		})
		if after[f] > 0 || early || notArrived {
			lines = append(lines, "lost: "+f.String())
		}
	}
	return lines
}
