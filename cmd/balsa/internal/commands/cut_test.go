//go:build e2e

package commands

import (
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/queue"
)

// cutOperation is a row of TestCut.
type cutOperation struct {
	name  string // begins with a method of queue.Queues, or with command, console, SQS or AMQP
	given cutStep
	run   cutStep

	refused bool   // run must fail and change nothing; it is not cut
	atomic  bool   // a cut leaves the state before or the state after
	done    string // matches the error of a repeat that finds the work done; empty: a repeat succeeds
	deletes bool   // an empty group without configs may stay
	resends bool   // a cut may double a moved job
	partial bool   // it has a result for each item; a repeat with all rights must finish it
}

// TestCut checks that a refused operation has changed nothing, and that an interrupted one can be
// repeated. A clean run gives the requests and the wanted state. Then the operation is cut before and
// after each request, and runs without each right.
func TestCut(t *testing.T) {
	percent := debug.SetGCPercent(800) // a thousand nodes make much garbage in a small heap
	t.Cleanup(func() { debug.SetGCPercent(percent) })
	for _, op := range cutOperations() {
		t.Run(op.name, func(t *testing.T) {
			t.Parallel()
			c := &cutCheck{cutOperation: op, faults: map[string][]string{}}
			c.trials = []cutTrial{c.clean}
			for len(c.trials) > 0 && !t.Failed() {
				synctest.Test(t, c.useNode)
			}
			for _, fault := range slices.Sorted(maps.Keys(c.faults)) {
				t.Errorf("%s\n%s", strings.Join(c.faults[fault], "; "), fault)
			}
			t.Logf("%d cuts, %d refusals; requests: %v", c.cuts, c.refusals, c.requests)
		})
	}
}

func TestCutCoversQueues(t *testing.T) {
	t.Parallel()
	known := strings.Fields(uncutMethods)
	for _, op := range cutOperations() {
		if !op.refused {
			known = append(known, strings.Fields(op.name)[0])
		}
	}
	for method := range reflect.TypeFor[*queue.Queues]().Methods() {
		if !slices.Contains(known, method.Name) {
			t.Errorf("Queues.%s needs a row in cutOperations, or a place in uncutMethods", method.Name)
		}
	}
}

// cutTrial runs an operation once. If the node is unchanged, it serves the next trial too.
type cutTrial func(*cutNode) (unchanged bool)

// cutCheck has the trials of one operation, and their results.
type cutCheck struct {
	cutOperation

	trials         []cutTrial
	before, after  cutState // the clean run
	requests       []string
	cuts, refusals int
	faults         map[string][]string // the trials that have shown each fault
}

// useNode starts a node, and runs trials until one changes it.
func (c *cutCheck) useNode(t *testing.T) {
	n := startCutNode(t, strings.HasPrefix(c.name, "console"), strings.Contains(c.name, "restore"))
	if c.given != nil {
		n.must(c.given(n))
	}
	synctest.Wait()
	for unchanged := true; unchanged && len(c.trials) > 0; {
		trial := c.trials[0]
		c.trials = c.trials[1:]
		unchanged = trial(n)
	}
}

// attempt runs the operation, and waits for its background work.
func (c *cutCheck) attempt(n *cutNode, at cutPoint) (requests []string, err error) {
	n.cutter.reset(at)
	err = c.run(n)
	synctest.Wait()
	return n.cutter.reset(cutPoint{}), err
}

// note records a fault if there are lines.
func (c *cutCheck) note(trial, fault string, lines ...string) {
	if len(lines) > 0 {
		slices.Sort(lines)
		fault += ":\n  " + strings.Join(lines, "\n  ")
		c.faults[fault] = append(c.faults[fault], trial)
	}
}

// clean runs the operation without a cut, and plans the other trials.
func (c *cutCheck) clean(n *cutNode) bool {
	var err error
	c.before = n.state()
	c.requests, err = c.attempt(n, cutPoint{})
	c.after = n.state()
	if c.refused {
		if err == nil {
			n.Fatal("the operation is not refused")
		}
		n.Log(err)
		c.refusals++
		c.note("refused", "the state has changed", c.after.differences(c.before, nil)...)
		return false
	}
	n.must(err)
	if maps.Equal(c.before, c.after) || len(c.requests) == 0 {
		n.Fatal("the test sees no change, or no request")
	}
	for i := range c.requests {
		c.trials = append(c.trials, c.cut(cutPoint{i + 1, false}), c.cut(cutPoint{i + 1, true}))
	}
	c.trials = append(c.trials, c.deny(c.rights(n)))
	return false
}

