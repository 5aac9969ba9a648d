package server

import (
	"testing"

	"balsa/protocol/acl"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
	"balsa/server/access"
)

func TestActivityNeedsTheRightToDescribeEverythingInIt(t *testing.T) {
	d := newFrontEnds(t)
	d.allowPrefix("ada", "a-")
	root := d.createToken("root", true)
	for _, name := range []string{"a-own", "b-other"} {
		d.sqs(root, "CreateQueue", `{"QueueName":"`+name+`"}`)
		d.sqs(root, "ReceiveMessage", `{"QueueUrl":"`+name+`"}`)
	}
	stats := []queue.Stats{
		{Queue: "a-own", Group: "a-own"},
		{Queue: "b-other", Group: "b-other"},
		{Queue: "a-own", Group: "b-other"},
		{Queue: "a-own", Group: "a-own", Partitions: []queue.PartitionStats{{Topic: "b-other"}}},
		{Queue: "a-missing", Group: "a-own"},
	}
	for user, want := range map[string][]int64{"root": {1, 1, 0, 1, -1}, "ada": {1, -1, -1, -1, -1}} {
		ops := operator.Cluster{Client: d.server.Client(access.Caller{Principal: acl.User(user), Host: "/127.0.0.1"})}
		for i, a := range ops.QueueActivity(t.Context(), stats) {
			if a.Workers != want[i] || want[i] < 0 && len(a.List)+len(a.Samples) > 0 {
				t.Errorf("%s sees %+v of %+v, want %d workers", user, a, stats[i], want[i])
			}
		}
	}
}
