package partition

import (
	"time"

	"balsa/internal/invariant"
	"balsa/log/batch"
	"balsa/protocol/rules/queueing"
	"balsa/server/metadata"
)

// The beginnings of the headers that the broker vouches for, without and with the sender's name.
var (
	letterHeaders  = []string{queueing.DeadLetterHeaderPrefix}
	vouchedHeaders = []string{queueing.DeadLetterHeaderPrefix, queueing.UserIDHeader}
)

// validate checks a produced batch against the limits, the format and the topic's
// configuration. Then it sets the timestamps that are the broker's to set, and applies
// compression.type. It returns the batch to store: b itself, or a copy. Errors are those of package
// batch, and *RecordErrors.
func (p *Partition) validate(b batch.Batch, opts *produceOptions) (batch.Batch, batch.Header, error) {
	c := p.config.Load()
	limits := batch.Limits{MaxBytes: opts.maxBytes}
	if !opts.fromBroker {
		limits.MaxInflatedRecord = c.MaxDecompressedBytes
	}
	if opts.mayWrite != nil {
		limits.HeaderPrefixes = letterHeaders
		if opts.user != "" {
			limits.HeaderPrefixes = vouchedHeaders
		}
	}
	s, err := batch.Inspect(b, limits, opts.inspector.inspection())
	if err != nil {
		return nil, batch.Header{}, err
	}
	if s.Header.IsLogAppendTime() {
		b.SetMaxTimestamp(s.MaxTimestamp, false) // the client's LogAppendTime bit means nothing: message.timestamp.type decides
	}
	now := p.correctNow().UnixMilli()
	if err := newRecordRules(c, now).check(b, &s); err != nil {
		return nil, batch.Header{}, err
	}
	if opts.inspector != nil {
		if err := p.reportFindings(opts.inspector, &s.Header, opts.client); err != nil {
			return nil, batch.Header{}, err
		}
	}
	if s.HasHeaderPrefix {
		if b, err = p.markForged(b, &s.Header, opts); err != nil {
			return nil, batch.Header{}, err
		}
	}
	if b, err = p.compress(b, opts.maxBytes); err != nil {
		return nil, batch.Header{}, err
	}
	if b, err = p.limitTTL(b, opts); err != nil {
		return nil, batch.Header{}, err
	}
	switch {
	case c.LogAppendTime:
		b.SetMaxTimestamp(now, true)
	case c.CleanupAck:
		// Delays and expiry in a queue count from this time, because the clocks of producers may be
		// wrong and many records have no timestamp. The records themselves keep their producers'
		// timestamps for consumers.
		b.SetMaxTimestamp(now, false)
	case s.Header.MaxTimestamp != s.MaxTimestamp:
		// The time index relies on the header, so a wrong value is corrected, as in Kafka.
		b.SetMaxTimestamp(s.MaxTimestamp, false)
	}
	return b, b.Header(), nil
}

// correctNow returns the time for the receipt of batches, and for delays and locks. It is that of the other
// nodes if they outvote this one's clock, because such a node may lead until it has handed over.
func (p *Partition) correctNow() time.Time {
	if p.correctTime == nil {
		return p.now()
	}
	return p.correctTime(p.now())
}

// compress recompresses b as compression.type asks. It is called without a lock, so only the
// producer's own connection waits.
func (p *Partition) compress(b batch.Batch, maxBytes int) (batch.Batch, error) {
	r := p.recompress.Load()
	if r == nil {
		return b, nil
	}
	p.slots <- struct{}{}
	defer func() { <-p.slots }()
	return r.Recompress(b, maxBytes, 0)
}

// recompressor returns the Recompressor for compression.type, or nil for "producer".
func recompressor(c metadata.TopicConfig) *batch.Recompressor {
	switch c.Compression {
	case "producer", "":
		return nil
	case "uncompressed":
		return batch.NewRecompressor(batch.CodecNone, 0)
	}
	codec, err := batch.ParseCodec(c.Compression)
	invariant.Check(err == nil, "stored topic config has an unknown compression.type=%s", c.Compression)
	return batch.NewRecompressor(codec, c.CompressionLevel)
}
