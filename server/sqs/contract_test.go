package sqs

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
)

// wantAttribute checks one attribute of a queue.
func (c *client) wantAttribute(queue, name, want string) {
	c.Helper()
	got := c.do("GetQueueAttributes", `{"QueueUrl":"`+queue+`","AttributeNames":["All"]}`)["Attributes"].(map[string]any)[name]
	if got != want {
		c.Errorf("%s of %s is %v, want %s", name, queue, got, want)
	}
}

func TestEncryptionIsClaimedOnlyOnTheOperatorsWord(t *testing.T) {
	c := newClient(t, newCluster())
	const create = `{"QueueName":"q","Attributes":{"SqsManagedSseEnabled":"true","KmsDataKeyReusePeriodSeconds":"300"}}`
	c.refused("InvalidAttributeValue", "CreateQueue", create)
	c.handler.config.DiskEncrypted = true
	c.do("CreateQueue", create)
	c.do("CreateQueue", create)
	c.wantAttribute("q", attrSSE, "true")
	c.wantAttribute("q", attrKeyReuse, "300")
	c.refused("InvalidAttributeValue", "SetQueueAttributes", `{"QueueUrl":"q","Attributes":{"KmsMasterKeyId":"alias/aws/sqs"}}`)
	c.handler.config.DiskEncrypted = false
	c.wantAttribute("q", attrSSE, "false")
}

func TestVisibilityOfZeroYieldsToTheGroupsConfig(t *testing.T) {
	c := newClient(t, newCluster())
	c.do("CreateQueue", `{"QueueName":"q","Attributes":{"VisibilityTimeout":"0"}}`)
	c.wantAttribute("q", attrVisibility, "0")
	c.refused("QueueNameExists", "CreateQueue", `{"QueueName":"q","Attributes":{"VisibilityTimeout":"1"}}`)
	c.cluster.groups["q"][queue.ConfigVisibility] = "5000"
	c.wantAttribute("q", attrVisibility, "5")
}

func TestLimitsOfFifoQueues(t *testing.T) {
	c := newClient(t, newCluster())
	c.refused("InvalidAttributeValue", "CreateQueue", `{"QueueName":"q.fifo","Attributes":{"FifoQueue":"true","FifoThroughputLimit":"perMessageGroupId"}}`)
	c.do("CreateQueue", `{"QueueName":"q.fifo","Attributes":{"FifoQueue":"true","FifoThroughputLimit":"perMessageGroupId","DeduplicationScope":"messageGroup"}}`)
	c.refused("InvalidAttributeValue", "SetQueueAttributes", `{"QueueUrl":"q.fifo","Attributes":{"DeduplicationScope":"queue"}}`)
	if got := c.cluster.groups["q.fifo"][queue.ConfigMaxInFlight]; got != "120000" {
		t.Errorf("%s messages in flight", got)
	}
}

func TestLateEntryOfABatch(t *testing.T) {
	c := newClient(t, newCluster())
	c.do("CreateQueue", `{"QueueName":"q"}`)
	c.cluster.expired = true
	receipt := queue.Receipt{Topic: "q", Group: "q", Member: queueing.DetachedPrefix + "m"}
	answer := c.do("ChangeMessageVisibilityBatch", `{"QueueUrl":"q","Entries":[{"Id":"late","ReceiptHandle":"`+receipt.String()+`"}]}`)
	if got := fmt.Sprint(answer["Failed"]); !strings.Contains(got, "Code:ReceiptHandleIsInvalid") {
		t.Error(got)
	}
}

func TestNumbersAreDecimal(t *testing.T) {
	c := newClient(t, newCluster())
	c.do("CreateQueue", `{"QueueName":"q"}`)
	for number, valid := range map[string]bool{"-1.5e3": true, "NaN": false, "Inf": false, "0x1p4": false} {
		_, failed := c.ask("SendMessage", `{"QueueUrl":"q","MessageBody":"x","MessageAttributes":{"n":{"DataType":"Number","StringValue":"`+number+`"}}}`)
		if (failed == "") != valid {
			t.Errorf("%s: %q", number, failed)
		}
	}
}

func TestSilentMoveFailsAlthoughTheClockWasSetBack(t *testing.T) {
	now := time.Now()
	if m := (move{Status: moveRunning, Updated: now.Add(time.Hour).UnixMilli()}).current(now); m.active() {
		t.Errorf("%+v", m)
	}
}

func TestRetentionIsThatOfAPolicy(t *testing.T) {
	s := queue.Settings{Topic: map[string]string{queue.ConfigCleanupPolicy: queue.AckPolicy}, PolicyTTL: "120000"}
	if got := configured("q", s, Extras{})[attrRetention]; got != "120" {
		t.Errorf("%s is %q", attrRetention, got)
	}
}
