package replica

import (
	"context"
	"errors"

	"balsa/log"
	"balsa/server/partition/catalog"
)

// ErrLoading means that the records are on their way from the store. Request.Loaded will be called.
var ErrLoading = errors.New("the records are being read from the archive")

// Archive reads the archived segments of partitions. It is safe for concurrent use.
type Archive interface {
	// Read returns the data batches from an offset on, within one segment. It never waits for the
	// store. If no batch is at hand, the error is ErrLoading, or that of the last attempt to load them.
	Read(r Request) (Result, error)
	// OffsetForTime returns the first record whose timestamp is at least ts.
	OffsetForTime(ctx context.Context, s *Search, ts int64) (_ log.TimestampedOffset, ok bool, _ error)
	// MaxTimestamp returns the first record with the largest timestamp, if that is at least ts.
	MaxTimestamp(ctx context.Context, s *Search, ts int64) (_ log.TimestampedOffset, ok bool, _ error)
}

// Partition is the archive of one partition.
type Partition struct {
	Name    string // such as orders-3
	Folder  catalog.Folder
	Catalog *catalog.Catalog
}

// Request is a read. Its fields are those of log.Log.Read.
type Request struct {
	Partition
	From, Limit log.Offset
	MaxBytes    int
	MinOne      bool
	// Loaded is called after ErrLoading, when the read should be tried again. It must not block. Of
	// the reads of one partition that wait for the same chunk, only the last is told.
	Loaded func()
}

// Result has the batches of a read. The caller releases Slice.
type Result struct {
	Slice   log.Slice
	Aborted []log.AbortedTxn // that may have records in Slice
	// Beyond is set if the archive has no record from the offset on: compaction had removed the
	// last ones.
	Beyond bool
}

// Search is a lookup by time among the archived records between two offsets. It waits for the
// store, and usually reads one table and one chunk.
type Search struct {
	Partition
	From, Limit log.Offset
}
