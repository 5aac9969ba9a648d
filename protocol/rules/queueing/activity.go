package queueing

import (
	"fmt"
	"time"

	"balsa/internal/wire"
)

// This file has the messages with which a client asks a broker for the last hour of topics and
// groups, and for the workers of queues. They are tagged.Activity of DescribeCluster, so a broker
// that does not know them answers without it.

const (
	// SampleInterval is the time between two samples.
	SampleInterval = 10 * time.Second
	// UnknownCount stands for a number that was not measured.
	UnknownCount = -1
)

// The limits of an ActivityRequest and its ActivityResponse.
const (
	MaxSubjects      = 200
	MaxSubjectTopics = 20_000  // of all subjects
	MaxActivityBytes = 1 << 20 // of an encoded ActivityRequest
	MaxWorkers       = 100     // that an Activity lists
)

// Subject is a group in some topics. Without a group it is the topics themselves.
type Subject struct {
	Group  string
	Topics []string
}

// ActivityRequest asks for the history of subjects. A subject gets an empty Activity if the client
// may not describe it.
type ActivityRequest struct {
	Subjects []Subject
	Workers  bool // the broker also asks all nodes for the workers
}

// Fields implements wire.Message.
func (q *ActivityRequest) Fields(f *wire.Fields) {
	f.Version(1)
	f.Bool(&q.Workers)
	wire.List(f, &q.Subjects, 2, func(s *Subject) {
		f.Str(&s.Group)
		f.Strings(&s.Topics)
	})
}

// ParseActivityRequest decodes an ActivityRequest and checks its limits.
func ParseActivityRequest(b []byte) (q ActivityRequest, err error) {
	if len(b) > MaxActivityBytes {
		return q, fmt.Errorf("the request for history has %d bytes: the limit is %d", len(b), MaxActivityBytes)
	}
	if err := wire.Decode(b, &q); err != nil {
		return q, fmt.Errorf("decode the request for history: %w", err)
	}
	topics := 0
	for _, s := range q.Subjects {
		topics += len(s.Topics)
	}
	if len(q.Subjects) > MaxSubjects || topics > MaxSubjectTopics {
		return q, fmt.Errorf("the request for history has %d subjects with %d topics: the limits are %d and %d",
			len(q.Subjects), topics, MaxSubjects, MaxSubjectTopics)
	}
	return q, nil
}

// ActivityResponse has an Activity for each subject.
type ActivityResponse struct {
	Now     time.Time // by the broker's clock
	Results []Activity
}

// Activity describes a subject.
type Activity struct {
	Samples []Sample // the oldest first; each begins where the one before it ends
	Workers int64    // may be UnknownCount
	List    []Worker // some of the workers
}

// Sample describes the period that ends at Time. Its last three numbers may be UnknownCount.
type Sample struct {
	Time    time.Time `json:"time"`
	Seconds int64     `json:"seconds"`
	Backlog int64     `json:"backlog"` // the lag at Time, without delayed messages
	In      float64   `json:"in_per_second"`
	Out     float64   `json:"out_per_second"`
}

// FollowsOutage reports whether a part of the period may have had no samples.
func (s Sample) FollowsOutage() bool {
	return s.In < 0 && s.Seconds > int64(3*SampleInterval/time.Second)
}

// Worker is a client that receives messages of a share group.
type Worker struct {
	Client string `json:"client_id"`
	Host   string `json:"host"`
	// IdleSeconds is the time since its last request. It is 0 while the worker is connected.
	IdleSeconds int64 `json:"idle_seconds"`
}

// Fields implements wire.Message.
func (w *Worker) Fields(f *wire.Fields) {
	f.Str(&w.Client)
	f.Str(&w.Host)
	wire.Int(f, &w.IdleSeconds)
}

// Fields implements wire.Message.
func (a *ActivityResponse) Fields(f *wire.Fields) {
	f.Version(1)
	timeField(f, &a.Now)
	wire.List(f, &a.Results, 3, func(r *Activity) {
		wire.List(f, &r.Samples, 19, func(s *Sample) {
			timeField(f, &s.Time)
			wire.Int(f, &s.Seconds)
			wire.Int(f, &s.Backlog)
			f.Float(&s.In)
			f.Float(&s.Out)
		})
		wire.Int(f, &r.Workers)
		wire.List(f, &r.List, 3, func(w *Worker) { w.Fields(f) })
	})
}

func timeField(f *wire.Fields, t *time.Time) {
	seconds := t.Unix()
	if wire.Int(f, &seconds); f.Reading() {
		*t = time.Unix(seconds, 0).UTC()
	}
}
