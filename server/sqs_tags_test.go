package server

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
)

// Each call of roles.sqs has a handler of its own, as the calls at different nodes do.
func TestConcurrentTagsAreAllKept(t *testing.T) {
	r := startRoles(t)
	r.want("create", r.sqs("root", "CreateQueue", `{"QueueName":"tagged"}`), http.StatusOK, "tagged")
	const calls = 20
	var tagging sync.WaitGroup
	for i := range calls {
		tagging.Go(func() {
			request := fmt.Sprintf(`{"QueueUrl":"tagged","Tags":{"tag%d":"kept"}}`, i)
			r.want("tag", r.sqs("root", "TagQueue", request), http.StatusOK, "")
		})
	}
	tagging.Wait()
	if tags := r.sqs("root", "ListQueueTags", `{"QueueUrl":"tagged"}`); strings.Count(tags, "kept") != calls {
		t.Error(tags)
	}
}
