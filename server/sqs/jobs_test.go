package sqs

import (
	"bytes"
	"encoding/json/v2"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/jsonform"
	"balsa/protocol/rules/schedule"
)

// A worker can pass on a message with ten attributes of its own.
func TestNameAndTickOfAScheduleAreAttributes(t *testing.T) {
	c := newClient(t, newCluster())
	c.do("CreateQueue", `{"QueueName":"q"}`)
	c.do("CreateQueue", `{"QueueName":"q.fifo","Attributes":{"FifoQueue":"true"}}`)
	d := schedule.Definition{Headers: map[string]string{}}
	for _, name := range "abcdefghij" {
		d.Headers[string(name)] = "x"
	}
	for _, name := range []string{"q", "q.fifo"} {
		record := &kgo.Record{Value: []byte("build")}
		for _, h := range d.TickHeaders("nightly", time.Unix(0, 0)) {
			record.Headers = append(record.Headers, kgo.RecordHeader{Key: h.Name, Value: []byte(h.Value)})
		}
		c.cluster.Send(t.Context(), name, record)
		answer := c.do("ReceiveMessage", `{"QueueUrl":"`+name+`","MessageAttributeNames":["All"]}`)
		m := answer["Messages"].([]any)[0].(map[string]any)
		text, err := json.Marshal(m["MessageAttributes"], jsonform.Stable)
		if err != nil || !bytes.Contains(text, []byte(`"nightly"`)) || !bytes.Contains(text, []byte(`"1970-01-01T00:00:00Z"`)) {
			t.Errorf("%s: %s, %v", name, text, err)
		}
		const send = `{"QueueUrl":"q","MessageBody":"x","MessageAttributes":{%s%s}`
		sent := c.do("SendMessage", fmt.Sprintf(send, "", text[1:]))
		if sent["MD5OfMessageAttributes"] != m["MD5OfMessageAttributes"] {
			t.Errorf("%s: received %v, sent %v", name, m, sent)
		}
		eleventh := `"k":{"DataType":"String","StringValue":"x"},`
		c.refused("InvalidParameterValueException", "SendMessage", fmt.Sprintf(send, eleventh, text[1:]))
	}
}
