package raft

import "reflect"

// unusedChannels are the library's fields for methods that a partition or a shard never calls:
// BootstrapCluster, ReloadConfig, Restore, Snapshot and VerifyLeader. They would block for ever.
// The metadata group takes snapshots, so it keeps its channels.
var unusedChannels = []string{
	"bootstrapCh", "leaderNotifyCh", "followerNotifyCh", "userRestoreCh", "configurationsCh", "verifyCh",
}

// storing is called on the library's main goroutine before entries up to last are stored.
//
// The first call sets the unused channels to nil. For each entry the main loop locks all its
// channels twice and waits in the queue of each, but it skips nil channels. No other
// goroutine reads these fields, because the library's timer for snapshots never fires.
func (t *groupTransport) storing(last uint64) {
	if r := t.started.Load(); r != nil && t.idle.stored.Load() == 0 {
		for _, name := range unusedChannels {
			if f := reflect.ValueOf(r).Elem().FieldByName(name); f.Kind() == reflect.Chan {
				reflect.NewAt(f.Type(), f.Addr().UnsafePointer()).Elem().SetZero()
			}
		}
	}
	t.idle.storing(last)
}
