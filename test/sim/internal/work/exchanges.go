package work

import (
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// exchanges is a hook that counts the requests of a client. It shows the attempts that the client
// hides from its caller.
type exchanges struct{ commits atomic.Int64 }

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (x *exchanges) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.OffsetCommit.Int16() {
		x.commits.Add(1)
	}
}