// unfinished lists the differences from the clean run that the row does not allow.
func (c *cutCheck) unfinished(s cutState) []string {
	return s.differences(c.after, func(f cutFact) bool {
		moved := f.kind == "job" && c.before[f] == 0 && c.after[f] == 1
		return c.deletes && f.kind == "group" || c.resends && moved && s[f] == 2
	})
}

func (c *cutCheck) cut(at cutPoint) cutTrial {
	return func(n *cutNode) bool {
		requests, err := c.attempt(n, at)
		trial := "no cut" // concurrent requests can make a run shorter than the clean one
		if at.request <= len(requests) {
			c.cuts++
			side := map[bool]string{false: "before", true: "after"}[at.delivered]
			trial = fmt.Sprintf("cut %s %d %s", side, at.request, requests[at.request-1])
		}
		s := n.state()
		if err == nil {
			c.note(trial, "it reports success, but differs from the clean run", c.unfinished(s)...)
		}
		if maps.Equal(s, c.before) {
			return true // the next trial is the repeat
		}
		c.note(trial, "jobs are harmed", s.harm(c.before, c.after)...)
		if c.atomic {
			c.note(trial, "it is half done, and differs from the clean run", c.unfinished(s)...)
		}
		if s.has(func(f cutFact) bool { return f.kind == "lock" && c.before[f] == 0 }) {
			time.Sleep(time.Minute + time.Second) // the locks of a redrive
		}
		c.repeat(n, trial)
		return false
	}
}

// repeat runs the operation again. It must reach the state of the clean run.
func (c *cutCheck) repeat(n *cutNode, trial string) {
	n.repeated = true
	_, err := c.attempt(n, cutPoint{})
	if err != nil && (c.done == "" || !regexp.MustCompile(c.done).MatchString(err.Error())) {
		c.note(trial, "the repeat fails", err.Error())
	}
	c.note(trial, "the repeat differs from the clean run", c.unfinished(n.state())...)
}

// rights returns a denying ACL for each right on the cluster, the topics and the groups.
func (c *cutCheck) rights(n *cutNode) (denials []acl.Binding) {
	add := func(kind kmsg.ACLResourceType, name string) {
		for _, op := range acl.Operations(kind) {
			if denial := cutACL(kind, name, op, false); name != "" && !slices.Contains(denials, denial) {
				denials = append(denials, denial)
			}
		}
	}
	add(kmsg.ACLResourceTypeCluster, acl.ClusterName)
	for _, s := range []cutState{c.before, c.after} {
		for f := range s {
			add(kmsg.ACLResourceTypeTopic, f.topic)
			add(kmsg.ACLResourceTypeGroup, f.group)
		}
	}
	denials = slices.DeleteFunc(denials, n.server.Image().ACLs.Has)
	slices.SortStableFunc(denials, func(a, b acl.Binding) int {
		return strings.Compare(a.Name+" "+a.Type.String(), b.Name+" "+b.Type.String())
	})
	return denials
}

// deny runs the operation without some rights. If that makes a difference, it bisects them down to
// single rights. So the rights that the operation does not use cost few nodes.
func (c *cutCheck) deny(denials []acl.Binding) cutTrial {
	return func(n *cutNode) bool {
		n.ok(n.admin.AddACLs(n.ctx, denials, true))
		_, err := c.attempt(n, cutPoint{})
		n.ok(n.admin.RemoveACLs(n.ctx, denials, true))
		synctest.Wait()
		s := n.state()
		trial := fmt.Sprint("without ", denials[0].Operation, " on ", denials[0].Type, " ", denials[0].Name)
		switch half := len(denials) / 2; {
		case err == nil && maps.Equal(s, c.after):
		case half > 0:
			c.trials = append(c.trials, c.deny(denials[:half]), c.deny(denials[half:]))
		case err != nil && c.partial:
			c.refusals++
			c.repeat(n, trial)
			return false
		case err != nil:
			c.refusals++
			c.note(trial, "it is refused, but the state has changed", s.differences(c.before, nil)...)
		default: // an operation may leave out the topics and groups of others
			c.note(trial, "it succeeds, but jobs are harmed", s.harm(c.before, c.after)...)
			n.Logf("%s, it succeeds with another result: %q", trial, s.differences(c.after, nil))
		}
		return maps.Equal(s, c.before)
	}
}
