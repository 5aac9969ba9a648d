package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/exit"
	"balsa/internal/human"
)

// A full disk makes producers fail, so the status names it, and the exit code says so.
func TestClusterStatusNamesFullDisks(t *testing.T) {
	k := newKafka(t, kfake.SeedTopics(1, "log"))
	usable := int64(1)
	k.cluster.ControlKey(int16(kmsg.DescribeLogDirs), func(req kmsg.Request) (kmsg.Response, error, bool) {
		k.cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeLogDirsResponse)
		dir := kmsg.NewDescribeLogDirsResponseDir()
		dir.Dir, dir.TotalBytes, dir.UsableBytes = "/data", 1000, usable
		resp.Dirs = append(resp.Dirs, dir)
		return resp, nil, true
	})
	k.must("", "cluster", "status")
	usable = 0
	stdout, _, code := k.balsa("", "cluster", "status")
	if code != exit.Failed || !strings.Contains(stdout, "problem: the disk of node 0 is full (/data)") {
		t.Errorf("exit code %d, %s", code, stdout)
	}
}

// A node can leave the metadata while the command asks the others.
func TestProbeFailureOfForgottenNode(t *testing.T) {
	k := newKafka(t)
	client, err := (&connect.Connection{Brokers: k.cluster.ListenAddrs(), Timeout: human.Day}).Dial(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	nodes := map[int32]*nodeStatus{99: {ID: 99}}
	if probe(t.Context(), client, nodes); nodes[99].State != "down: no heartbeats" {
		t.Errorf("node 99 is %s", nodes[99].State)
	}
}

// Fewer replicas in sync than min.insync.replicas is more than a risk: producers with acks=all fail
// already.
func TestClusterStatusNamesUnwritablePartitions(t *testing.T) {
	k := newKafka(t)
	k.must("", "topic", "create", "log", "-p", "2", "-r", "3", "--config", "min.insync.replicas=2")
	status := clusterStatus{Troubled: []troubledPartition{
		{Topic: "log", Partition: 0, Leader: 1, Replicas: []int32{0, 1, 2}, ISR: []int32{1}},
		{Topic: "log", Partition: 1, Leader: 1, Replicas: []int32{0, 1, 2}, ISR: []int32{1, 2}},
	}}
	admin, ctx, done, err := (&connect.Connection{Brokers: k.cluster.ListenAddrs(), Timeout: human.Day}).Admin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer done()
	status.countUnwritable(ctx, admin)
	if status.Unwritable != 1 {
		t.Errorf("%d partitions with fewer than 2 replicas in sync, want 1", status.Unwritable)
	}
}
