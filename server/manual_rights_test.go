package server

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/queue"
)

// rightsTable returns the rows of a page's table of rights on a queue's topic and group.
func rightsTable(t *testing.T, page string) (rows [][]string) {
	text, err := os.ReadFile("../docs/" + page)
	if err != nil {
		t.Fatal(err)
	}
	_, table, found := strings.Cut(string(text), "| to | on the queue's topic |")
	if !found {
		t.Fatalf("%s has no table of rights", page)
	}
	table, _, _ = strings.Cut(table, "\n\n")
	for _, line := range strings.Split(table, "\n")[2:] {
		rows = append(rows, strings.Split(line, "|")[1:4])
	}
	return rows
}

// right is an operation on the topic or the group of the queue pay.
type right struct {
	kind kmsg.ACLResourceType
	op   kmsg.ACLOperation
}

func (r right) String() string { return fmt.Sprint(r.op, " on the ", r.kind) }

// alternatives reads a cell such as "`read`, or `describe` and `alter-configs`".
func alternatives(t *testing.T, kind kmsg.ACLResourceType, cell string) (all [][]right) {
	for _, text := range regexp.MustCompile(`,? or |, `).Split(cell, -1) {
		var rights []right
		for _, word := range regexp.MustCompile("`(.*?)`").FindAllStringSubmatch(text, -1) {
			op, err := kmsg.ParseACLOperation(word[1])
			if err != nil {
				t.Fatal(err)
			}
			rights = append(rights, right{kind, op})
		}
		all = append(all, rights)
	}
	return all
}

// manualActions returns what the rows of the tables stand for, by their first cell.
func (r roles) manualActions() map[string][]func(*queue.Queues) error {
	type actions = []func(*queue.Queues) error
	ctx, root := r.Context(), r.queues("root")
	failure := func(_ any, err error) error { return err }
	must := func(err error) {
		if err != nil {
			r.Fatal(err)
		}
	}
	schedule := queue.Schedule{Name: "s", Queue: "pay", Cron: "@yearly", Paused: true}
	scheduled := func(act func(*queue.Queues) error) func(*queue.Queues) error {
		return func(q *queue.Queues) error {
			must(root.SetSchedule(ctx, schedule))
			return act(q)
		}
	}
	return map[string]actions{
		"see the limits by key": {func(q *queue.Queues) error { return failure(q.Limits(ctx, "pay", "")) }},
		"change a limit, pause or resume": {
			func(q *queue.Queues) error { return q.SetLimit(ctx, "pay", queue.Limit{Key: "acme", PerKey: "2"}) },
			func(q *queue.Queues) error {
				must(failure(root.Resume(ctx, "pay", "")))
				return failure(q.Pause(ctx, "pay", ""))
			},
			func(q *queue.Queues) error {
				must(failure(root.Pause(ctx, "pay", "")))
				return failure(q.Resume(ctx, "pay", ""))
			},
		},
		"subscribe to a topic that the user may read": {func(q *queue.Queues) error {
			subscription := queue.Subscription{Queue: "pay", Topic: "events"}
			must(root.RemoveSubscription(ctx, "pay", "events"))
			defer func() { must(root.AddSubscription(ctx, subscription)) }()
			return q.AddSubscription(ctx, subscription)
		}},
		"purge": {func(q *queue.Queues) error { return failure(q.Purge(ctx, "pay")) }},
		"list schedules with their messages": {
			scheduled(func(q *queue.Queues) error { return failure(q.Schedule(ctx, "pay", "s")) }),
		},
		"run": {scheduled(func(q *queue.Queues) error { return failure(q.RunSchedule(ctx, "pay", "s")) })},
		"create, replace, adopt or resume": {
			scheduled(func(q *queue.Queues) error {
				return q.SetSchedule(ctx, queue.Schedule{Name: "s", Queue: "pay", Cron: "@monthly"})
			}),
			scheduled(func(q *queue.Queues) error { return q.ResumeSchedule(ctx, "pay", "s") }),
		},
		"pause or delete": {
			scheduled(func(q *queue.Queues) error { return q.PauseSchedule(ctx, "pay", "s") }),
			scheduled(func(q *queue.Queues) error { return q.DeleteSchedule(ctx, "pay", "s") }),
		},
	}
}

// The rights in each row of the manual's tables suffice, and none of them can be left out.
func TestRightsOfTheManual(t *testing.T) {
	r := startRoles(t)
	actions := r.manualActions()
	r.allow("*", kmsg.ACLResourceTypeTopic, "events", kmsg.ACLOperationRead)
	with := func(rights []right) *queue.Queues {
		user := fmt.Sprint(rights)
		for _, each := range rights {
			r.allow(user, each.kind, "pay", each.op)
		}
		return r.queues(user)
	}
	for _, row := range slices.Concat(rightsTable(t, "queues-reference.md"), rightsTable(t, "schedules.md")) {
		what := strings.TrimSpace(row[0])
		if actions[what] == nil {
			t.Errorf("no action stands for the row %q", what)
		}
		for _, onTopic := range alternatives(t, kmsg.ACLResourceTypeTopic, row[1]) {
			for _, onGroup := range alternatives(t, kmsg.ACLResourceTypeGroup, row[2]) {
				rights := slices.Concat(onTopic, onGroup)
				for n, act := range actions[what] {
					if err := act(with(rights)); err != nil {
						t.Errorf("%s (%d) with %s: %v", what, n, rights, err)
					}
					for i := range rights {
						if fewer := slices.Delete(slices.Clone(rights), i, i+1); act(with(fewer)) == nil {
							t.Errorf("%s (%d) needs only %s", what, n, fewer)
						}
					}
				}
			}
		}
	}
}
