package wire

import (
	"errors"
	"fmt"
	"math"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
)

func decodeJSON(action, body string) (*Call, error) {
	r := httptest.NewRequest("POST", "/", nil)
	r.Header.Set("X-Amz-Target", "AmazonSQS."+action)
	return Decode(r, []byte(body))
}

func decodeQuery(target, body string) (*Call, error) {
	return Decode(httptest.NewRequest("POST", target, nil), []byte(body))
}

func TestDecodeRefusesWithItsErrors(t *testing.T) {
	long := strings.Repeat(`"a",`, maxElements)
	for _, test := range []struct {
		action, body string
		want         *Error
		message      string
	}{
		{"Fly", `{}`, UnknownOperation, `The operation "Fly" is unknown.`},
		{"", `{}`, UnknownOperation, `The operation "" is unknown.`},
		{"ListQueues", ``, SerializationException, "The request is malformed: the body is not a JSON object."},
		{"ListQueues", `[]`, SerializationException, "The request is malformed: the body is not a JSON object."},
		{"ListQueues", `{} x`, SerializationException, "The request is malformed: the body goes on after the JSON object, at byte 3."},
		{"ListQueues", `{"MaxResults": true}`, SerializationException, "The request is malformed: MaxResults: TRUE_VALUE can not be converted to an Integer."},
		{"ListQueues", `{"MaxResults": {}}`, SerializationException, "The request is malformed: MaxResults: Start of structure or map found where not expected."},
		{"ListQueues", `{"MaxResults": "ten"}`, SerializationException, "The request is malformed: MaxResults: STRING_VALUE can not be converted to an Integer."},
		{"ListQueues", `{"NextToken": 1}`, SerializationException, "The request is malformed: NextToken: NUMBER_VALUE can not be converted to a String."},
		{"ListQueues", `{"NextToken": []}`, SerializationException, "The request is malformed: NextToken: Start of list found where not expected."},
		{
			"ListQueues", `{"NextToken": }`, SerializationException,
			"The request is malformed: NextToken: is not valid JSON in UTF-8.",
		},
		{
			"ListQueues", `{"MaxResults": 01}`, SerializationException,
			"The request is malformed: is not valid JSON in UTF-8.",
		},
		{"UntagQueue", `{"TagKeys": "a"}`, SerializationException, "The request is malformed: TagKeys: STRING_VALUE can not be converted to a List."},
		{
			"ListQueues", `{"NextToken": "\ud800"}`, SerializationException,
			"The request is malformed: NextToken: is not valid JSON in UTF-8.",
		},
		{"ListQueues", `{"x": ` + strings.Repeat("[", 40) + strings.Repeat("]", 40) + `}`, SerializationException, "The request is malformed: x: is nested too deep."},
		{"SendMessage", `{"QueueUrl":"q"}`, MissingParameter, "The request must contain the parameter MessageBody."},
		{"SendMessage", `{"QueueUrl":"q","MessageBody":""}`, MissingParameter, "The request must contain the parameter MessageBody."},
		{"SendMessage", `{"MessageBody":"a"}`, MissingParameter, "The request must contain the parameter QueueUrl."},
		{"SendMessage", `{"MessageAttributes":{"a":{"BinaryValue":"?"}}}`, SerializationException, "The request is malformed: MessageAttributes: a: BinaryValue: is not in base64."},
		{"ChangeMessageVisibility", `{"QueueUrl":"q","ReceiptHandle":"r"}`, MissingParameter, "The request must contain the parameter VisibilityTimeout."},
		{"UntagQueue", `{"QueueUrl":"q","TagKeys":[` + long + `"a"]}`, SerializationException, "The request is malformed: TagKeys: has more than 256 elements."},
	} {
		call, err := decodeJSON(test.action, test.body)
		checkRefusal(t, test.action+" "+test.body, call, err, test.want, test.message)
	}
}

func TestDecodeQueryRefusesWithItsErrors(t *testing.T) {
	var long strings.Builder
	for i := range maxElements + 1 {
		fmt.Fprintf(&long, "&TagKey.%d=a", i+1)
	}
	for _, test := range []struct {
		body    string
		want    *Error
		message string
	}{
		{"", UnknownOperation, "The request has no Action."},
		{"Action=FooBar", InvalidAction, "The action FooBar is not valid for this endpoint."},
		{"Action=SendMessage&QueueUrl=q", MissingParameter, "The request must contain the parameter MessageBody."},
		{"Action=ListQueues&MaxResults=ten", InvalidParameterValue, "The request is malformed: MaxResults: STRING_VALUE can not be converted to an Integer."},
		{"Action=ListQueues&NextToken=%zz", InvalidParameterValue, "The request is malformed: NextToken is not well escaped."},
		{"Action=ListQueues&NextToken=%ff", InvalidParameterValue, "The request is malformed: NextToken is not in UTF-8."},
		{"Action=TagQueue&QueueUrl=q&Tag.1.Key=a", InvalidParameterValue, "The request is malformed: Tag: an element has no Value."},
		{"Action=UntagQueue&QueueUrl=q" + long.String(), InvalidParameterValue, "The request is malformed: TagKey: has more than 256 elements."},
		{strings.Repeat("a=b&", maxParameters) + "a", InvalidParameterValue, "The request is malformed: the request has more than 2000 parameters."},
	} {
		call, err := decodeQuery("/", test.body)
		checkRefusal(t, test.body, call, err, test.want, test.message)
	}
}

