package handler

import (
	"reflect"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/histogram"
)

// meter counts the requests of one API. Each request passes it, so it has no locks.
type meter struct {
	times          histogram.Histogram // from the arrival of a request to its answer
	received, sent atomic.Int64        // bytes
	errors         [maxErrorCode + 2]atomic.Int64
	finder         *errorFinder // nil: the responses have no error codes, or are encoded by their handler
}

// maxErrorCode is at least the highest code of Kafka's errors. The lowest is -1, for unknown errors.
const maxErrorCode = 199

// answered counts a request and its answer.
func (m *meter) answered(r *Request, reply *Reply) {
	m.times.Observe(time.Since(r.began))
	m.received.Add(int64(r.Size))
	for _, code := range reply.errors {
		m.failed(code)
	}
	if reply.Message != nil {
		reply.sent = &m.sent
		m.finder.count(m, reflect.ValueOf(reply.Message).Elem())
		return
	}
	bytes := int64(len(reply.Frame))
	for i := range reply.Records {
		bytes += reply.Records[i].Bytes
	}
	m.sent.Add(bytes)
}

func (m *meter) failed(code int16) {
	if code < -1 || code > maxErrorCode {
		code = -1
	}
	m.errors[code+1].Add(1)
}

// Sent counts the bytes of an encoded Message. Other answers were counted when they were made.
func (r *Reply) Sent(bytes int) {
	if r.sent != nil {
		r.sent.Add(int64(bytes))
	}
}

// Traffic has the metrics of one API since the start of the broker.
type Traffic struct {
	API            string
	Times          *histogram.Histogram // from the arrival of a request to its answer; a Fetch may wait for records
	Received, Sent int64                // bytes
	// Errors counts the errors in the answers by their names in Kafka. An answer has one for each
	// partition that failed.
	Errors map[string]int64
}

// Traffic returns the counts of all APIs that clients have used.
func (d *Dispatcher) Traffic() []Traffic {
	var all []Traffic
	for _, api := range d.served {
		if api == nil || api.meter.times.Count() == 0 {
			continue
		}
		t := Traffic{API: api.key.Name(), Times: &api.meter.times, Received: api.meter.received.Load(), Sent: api.meter.sent.Load()}
		for i := range api.meter.errors {
			if n := api.meter.errors[i].Load(); n > 0 {
				if t.Errors == nil {
					t.Errors = map[string]int64{}
				}
				t.Errors[errorName(int16(i-1))] += n
			}
		}
		all = append(all, t)
	}
	return all
}

func errorName(code int16) string {
	if err := kerr.TypedErrorForCode(code); err != nil {
		return err.Message
	}
	return kerr.UnknownServerError.Message
}

// errorFinder finds the error codes in the responses of one type. It is made once for each API,
// because it would take too long to look for fields by their names in each response.
type errorFinder struct {
	codes []int // fields that are error codes
	lists []errorList
}

// errorList is a field that is a list of structures with error codes.
type errorList struct {
	field   int
	element *errorFinder
}

// newErrorFinder returns nil if a response has no error codes.
func newErrorFinder(response reflect.Type) *errorFinder {
	f := &errorFinder{}
	for i := range response.NumField() {
		switch field := response.Field(i); {
		case strings.HasSuffix(field.Name, "ErrorCode") && field.Type.Kind() == reflect.Int16:
			f.codes = append(f.codes, i)
		case field.Type.Kind() == reflect.Slice && field.Type.Elem().Kind() == reflect.Struct:
			if element := newErrorFinder(field.Type.Elem()); element != nil {
				f.lists = append(f.lists, errorList{i, element})
			}
		}
	}
	if len(f.codes)+len(f.lists) == 0 {
		return nil
	}
	return f
}

// finderFor returns the errorFinder for the responses of an API.
func finderFor(key kmsg.Key) *errorFinder {
	return newErrorFinder(reflect.TypeOf(key.Response()).Elem())
}

// count counts the errors in a response.
func (f *errorFinder) count(m *meter, response reflect.Value) {
	if f == nil {
		return
	}
	for _, i := range f.codes {
		if code := int16(response.Field(i).Int()); code != 0 {
			m.failed(code)
		}
	}
	for _, l := range f.lists {
		list := response.Field(l.field)
		for i := range list.Len() {
			l.element.count(m, list.Index(i))
		}
	}
}
