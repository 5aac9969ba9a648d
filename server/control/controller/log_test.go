package controller

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
)

func TestControllerLogsItsElectionAndDeletedTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var logged strings.Builder
		f := serving(t, 3)
		f.node(2).Logger = slog.New(slog.NewTextHandler(&logged, nil))
		defer f.run(t.Context())()
		f.mustCreate(1, "t")
		f.elect(2)
		synctest.Wait()
		req := kmsg.NewPtrDeleteTopicsRequest()
		req.Version, req.Topics = 6, []kmsg.DeleteTopicsRequestTopic{{Topic: new("t")}}
		if _, err := f.node(3).Do(t.Context(), acl.Anonymous, req); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		for _, line := range []string{`msg="this node is the controller"`, `msg="topic deleted" topic=t `} {
			if n := strings.Count(logged.String(), line); n != 1 {
				t.Errorf("%s is logged %d times in:\n%s", line, n, logged.String())
			}
		}
	})
}
