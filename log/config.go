package log

import (
	"math"
	"time"

	"balsa/internal/throttle"
	"balsa/log/journal"
	"balsa/log/vfs"
)

// Syncer makes files durable. All logs of a node share one, so that it can limit concurrent fsyncs.
type Syncer interface {
	// Sync returns when everything written to f before the call is on stable storage.
	Sync(f vfs.File) error
}

// directSyncer calls fsync at once.
type directSyncer struct{}

func (directSyncer) Sync(f vfs.File) error { return f.Sync() }

// Config configures one log. Comments name the matching Kafka topic configs. It can be changed
// while the log is open, with SetConfig. Zero values mean Kafka's defaults.
type Config struct {
	SegmentBytes       int64         // segment.bytes
	SegmentAge         time.Duration // segment.ms; zero means never
	IndexIntervalBytes int           // index.interval.bytes
	// FlushEveryAppend makes Append return only after an fsync (flush.messages=1), unless the
	// caller passes FlushByCaller. Otherwise a background fsync runs every FlushInterval or after
	// FlushBytes, whichever comes first.
	FlushEveryAppend bool
	FlushInterval    time.Duration // flush.ms; zero means never
	FlushBytes       int64         // default and maximum: 64 MiB
	// BatchTimes makes lookups by time use the largest timestamp in a batch's header for all of its
	// records. It is for queues, where that is the time at which the broker received the batch.
	BatchTimes bool
	// PreallocateBytes is the most zeros that are written ahead. The default and maximum is 256 KiB.
	PreallocateBytes int64
}

const (
	defaultSegmentBytes  = 1 << 30
	defaultIndexInterval = 4096
	// maxFlushBytes limits the memory of an index: its entries stay in memory until their data is
	// durable.
	maxFlushBytes = 64 << 20
	// maxSegmentBytes is the largest position that an index entry can express in 31 bits.
	maxSegmentBytes = math.MaxInt32
)

func (c Config) withDefaults() Config {
	if c.SegmentBytes <= 0 {
		c.SegmentBytes = defaultSegmentBytes
	}
	c.SegmentBytes = min(c.SegmentBytes, maxSegmentBytes)
	if c.IndexIntervalBytes <= 0 {
		c.IndexIntervalBytes = defaultIndexInterval
	}
	if c.FlushBytes <= 0 {
		c.FlushBytes = maxFlushBytes
	}
	c.FlushBytes = min(c.FlushBytes, maxFlushBytes)
	if c.PreallocateBytes <= 0 {
		c.PreallocateBytes = maxPreallocated
	}
	c.PreallocateBytes = min(max(c.PreallocateBytes, blockSize), maxPreallocated)
	return c
}

// Options cannot be changed while a log is open.
type Options struct {
	FS     vfs.FS           // nil: the operating system's
	Syncer Syncer           // nil: one fsync per call
	Now    func() time.Time // nil: time.Now
	Config Config
	Memory *Memory    // for reads of compacted logs; nil: no limit
	Files  *OpenFiles // shared by the logs of a node; nil: no limit
	// Journal makes small appends durable with one fsync for all logs of a node. dir must be in its
	// data directory. nil: the log fsyncs its own files.
	Journal *journal.Journal
	// Budget makes compaction yield to the appends of all logs of a node. nil: it runs at full speed.
	Budget *throttle.Disk
}

func (o Options) withDefaults() Options {
	if o.FS == nil {
		o.FS = vfs.OS{}
	}
	if o.Syncer == nil {
		o.Syncer = directSyncer{}
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Config = o.Config.withDefaults()
	return o
}
