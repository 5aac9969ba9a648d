package queue

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestSubscribeNoticesADeletedTopic(t *testing.T) {
	q := newQueue(t, nil)
	joined := make(chan struct{}, 1)
	q.cluster.ControlKey(int16(kmsg.ShareGroupHeartbeat), func(req kmsg.Request) (kmsg.Response, error, bool) {
		q.cluster.KeepControl()
		select {
		case joined <- struct{}{}:
		default:
		}
		return req.ResponseKind(), nil, true // without an assignment
	})
	result := make(chan error, 1)
	go func() { result <- New(q.client).Subscribe(t.Context(), "g", "q") }()
	<-joined
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: new("q")}}
	if _, err := req.RequestWith(t.Context(), q.client); err != nil {
		t.Fatal(err)
	}
	if err := <-result; !errors.As(err, new(*NotFoundError)) {
		t.Errorf("got %v, want a NotFoundError", err)
	}
}
