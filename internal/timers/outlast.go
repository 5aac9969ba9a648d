package timers

import (
	"context"
	"time"
)

// Outlast returns a context for work that an interrupt should not cut off. It ends grace after ctx
// does, or grace after the call if ctx has ended already. The caller calls cancel when finished.
func Outlast(ctx context.Context, grace time.Duration) (_ context.Context, cancel func()) {
	lasting, end := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		Sleep(lasting, grace)
		end()
	})
	return lasting, func() { stop(); end() }
}
