package sqs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/queue"
	"balsa/server/sqs/wire"
)

// signedCall returns a call whose access key ends with deleteKey.
func (c *client) signedCall() (signed *call, deleteKey func()) {
	lasts, end := context.WithCancel(context.Background())
	return &call{Handler: c.handler, lasts: lasts, queues: c.cluster}, end
}

func TestWaitingCallEndsWithItsKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClient(t, newCluster())
		c.do("CreateQueue", `{"QueueName":"jobs"}`)
		signed, deleteKey := c.signedCall()
		time.AfterFunc(time.Second, deleteKey)
		options := queue.ReceiveOptions{Max: 1, Wait: 20 * time.Second}
		if _, err := signed.receive(t.Context(), "jobs", options); !errors.Is(err, errKeyEnded) {
			t.Errorf("the waiting call: %v", err)
		}
		c.cluster.Send(t.Context(), "jobs", &kgo.Record{Value: []byte("at the same moment")})
		messages, err := signed.receive(t.Context(), "jobs", options)
		want := []string{fmt.Sprintf("%d jobs/0", queue.Return)}
		if len(messages) > 0 || err == nil || !slices.Equal(c.cluster.acked, want) {
			t.Errorf("%d messages, %v; acknowledged %v, want %v", len(messages), err, c.cluster.acked, want)
		}
	})
}

func TestMoveEndsWithItsKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClient(t, newCluster())
		c.do("CreateQueue", `{"QueueName":"dead"}`)
		c.do("CreateQueue", `{"QueueName":"jobs","Attributes":{"RedrivePolicy":"{\"deadLetterTargetArn\":\"`+arnPrefix+`dead\",\"maxReceiveCount\":\"3\"}"}}`)
		c.cluster.redrive = func(ctx context.Context, _ string, _ queue.RedriveOptions) error {
			<-ctx.Done()
			return ctx.Err()
		}
		signed, deleteKey := c.signedCall()
		if _, err := signed.startMove(t.Context(), &wire.StartMessageMoveTaskRequest{SourceArn: arnPrefix + "dead"}); err != nil {
			t.Fatal(err)
		}
		deleteKey()
		synctest.Wait()
		results, _ := c.do("ListMessageMoveTasks", `{"SourceArn":"`+arnPrefix+`dead"}`)["Results"].([]any)
		if status := results[0].(map[string]any)["Status"]; status != moveFailed {
			t.Errorf("the task is %v", status)
		}
		c.handler.Stop(t.Context())
	})
}
