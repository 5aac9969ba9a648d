package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/queue"
)

// A mistake in the options, or a broker that fails half-way, leaves neither topics nor groups
// behind.
func TestQueueCreateIsWholeOrNothing(t *testing.T) {
	k := newQueues(t)
	nothing := func(after string) {
		t.Helper()
		if left := k.must("", "topic", "list", "-o", "json") + k.must("", "group", "list", "-o", "json"); left != "[]\n[]\n" {
			t.Errorf("after %s there is %s", after, left)
		}
	}
	k.cluster.ControlKey(int16(kmsg.IncrementalAlterConfigs), func(req kmsg.Request) (kmsg.Response, error, bool) {
		k.cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.IncrementalAlterConfigsResponse)
		for _, asked := range req.(*kmsg.IncrementalAlterConfigsRequest).Resources {
			for _, config := range asked.Configs {
				if config.Name == queue.ConfigVisibility && config.Value != nil && *config.Value == "1" {
					resource := kmsg.NewIncrementalAlterConfigsResponseResource()
					resource.ResourceType, resource.ResourceName = asked.ResourceType, asked.ResourceName
					resource.ErrorCode, resource.ErrorMessage = kerr.InvalidConfig.Code, kmsg.StringPtr(config.Name+" must be at least 1000")
					resp.Resources = append(resp.Resources, resource)
				}
			}
		}
		return resp, nil, len(resp.Resources) > 0
	})
	k.try("", "queue", "create", "jobs", "--dead-letters", "--visibility", "1ms").exits(cli.ExitUsage, "--visibility")
	nothing("a visibility that is too short")
	k.must("", "topic", "create", "log")
	k.try("", "queue", "create", "log", "--dead-letters").exits(cli.ExitFailed)
	k.must("", "topic", "delete", "log")
	nothing("a topic of that name")

	k.cluster.ControlKey(int16(kmsg.ShareGroupHeartbeat), func(req kmsg.Request) (kmsg.Response, error, bool) {
		k.cluster.KeepControl()
		if r := req.(*kmsg.ShareGroupHeartbeatRequest); r.GroupID == "push" {
			resp := r.ResponseKind().(*kmsg.ShareGroupHeartbeatResponse)
			resp.ErrorCode = kerr.GroupMaxSizeReached.Code
			return resp, nil, true
		}
		return nil, nil, false
	})
	k.try("", "queue", "create", "jobs", "-g", "mail", "-g", "push", "--dead-letters").
		exits(cli.ExitFailed, "nothing is created")
	nothing("a group that cannot be made")

	// With --if-not-exists others may use the queue already.
	k.try("", "queue", "create", "jobs", "-g", "mail", "-g", "push", "--if-not-exists").
		exits(cli.ExitFailed, "goes on where it stopped")
	if left := k.must("", "topic", "list"); !strings.Contains(left, "jobs") {
		t.Errorf("the queue was deleted: %s", left)
	}
}
