package wire

import (
	"encoding/json/jsontext"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http/httptest"
	"strings"
	"testing"

	"balsa/internal/jsonform"
	"balsa/internal/testenv"
)

var (
	sentOne    = SendMessageBatchResultEntry{Id: "1", MessageId: "m-1", MD5OfMessageBody: "b", MD5OfMessageAttributes: "a", MD5OfMessageSystemAttributes: "s", SequenceNumber: "00000000000000000007"}
	failedTwo  = BatchResultErrorEntry{Id: "2", SenderFault: true, Code: "InvalidParameterValue", Message: "too <long>"}
	queueURLs  = []string{"http://h/0/a", "http://h/0/b"}
	attributes = map[string]string{"DelaySeconds": "0", "QueueArn": ordersARN}
)

// responses are results in the order of the golden file, with the action that they answer.
var responses = []struct {
	action string
	result any
}{
	{"SendMessage", &SendMessageResult{MD5OfMessageBody: "b", MessageId: "m-1"}},
	{"SendMessageBatch", &SendMessageBatchResult{Successful: []SendMessageBatchResultEntry{sentOne}, Failed: []BatchResultErrorEntry{failedTwo}}},
	{"ReceiveMessage", &ReceiveMessageResult{}},
	{"ReceiveMessage", &ReceiveMessageResult{Messages: []Message{
		{
			MessageId: "m-1", ReceiptHandle: "r", MD5OfBody: "b", Body: "\"a\" <b> & \\\r\n\tü \x01 \xff", Attributes: map[string]string{"SentTimestamp": "1", "ApproximateReceiveCount": "2"},
			MD5OfMessageAttributes: "a", MessageAttributes: someAttributes,
		},
		{MessageId: "m-2", MessageAttributes: map[string]MessageAttributeValue{"no text": {DataType: "String"}, "no bytes": {DataType: "Binary.x"}}},
	}}},
	{"DeleteMessage", nil},
	{"DeleteMessageBatch", &DeleteMessageBatchResult{Successful: []DeleteMessageBatchResultEntry{{"1"}}, Failed: []BatchResultErrorEntry{{Id: "2", Code: "InternalFailure"}}}},
	{"ChangeMessageVisibility", nil},
	{"ChangeMessageVisibilityBatch", &ChangeMessageVisibilityBatchResult{Successful: []ChangeMessageVisibilityBatchResultEntry{{"1"}, {"2"}}}},
	{"CreateQueue", &CreateQueueResult{queueURLs[0]}},
	{"GetQueueUrl", &GetQueueUrlResult{queueURLs[0]}},
	{"ListQueues", &ListQueuesResult{}},
	{"ListQueues", &ListQueuesResult{QueueUrls: queueURLs, NextToken: "t"}},
	{"GetQueueAttributes", &GetQueueAttributesResult{attributes}},
	{"ListDeadLetterSourceQueues", &ListDeadLetterSourceQueuesResult{QueueUrls: []string{}}},
	{"ListDeadLetterSourceQueues", &ListDeadLetterSourceQueuesResult{QueueUrls: queueURLs}},
	{"ListQueueTags", &ListQueueTagsResult{map[string]string{"team": "a", "env": "b"}}},
	{"StartMessageMoveTask", &StartMessageMoveTaskResult{"h"}},
	{"CancelMessageMoveTask", &CancelMessageMoveTaskResult{}},
	{"ListMessageMoveTasks", &ListMessageMoveTasksResult{[]ListMessageMoveTasksResultEntry{
		{TaskHandle: "h", Status: "RUNNING", SourceArn: deadARN, MaxNumberOfMessagesPerSecond: new(5), ApproximateNumberOfMessagesToMove: new(int64(9)), StartedTimestamp: 1_700_000_000_000},
	}}},
}

// TestResponses compares all responses with testdata/responses.txt. The SDKs that are recorded there
// read them as they are; see that again if the file changes.
func TestResponses(t *testing.T) {
	var got strings.Builder
	for _, response := range responses {
		for _, isJSON := range []bool{true, false} {
			call := Call{Action: response.action, RequestID: "id", json: isJSON}
			w := httptest.NewRecorder()
			call.Respond(w, response.result)
			show(t, &got, response.action, w)
		}
	}
	for _, refused := range []*Error{QueueDoesNotExist, InternalError.With("disk <full>\x00")} {
		for _, isJSON := range []bool{true, false} {
			call := Call{RequestID: "id", json: isJSON}
			w := httptest.NewRecorder()
			call.Refuse(w, refused)
			show(t, &got, refused.Type, w)
		}
	}
	testenv.Golden(t, "testdata/responses.txt", got.String())
}

// show writes a response to the golden file, and checks that it is well formed.
func show(t *testing.T, to io.Writer, title string, w *httptest.ResponseRecorder) {
	t.Helper()
	header, body := w.Header(), w.Body.Bytes()
	fmt.Fprintf(to, "== %s: %d %s", title, w.Code, header.Get("Content-Type"))
	if code := header.Get("X-Amzn-Query-Error"); code != "" {
		fmt.Fprintf(to, " %s", code)
	}
	fmt.Fprintf(to, "\n%s\n", body)
	if header.Get("X-Amzn-Requestid") != "id" || header.Get("Content-Length") != fmt.Sprint(len(body)) {
		t.Errorf("%s: header %v", title, header)
	}
	if header.Get("Content-Type") != "text/xml" {
		if !jsontext.Value(body).IsValid(jsonform.Lenient) {
			t.Errorf("%s: not valid JSON: %s", title, body)
		}
		return
	}
	for decoder := xml.NewDecoder(w.Body); ; {
		if _, err := decoder.Token(); errors.Is(err, io.EOF) {
			return
		} else if err != nil {
			t.Errorf("%s: %v in %s", title, err, body)
			return
		}
	}
}

// Every error has a name for both protocols, and a status that fits its fault.
func TestErrors(t *testing.T) {
	if !errors.Is(QueueDoesNotExist.With("other"), QueueDoesNotExist) || errors.Is(QueueDoesNotExist, QueueNameExists) {
		t.Error("errors are compared by their type")
	}
	if !QueueDoesNotExist.SenderFault() || ServiceUnavailable.SenderFault() {
		t.Error("a status from 500 on is the server's fault")
	}
	if got := QueueDoesNotExist.With("no %s", "queue").Error(); got != "AWS.SimpleQueueService.NonExistentQueue: no queue" {
		t.Errorf("Error() = %s", got)
	}
}
