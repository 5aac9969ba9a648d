package main

import (
	"context"
	"time"

	"balsa/server/partition"
	"balsa/server/share"
)

// These types and functions have moved from server/partition to server/delivery since the first
// release. Their old names in server/partition must still work, with the same fields and methods.
// apidiff cannot check that.
var (
	_ = partition.ShareAcquire{
		Group: "", Member: "", MaxRecords: 0, BatchSize: 0, RecordLimit: false, MaxBytes: 0, MinOne: false, Others: false, MinBytes: 0,
		Lock: time.Duration(0), Memory: (*partition.ShareClaim)(nil),
	}
	_ = partition.ShareAcknowledge{Group: "", Member: "", Acks: []share.Ack(nil), Lock: time.Duration(0), Delay: time.Duration(0), Keep: false}
	_ = partition.ShareRecords{Records: []byte(nil), Acquired: []share.Acquisition(nil)}
	_ = partition.ShareState{Start: 0, Epoch: 0, Lag: 0, InFlight: 0, Delayed: 0, DeadLettering: 0, Decided: []share.Range(nil)}

	_ interface {
		ShareAcquire(partition.ShareAcquire) (*partition.ShareAcquiring, error)
		ShareAcknowledge(partition.ShareAcknowledge) (*partition.ShareChange, error)
		ShareHanded(*partition.Waiter) *partition.ShareAcquiring
		ShareReturn(group, member string, a *partition.ShareAcquiring)
		ShareState(group string, ranges int) (partition.ShareState, error)
	} = (*partition.Partition)(nil)
	_ interface {
		Taken() (records, bytes int)
		Alone() bool
		Wait(context.Context) (partition.ShareRecords, error)
	} = (*partition.ShareAcquiring)(nil)
	_ interface{ Wait(context.Context) error }           = (*partition.ShareChange)(nil)
	_ interface{ Offer(partition.ShareAcquire) }         = (*partition.Waiter)(nil)
	_ func(int64) *partition.ShareMemory                 = partition.NewShareMemory
	_ func(*partition.ShareMemory, int) int              = (*partition.ShareMemory).Most
	_ func(*partition.ShareMemory) *partition.ShareClaim = (*partition.ShareMemory).Claim
	_ interface {
		Grow(int64) bool
		Keep(int)
		Settle()
		Queue() <-chan struct{}
		Leave()
		Release()
	} = (*partition.ShareClaim)(nil)
)
