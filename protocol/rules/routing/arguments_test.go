package routing

import (
	"math"
	"testing"
	"time"

	"balsa/protocol/amqp"
)

func TestConsumerTimeout(t *testing.T) {
	timeout := func(ms any) amqp.Table { return amqp.Table{}.With(ArgConsumerTimeout, ms) }
	for _, test := range []struct {
		queue *Queue
		want  time.Duration
	}{
		{nil, 0},
		{&Queue{}, 0},
		{&Queue{Arguments: timeout("soon")}, 0},
		{&Queue{Arguments: timeout(int32(-1))}, 0},
		{&Queue{Arguments: timeout(int64(math.MaxInt64))}, maxMillis * time.Millisecond},
		{&Queue{Arguments: timeout(int32(2000)), Policy: timeout(int64(3000))}, 2 * time.Second},
		{&Queue{Arguments: timeout(int32(4000)), Policy: timeout(int64(3000))}, 3 * time.Second},
	} {
		if got := test.queue.ConsumerTimeout(); got != test.want {
			t.Errorf("%+v: got %v, want %v", test.queue, got, test.want)
		}
	}
	if err := (&Queue{}).differsFrom(&Queue{Arguments: timeout("soon")}); err != nil {
		t.Errorf("a declaration without the timeout: %v", err)
	}
}
