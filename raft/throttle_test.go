package raft

import (
	"math"
	"testing"

	"balsa/internal/timers"
)

func TestKafkasDefaultRateIsNoLimit(t *testing.T) {
	h := &Host{learners: timers.NewPacer(1000)}
	if h.ThrottleLearners(math.MaxInt64); h.learners.Rate() != 0 {
		t.Errorf("the rate is %v", h.learners.Rate())
	}
}

// A throttled learner does not delay commits.
func TestThrottledLearnerHoldsUpNobody(t *testing.T) {
	c := newGrowingCluster(t, 4, 3, everyAppend)
	want := c.write("a", 200)
	leader := c.leader()
	leader.host.ThrottleLearners(2000) // the learner needs seconds to catch up
	if err := leader.group.addLearner(t.Context(), 4); err != nil {
		t.Fatal(err)
	}
	want = append(want, c.write("b", 50)...)
	leader.host.ThrottleLearners(0)
	c.drive(1, 2, 3, 4)
	c.same(want)
}
