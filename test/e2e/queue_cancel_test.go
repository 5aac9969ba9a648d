//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/queue"
	"balsa/server/config"
)

func (j jobs) wantCancel(id queue.ID, want string) {
	j.Helper()
	results, err := j.Cancel(within(j.T), id)
	must(j.T, err)
	if r := results[0]; fmt.Sprint(r.Groups, r.Done, r.Unsure, r.Err) != want {
		j.Errorf("cancel %s: %+v, want %s", id, r, want)
	}
}

func TestCancelIsForAllGroups(t *testing.T) {
	j, ctx := startJobs(t), within(t)
	_, err := j.Create(ctx, queue.Spec{Name: "q", Partitions: 1, Groups: []string{"a", "b"}, Unique: true})
	must(t, err)
	far := &kgo.Record{Headers: []kgo.RecordHeader{queue.Delay(365 * 24 * time.Hour), queue.DeduplicationID("far")}}
	records := []*kgo.Record{{}, {}, {}, far}
	must(t, j.Send(ctx, "q", records...).FirstErr())
	held, err := j.Receive(ctx, "q", queue.ReceiveOptions{Group: "a", Max: 2, Wait: 20 * time.Second})
	if err != nil || len(held) != 2 || len(j.Acknowledge(ctx, held[1].Receipt)) > 0 {
		t.Fatal(held, err)
	}
	j.wantCancel(queue.IDOf(records[0]), "[b] [] false group a: a worker has received it")
	j.wantCancel(queue.IDOf(records[1]), "[b] [a] false <nil>")
	j.wantCancel(queue.IDOf(far), "[a b] [] false <nil>")
	j.wantCancel(queue.IDOf(far), "[] [a b] false it is done, or was cancelled before")
	j.wantCancel(queue.ID{Queue: "q", Place: queue.Place{Offset: 4}}, "[] [] false there is no such message")
	j.wantCancel(queue.ID{Queue: "q", Place: queue.Place{Partition: 1}}, "[] [] false there is no such message")
	if left, err := j.Receive(ctx, "q", queue.ReceiveOptions{Group: "b", Max: 9, Wait: 20 * time.Second}); err != nil || len(left) != 1 || left[0].Offset != 2 {
		t.Errorf("group b gets %v, %v", left, err)
	}
	if err := j.Send(ctx, "q", far).FirstErr(); err != nil || far.Offset != 4 {
		t.Errorf("the id of a cancelled message is not free: offset %d, %v", far.Offset, err)
	}
}

func TestCancelByMessageID(t *testing.T) {
	j := startJobs(t)
	j.sqs("CreateQueue", `{"QueueName":"q"}`, "")
	sent := j.sqs("SendMessage", `{"QueueUrl":"q","MessageBody":"first"}`, "")["MessageId"].(string)
	j.sqs("SendMessage", `{"QueueUrl":"q","MessageBody":"second"}`, "")
	found, err := j.FindMessageIDs(within(t), "q", sent, "00000000-0000-0000-0000-000000000000")
	if err != nil || len(found) != 1 {
		t.Fatal(found, err)
	}
	j.wantCancel(found[sent], "[q] [] false <nil>")
	j.sqs("ReceiveMessage", `{"QueueUrl":"q","WaitTimeSeconds":20}`, "second")
}

// edited is a client whose answers a test can change.
type edited struct {
	kmsg.Requestor
	edit func(kmsg.Response) error
}

func (e edited) Broker(int) edited { return e } // the cluster has one

func (e edited) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp, err := e.Requestor.Request(ctx, req)
	if err == nil {
		err = e.edit(resp)
	}
	return resp, err
}

func startEdited(t *testing.T, edit func(kmsg.Response) error) jobs {
	t.Helper()
	t.Parallel()
	client, err := kgo.NewClient(kgo.SeedBrokers(inProcess(t, 1, func(*config.Config) {})[0].Addr()))
	must(t, err)
	t.Cleanup(client.Close)
	return jobs{T: t, Queues: queue.New(edited{client, edit})}
}

func TestCancelAfterALostAnswer(t *testing.T) {
	var lost atomic.Bool
	j := startEdited(t, func(resp kmsg.Response) error {
		if _, ok := resp.(*kmsg.ShareAcknowledgeResponse); ok && !lost.Swap(true) {
			return io.ErrUnexpectedEOF
		}
		return nil
	})
	_, err := j.Create(within(t), queue.Spec{Name: "q", Partitions: 1})
	must(t, err)
	must(t, j.Send(within(t), "q", &kgo.Record{}).FirstErr())
	j.wantCancel(queue.ID{Queue: "q"}, "[q] [] true <nil>")
}
