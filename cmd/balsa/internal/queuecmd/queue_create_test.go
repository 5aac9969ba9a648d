package queuecmd_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/protocol/queue"
)

// A mistake in the options, or a broker that fails half-way, leaves neither topics nor groups
// behind.
func TestQueueCreateIsWholeOrNothing(t *testing.T) {
	k := clitest.NewQueues(t)
	nothing := func(after string) {
		t.Helper()
		if left := k.Must(
			"", "topic", "list", "-o", "json",
		) + k.Must(
			"", "group", "list", "-o", "json",
		); left != "[]\n[]\n" {
			t.Errorf("after %s there is %s", after, left)
		}
	}
	k.Cluster.ControlKey(int16(kmsg.IncrementalAlterConfigs), func(req kmsg.Request) (kmsg.Response, error, bool) {
		k.Cluster.KeepControl()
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
	k.Try("", "queue", "create", "jobs", "--dead-letters", "--visibility", "1ms").Exits(cli.ExitUsage, "--visibility")
	nothing("a visibility that is too short")
	k.Must("", "topic", "create", "log")
	k.Try("", "queue", "create", "log", "--dead-letters").Exits(cli.ExitFailed)
	k.Must("", "topic", "delete", "log")
	nothing("a topic of that name")

	k.Cluster.ControlKey(int16(kmsg.ShareGroupHeartbeat), func(req kmsg.Request) (kmsg.Response, error, bool) {
		k.Cluster.KeepControl()
		if r := req.(*kmsg.ShareGroupHeartbeatRequest); r.GroupID == "push" {
			resp := r.ResponseKind().(*kmsg.ShareGroupHeartbeatResponse)
			resp.ErrorCode = kerr.GroupMaxSizeReached.Code
			return resp, nil, true
		}
		return nil, nil, false
	})
	k.Try("", "queue", "create", "jobs", "-g", "mail", "-g", "push", "--dead-letters").
		Exits(cli.ExitFailed, "nothing is created")
	nothing("a group that cannot be made")

	// With --if-not-exists others may use the queue already.
	k.Try("", "queue", "create", "jobs", "-g", "mail", "-g", "push", "--if-not-exists").
		Exits(cli.ExitFailed, "goes on where it stopped")
	if left := k.Must("", "topic", "list"); !strings.Contains(left, "jobs") {
		t.Errorf("the queue was deleted: %s", left)
	}
}
