package wire

import (
	"encoding/json/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"reflect"
	"testing"

	"balsa/internal/jsonform"
)

// FuzzDecodeJSON checks that requests are read as encoding/json reads them.
func FuzzDecodeJSON(f *testing.F) {
	for _, client := range []string{"boto3", "javascript"} {
		requests, bodies := recorded(f, client)
		for i, request := range requests {
			f.Add(request.Header.Get("X-Amz-Target"), bodies[i])
		}
	}
	f.Add("AmazonSQS.SendMessage", []byte(`{"QueueUrl":"q","MessageBody":"\"\\\/\b\f\n\r\t\u00fc\ud83d\ude00","x":[{"a":[1e5,-0.5,true,null]}]}`))
	f.Fuzz(func(t *testing.T, target string, body []byte) {
		r := httptest.NewRequest(http.MethodPost, "/", nil)
		r.Header.Set("X-Amz-Target", target)
		sent := string(body)
		call, err := Decode(r, body)
		if string(body) != sent {
			t.Fatalf("the body was changed to %q", body)
		}
		checkCall(t, call, err)
		if err != nil {
			return
		}
		var members map[string]any
		if err := json.Unmarshal(body, &members, jsonform.Lenient); err != nil {
			t.Fatalf("a request was taken that is no JSON: %v", err)
		}
		if send, ok := call.Request.(*SendMessageRequest); ok && members["MessageBody"] != nil && members["MessageBody"] != send.MessageBody {
			t.Errorf("MessageBody = %q, want %q", send.MessageBody, members["MessageBody"])
		}
	})
}

func FuzzDecodeQuery(f *testing.F) {
	requests, bodies := recorded(f, "boto3-query")
	for i := range requests {
		f.Add("", bodies[i])
	}
	f.Add("Action=SetQueueAttributes&QueueUrl=q", []byte("Attribute.Name=DelaySeconds&Attribute.Value=5&Attribute.1.Name=a&Tag.1.2.3.4.5.6.7=x"))
	f.Fuzz(func(t *testing.T, query string, body []byte) {
		r := &http.Request{Method: http.MethodPost, URL: &url.URL{Path: "/0/orders", RawQuery: query}}
		call, err := Decode(r, body)
		checkCall(t, call, err)
	})
}

// checkCall checks that a Call can answer. It writes the request and reads it again: the JSON that is
// written for both must be the same.
func checkCall(t *testing.T, call *Call, err error) {
	t.Helper()
	if err != nil {
		call.Refuse(httptest.NewRecorder(), err.(*Error))
		return
	}
	s, request := requests[call.Action], reflect.ValueOf(call.Request).Elem()
	text := s.appendJSON(nil, request)
	again := reflect.New(s.kind).Elem()
	if err := readJSON(text, s, again); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	if second := s.appendJSON(nil, again); string(second) != string(text) {
		t.Errorf("the request changed:\n%s\n%s", text, second)
	}
}
