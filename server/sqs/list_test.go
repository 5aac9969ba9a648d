package sqs

import (
	"fmt"
	"testing"
	"testing/synctest"
)

func TestLongListsAreThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClient(t, newCluster())
		for i := range longList {
			c.do("CreateQueue", fmt.Sprintf(`{"QueueName":"q%d"}`, i))
		}
		held := make(chan struct{})
		go func() { _ = c.handler.lists.Run(t.Context(), 0, func() bool { <-held; return false }) }()
		synctest.Wait()
		c.do("ListQueues", fmt.Sprintf(`{"MaxResults":%d}`, longList-1))
		listed := make(chan map[string]any, 1)
		go func() { listed <- c.do("ListQueues", `{}`) }()
		synctest.Wait()
		if len(listed) != 0 {
			t.Error("a long list is answered without a time slice")
		}
		close(held)
		if urls, _ := (<-listed)["QueueUrls"].([]any); len(urls) != longList {
			t.Errorf("the list has %d queues", len(urls))
		}
	})
}
