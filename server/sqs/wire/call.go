package wire

import (
	"net/http"
	"reflect"
	"strconv"
	"strings"
	"uuid"
)

// requests has the description of each action's request, by the name of the action.
var requests = func() map[string]*structure {
	all := map[string]*structure{}
	for _, request := range []any{
		AddPermissionRequest{},
		CancelMessageMoveTaskRequest{},
		ChangeMessageVisibilityRequest{},
		ChangeMessageVisibilityBatchRequest{},
		CreateQueueRequest{},
		DeleteMessageRequest{},
		DeleteMessageBatchRequest{},
		DeleteQueueRequest{},
		GetQueueAttributesRequest{},
		GetQueueUrlRequest{},
		ListDeadLetterSourceQueuesRequest{},
		ListMessageMoveTasksRequest{},
		ListQueueTagsRequest{},
		ListQueuesRequest{},
		PurgeQueueRequest{},
		ReceiveMessageRequest{},
		RemovePermissionRequest{},
		SendMessageRequest{},
		SendMessageBatchRequest{},
		SetQueueAttributesRequest{},
		StartMessageMoveTaskRequest{},
		TagQueueRequest{},
		UntagQueueRequest{},
	} {
		t := reflect.TypeOf(request)
		all[strings.TrimSuffix(t.Name(), "Request")] = describe(t)
	}
	return all
}()

// results has the descriptions of the results that actions return.
var results = func() map[reflect.Type]*structure {
	all := map[reflect.Type]*structure{}
	for _, result := range []any{
		CancelMessageMoveTaskResult{},
		ChangeMessageVisibilityBatchResult{},
		CreateQueueResult{},
		DeleteMessageBatchResult{},
		GetQueueAttributesResult{},
		GetQueueUrlResult{},
		ListDeadLetterSourceQueuesResult{},
		ListMessageMoveTasksResult{},
		ListQueueTagsResult{},
		ListQueuesResult{},
		ReceiveMessageResult{},
		SendMessageResult{},
		SendMessageBatchResult{},
		StartMessageMoveTaskResult{},
	} {
		all[reflect.TypeOf(result)] = describe(reflect.TypeOf(result))
	}
	return all
}()

// Call is one request of a client.
type Call struct {
	Action    string // such as SendMessage; empty if it is unknown
	Request   any    // such as *SendMessageRequest
	RequestID string // random; the client gets it with the answer

	json bool // the protocol
}

// Decode reads a request, whose body the caller has read. The Call is never nil: if there is an
// error, which is always an *Error, call Refuse with it.
//
// A request without a QueueUrl gets the path of its URL, if that is not the root: some clients send
// requests to the URL of the queue.
func Decode(r *http.Request, body []byte) (*Call, error) {
	target, contentType := r.Header.Get("X-Amz-Target"), r.Header.Get("Content-Type")
	c := &Call{
		RequestID: uuid.NewV4().String(),
		json:      target != "" || strings.HasPrefix(contentType, "application/x-amz-json"),
	}
	if c.json {
		return c, c.decodeJSON(r, strings.TrimPrefix(target, "AmazonSQS."), body)
	}
	return c, c.decodeQuery(r, body)
}

func (c *Call) decodeJSON(r *http.Request, action string, body []byte) error {
	description := requests[action]
	if description == nil {
		return UnknownOperation.With("The operation %.100q is unknown.", action)
	}
	request := reflect.New(description.kind)
	if err := readJSON(body, description, request.Elem()); err != nil {
		return SerializationException.With("The request is malformed: %v.", err)
	}
	return c.accept(r, action, request)
}

func (c *Call) decodeQuery(r *http.Request, body []byte) error {
	form, err := parseForm(r.URL.RawQuery, string(body))
	if err != nil {
		return InvalidParameterValue.With("The request is malformed: %v.", err)
	}
	action := form.get("Action")
	description := requests[action]
	switch {
	case action == "":
		return UnknownOperation.With("The request has no Action.")
	case description == nil:
		return InvalidAction.With("The action %.100s is not valid for this endpoint.", action)
	}
	request := reflect.New(description.kind)
	if err := form.structure(description, request.Elem()); err != nil {
		return InvalidParameterValue.With("The request is malformed: %v.", err)
	}
	return c.accept(r, action, request)
}

// accept completes the Call with a request that was read, unless it lacks a parameter.
func (c *Call) accept(r *http.Request, action string, request reflect.Value) error {
	name := requests[action].missing(request.Elem())
	if name == "QueueUrl" && r.URL.Path != "/" {
		request.Elem().FieldByName(name).SetString(r.URL.Path)
		name = requests[action].missing(request.Elem())
	}
	if name != "" {
		return MissingParameter.With("The request must contain the parameter %s.", name)
	}
	c.Action, c.Request = action, request.Interface()
	return nil
}

// Respond answers the request. The result is a pointer, such as *SendMessageResult, or nil if the
// action has none.
func (c *Call) Respond(w http.ResponseWriter, result any) {
	var s *structure
	var v reflect.Value
	if result != nil {
		v = reflect.ValueOf(result).Elem()
		s = results[v.Type()]
	}
	if !c.json {
		var x xmlWriter
		x.response(c.Action, c.RequestID, s, v)
		c.write(w, http.StatusOK, x.Bytes())
		return
	}
	body := []byte("{}")
	if s != nil {
		body = s.appendJSON(nil, v)
	}
	c.write(w, http.StatusOK, body)
}

// Refuse answers the request with an error.
func (c *Call) Refuse(w http.ResponseWriter, err *Error) {
	if !c.json {
		var x xmlWriter
		x.refusal(err, c.RequestID)
		c.write(w, err.Status, x.Bytes())
		return
	}
	fault := ";Sender"
	if !err.SenderFault() {
		fault = ";Receiver"
	}
	w.Header().Set("X-Amzn-Query-Error", err.Code+fault)
	body := appendJSONText([]byte(`{"__type":`), "com.amazonaws.sqs#"+err.Type)
	body = appendJSONText(append(body, `,"message":`...), err.Message)
	c.write(w, err.Status, append(body, '}'))
}

func (c *Call) write(w http.ResponseWriter, status int, body []byte) {
	header := w.Header()
	header.Set("Content-Type", "text/xml")
	if c.json {
		header.Set("Content-Type", "application/x-amz-json-1.0")
	}
	header.Set("Content-Length", strconv.Itoa(len(body)))
	header.Set("X-Amzn-Requestid", c.RequestID)
	w.WriteHeader(status)
	_, _ = w.Write(body) // a client that has gone needs no answer
}
