package wire

import (
	"encoding/json/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

// eachBody runs a benchmark with one message and with ten, whose bodies are plain or are JSON. The
// latter have many escapes.
func eachBody(b *testing.B, run func(b *testing.B, body string, count int)) {
	const plain, escaped = "abcdefghijklmnopqrstuvwx,", `{"id": 1, "name": "abc"},`
	for _, c := range []struct {
		name, body string
		count      int
	}{
		{"1kB", strings.Repeat(plain, 40), 1},
		{"1kB-JSON", strings.Repeat(escaped, 40), 1},
		{"10x100B", strings.Repeat(plain, 4), 10},
		{"10x1kB-JSON", strings.Repeat(escaped, 40), 10},
		{"256kB", strings.Repeat(plain, 10_000), 1},
		{"256kB-JSON", strings.Repeat(escaped, 10_000), 1},
	} {
		b.Run(c.name, func(b *testing.B) {
			b.ReportAllocs()
			run(b, c.body, c.count)
		})
	}
}

// discarded is a response that nobody reads.
type discarded struct{ header http.Header }

func (d discarded) Header() http.Header       { return d.header }
func (discarded) Write(p []byte) (int, error) { return len(p), nil }
func (discarded) WriteHeader(int)             {}

func BenchmarkDecodeSend(b *testing.B) {
	eachBody(b, func(b *testing.B, body string, count int) {
		action, request := "SendMessage", map[string]any{"QueueUrl": ordersURL, "MessageBody": body}
		if count > 1 {
			entries := slices.Repeat([]map[string]string{{"Id": "1", "MessageBody": body}}, count)
			action, request = "SendMessageBatch", map[string]any{"QueueUrl": ordersURL, "Entries": entries}
		}
		text, err := json.Marshal(request)
		if err != nil {
			b.Fatal(err)
		}
		r := httptest.NewRequest(http.MethodPost, "/", nil)
		r.Header.Set("X-Amz-Target", "AmazonSQS."+action)
		for b.Loop() {
			if _, err := Decode(r, text); err != nil {
				b.Fatal(err)
			}
		}
	})
}

func BenchmarkRespondReceive(b *testing.B) {
	eachBody(b, func(b *testing.B, body string, count int) {
		m := Message{MessageId: "m-1", ReceiptHandle: "r", Body: body, Attributes: attributes}
		result := &ReceiveMessageResult{Messages: slices.Repeat([]Message{m}, count)}
		call, w := Call{Action: "ReceiveMessage", RequestID: "id", json: true}, discarded{http.Header{}}
		for b.Loop() {
			call.Respond(w, result)
		}
	})
}