func checkRefusal(t *testing.T, request string, call *Call, err error, want *Error, message string) {
	t.Helper()
	got, ok := errors.AsType[*Error](err)
	if !ok || !errors.Is(got, want) || got.Message != message {
		t.Errorf("%.100s:\n got %v\nwant %v", request, err, want.With("%s", message))
	}
	if call == nil || call.Request != nil {
		t.Errorf("%.100s: call = %+v, want one without a request", request, call)
	}
}

func TestDecodeTakesWhatClientsSend(t *testing.T) {
	for _, test := range []struct {
		name string
		call func() (*Call, error)
		want any
	}{
		{"numbers as text", func() (*Call, error) {
			return decodeJSON("ReceiveMessage", `{"QueueUrl":"q","MaxNumberOfMessages":"10","WaitTimeSeconds":null,"Unknown":[{"a":[1e5,-0.5,true,null]}]}`)
		}, &ReceiveMessageRequest{QueueUrl: "q", MaxNumberOfMessages: new(10)}},
		{"numbers beyond integers", func() (*Call, error) {
			return decodeJSON("ReceiveMessage", `{"QueueUrl":"q","MaxNumberOfMessages":5.5,"WaitTimeSeconds":1e99,"VisibilityTimeout":-99999999999}`)
		}, &ReceiveMessageRequest{QueueUrl: "q", MaxNumberOfMessages: new(5), WaitTimeSeconds: new(math.MaxInt32), VisibilityTimeout: new(math.MinInt32)}},
		{"a batch with an entry that will fail alone", func() (*Call, error) {
			return decodeJSON("SendMessageBatch", `{"QueueUrl":"q","Entries":[{"Id":"1"}]}`)
		}, &SendMessageBatchRequest{QueueUrl: "q", Entries: []SendMessageBatchRequestEntry{{Id: "1"}}}},
		{"escapes", func() (*Call, error) {
			return decodeJSON("SendMessage", `{"QueueUrl":"q" , "MessageBody":"\"\\\/\b\f\n\r\t\u00fc\ud83d\ude00\u2028é"}`)
		}, &SendMessageRequest{QueueUrl: "q", MessageBody: "\"\\/\b\f\n\r\tü\U0001F600\u2028é"}},
		{"the queue in the path", func() (*Call, error) {
			return decodeQuery("/000000000000/orders?Action=SendMessage&MessageBody=a%20b+c", "")
		}, &SendMessageRequest{QueueUrl: "/000000000000/orders", MessageBody: "a b c"}},
		{"parameters in the URL and in the body", func() (*Call, error) {
			return decodeQuery("/orders?Action=SendMessage", "MessageBody=hello")
		}, &SendMessageRequest{QueueUrl: "/orders", MessageBody: "hello"}},
		{"the queue of the parameter", func() (*Call, error) {
			return decodeQuery("/orders", "Action=PurgeQueue&QueueUrl=http%3A%2F%2Fh%2F0%2Fother")
		}, &PurgeQueueRequest{QueueUrl: "http://h/0/other"}},
		{"an element without a number", func() (*Call, error) {
			return decodeQuery("/orders", "Action=SetQueueAttributes&Attribute.Name=DelaySeconds&Attribute.Value=5")
		}, &SetQueueAttributesRequest{QueueUrl: "/orders", Attributes: map[string]string{"DelaySeconds": "5"}}},
		{"elements in any order, with gaps", func() (*Call, error) {
			return decodeQuery("/orders", "Action=UntagQueue&TagKey.10=c&TagKey.2=b&TagKey.1=a")
		}, &UntagQueueRequest{QueueUrl: "/orders", TagKeys: []string{"a", "b", "c"}}},
		{"an empty list", func() (*Call, error) {
			return decodeQuery("/orders", "Action=GetQueueAttributes&AttributeName=&AttributeNames=")
		}, &GetQueueAttributesRequest{QueueUrl: "/orders", AttributeNames: []string{}}},
		{"an empty batch", func() (*Call, error) {
			return decodeJSON("SendMessageBatch", `{"QueueUrl":"q"}`)
		}, &SendMessageBatchRequest{QueueUrl: "q"}},
	} {
		call, err := test.call()
		if err != nil {
			t.Errorf("%s: %v", test.name, err)
		} else if !reflect.DeepEqual(call.Request, test.want) {
			t.Errorf("%s:\n got %+v\nwant %+v", test.name, call.Request, test.want)
		}
	}
}
