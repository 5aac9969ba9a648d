package partition

import (
	"context"

	"balsa/log/batch"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

// These names stay for released programs. Package delivery replaces most of them.

// ShareAcquire is delivery.AcquireArgs.
//
// Deprecated: use delivery.AcquireArgs.
type ShareAcquire = delivery.AcquireArgs

// ShareRecords is delivery.Records.
//
// Deprecated: use delivery.Records.
type ShareRecords = delivery.Records

// ShareAcquiring is delivery.Delivery.
//
// Deprecated: use delivery.Delivery.
type ShareAcquiring = delivery.Delivery

// ShareAcknowledge is delivery.AcknowledgeArgs.
//
// Deprecated: use delivery.AcknowledgeArgs.
type ShareAcknowledge = delivery.AcknowledgeArgs

// ShareChange is delivery.Decision.
//
// Deprecated: use delivery.Decision.
type ShareChange = delivery.Decision

// ShareState is delivery.Progress.
//
// Deprecated: use delivery.Progress.
type ShareState = delivery.Progress

// ShareMemory is delivery.Memory.
//
// Deprecated: use delivery.Memory.
type ShareMemory = delivery.Memory

// ShareClaim is delivery.Claim.
//
// Deprecated: use delivery.Claim.
type ShareClaim = delivery.Claim

// NewShareMemory is delivery.NewMemory.
//
// Deprecated: use delivery.NewMemory.
func NewShareMemory(bytes int64) *delivery.Memory { return delivery.NewMemory(bytes) }

// The headers by which a producer asks for a delay.
//
// Deprecated: use delivery.DeliverAtHeader and delivery.DelayHeader.
const (
	DeliverAtHeader = delivery.DeliverAtHeader
	DelayHeader     = delivery.DelayHeader
)

// ShareAcquire is delivery.Engine.Acquire.
//
// Deprecated: use Delivery.
func (p *Partition) ShareAcquire(a delivery.AcquireArgs) (*delivery.Delivery, error) {
	d, err := p.delivery.Acquire(a)
	return withShareChange(d), err
}

// withShareChange gives a delivery's decision its former name. d may be nil.
func withShareChange(d *delivery.Delivery) *delivery.Delivery {
	if d != nil {
		d.ShareChange = d.Decision
	}
	return d
}

// ShareAcknowledge is delivery.Engine.Acknowledge.
//
// Deprecated: use Delivery.
func (p *Partition) ShareAcknowledge(a delivery.AcknowledgeArgs) (*delivery.Decision, error) {
	return p.delivery.Acknowledge(a)
}

// ShareRelease is delivery.Engine.Release.
//
// Deprecated: use Delivery.
func (p *Partition) ShareRelease(group, member string) { p.delivery.Release(group, member) }

// ShareReturn is delivery.Engine.Return.
//
// Deprecated: use Delivery.
func (p *Partition) ShareReturn(group, member string, d *delivery.Delivery) {
	p.delivery.Return(group, member, d)
}

// ShareDelete is delivery.Engine.Delete.
//
// Deprecated: use Delivery.
func (p *Partition) ShareDelete(ctx context.Context, group string, epoch share.Epoch) error {
	return p.delivery.Delete(ctx, group, epoch)
}

// ShareState is delivery.Engine.Progress.
//
// Deprecated: use Delivery.
func (p *Partition) ShareState(group string, ranges int) (delivery.Progress, error) {
	return p.delivery.Progress(group, ranges)
}

// ShareWatch is delivery.Engine.Watch.
//
// Deprecated: use Delivery and a delivery.WaitingFetch.
func (p *Partition) ShareWatch(w *Waiter, group string) { p.delivery.Watch(w.shareFetch(), group) }

// ShareUnwatch is delivery.Engine.Unwatch.
//
// Deprecated: use Delivery and a delivery.WaitingFetch.
func (p *Partition) ShareUnwatch(w *Waiter, group string, done bool) {
	p.delivery.Unwatch(w.shareFetch(), group, done)
}

// ShareHanded is delivery.Engine.HandedTo.
//
// Deprecated: use Delivery and a delivery.WaitingFetch.
func (p *Partition) ShareHanded(w *Waiter) *delivery.Delivery {
	return withShareChange(p.delivery.HandedTo(w.shareFetch()))
}

// Offer is delivery.WaitingFetch.Offer.
//
// Deprecated: use a delivery.WaitingFetch.
func (w *Waiter) Offer(a delivery.AcquireArgs) { w.shareFetch().Offer(a) }

// Withdraw is delivery.WaitingFetch.Withdraw.
//
// Deprecated: use a delivery.WaitingFetch.
func (w *Waiter) Withdraw() { w.shareFetch().Withdraw() }

// shareFetch returns the delivery.WaitingFetch that sends to the same channel as w.
func (w *Waiter) shareFetch() *delivery.WaitingFetch {
	w.shareOnce.Do(func() { w.share = delivery.NewWaitingFetch(w.c, w.minBytes) })
	return w.share
}

// ProduceAs is ProduceFrom without the id of the client.
//
// Deprecated: use ProduceBy.
func (p *Partition) ProduceAs(b batch.Batch, v *Verification, mayWrite func(topic string) bool) (*Append, error) {
	return p.ProduceFrom("", b, v, mayWrite)
}

// ProduceFrom is ProduceBy.
//
// Deprecated: use ProduceBy.
func (p *Partition) ProduceFrom(
	client string, b batch.Batch, v *Verification, mayWrite func(topic string) bool,
) (*Append, error) {
	return p.ProduceBy(Sender{Client: client, MayWrite: mayWrite}, b, v)
}
