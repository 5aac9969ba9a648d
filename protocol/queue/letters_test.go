package queue

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// answering is a kmsg.Requestor.
type answering func(context.Context, kmsg.Request) (kmsg.Response, error)

func (f answering) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return f(ctx, req)
}

// A client that may not see the configs of a group does not know whether there are dead letters.
func TestDeadLettersOfHiddenGroups(t *testing.T) {
	var code int16
	q := &Queues{client: answering(func(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
		resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
		for _, r := range req.(*kmsg.DescribeConfigsRequest).Resources {
			resp.Resources = append(resp.Resources, kmsg.DescribeConfigsResponseResource{ResourceName: r.ResourceName, ErrorCode: code})
		}
		return resp, nil
	})}
	if err := q.groupsVisible(t.Context(), []string{"billing"}); err != nil {
		t.Error(err)
	}
	code = kerr.GroupAuthorizationFailed.Code
	if err := q.groupsVisible(t.Context(), []string{"billing"}); !errors.Is(err, kerr.GroupAuthorizationFailed) {
		t.Errorf("%v, want %v", err, kerr.GroupAuthorizationFailed)
	}
}

// Only the headers that a broker has written say where a dead letter comes from.
func TestParseDeadLetterTrustsOnlyTheBroker(t *testing.T) {
	for headers, want := range map[string]string{
		"topic=jobs message=rejected timestamp=1":                         "jobs jobs rejected false",
		"topic=jobs message=rejected timestamp=1 topic=pay message=other": "jobs jobs rejected false",
		"topic=jobs timestamp=1 queue=pay":                                "jobs jobs  false",
		"topic=jobs topic=pay":                                            "jobs jobs  false",
		"topic=events queue=alerts timestamp=1":                           "events alerts  false",
		"truncated=true topic=events queue= timestamp=1":                  "events   true",
		"unverified=true topic=pay message=rejected timestamp=1":          "   false",
	} {
		record := &kgo.Record{}
		for header := range strings.FieldsSeq(headers) {
			name, value, _ := strings.Cut(header, "=")
			record.Headers = append(record.Headers, kgo.RecordHeader{Key: "__dlq.errors." + name, Value: []byte(value)})
		}
		l := ParseDeadLetter(record)
		if got := fmt.Sprintf("%s %s %s %v", l.Topic, l.Queue, l.Reason, l.Truncated); got != want {
			t.Errorf("%s: topic, queue, reason and truncation are %q, want %q", headers, got, want)
		}
	}
}
