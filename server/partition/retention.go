package partition

import (
	"encoding/binary"
	"time"

	"balsa/log"
	"balsa/log/batch"
	"balsa/server/metadata"
)

// logConfig returns the part of a topic's configuration that its log needs. queueSegment is the
// largest segment of a queue, in bytes.
func logConfig(c metadata.TopicConfig, queueSegment int64) log.Config {
	age := milliseconds(c.SegmentMs)
	if c.CleanupCompact {
		age = min(age, milliseconds(c.MaxCompactionLagMs)) // the active segment is not compacted
	}
	bytes := c.SegmentBytes
	if c.CleanupAck {
		bytes = min(bytes, queueSegment)
	}
	if c.CleanupDelete && c.RetentionBytes >= 0 {
		bytes = min(bytes, max(c.RetentionBytes/retentionParts, leastRetentionSegment))
	}
	if c.Tiered && c.LocalRetentionBytes >= 0 {
		bytes = min(bytes, max(c.LocalRetentionBytes/retentionParts, leastRetentionSegment))
	}
	return log.Config{
		SegmentBytes:       bytes,
		SegmentAge:         age,
		IndexIntervalBytes: c.IndexIntervalBytes,
		FlushEveryAppend:   c.FlushEveryAppend(),
		FlushInterval:      milliseconds(c.FlushMs),
		FlushBytes:         backgroundFlushBytes,
		BatchTimes:         c.CleanupAck, // see validate
	}
}

const (
	// Retention deletes whole segments. So a segment spans only one of retentionParts parts of
	// retention.ms and retention.bytes, even if segment.ms and segment.bytes allow more.
	retentionParts = 4
	// leastRetentionSegment is the smallest segment that retention.bytes asks for, in bytes. Each
	// roll costs several fsyncs.
	leastRetentionSegment = 16 << 20
)

// backgroundFlushBytes is the number of unflushed bytes after which a log is flushed in the
// background if its topic leaves flushing to the operating system. It bounds the bytes that a
// restart has to scan.
const backgroundFlushBytes = 16 << 20

// milliseconds converts a duration of a Kafka config. Values that are too large for a time.Duration
// become the largest whole number of milliseconds in one, and negative values -1 ms.
func milliseconds(ms int64) time.Duration {
	const most = int64(1<<63-1) / int64(time.Millisecond)
	return time.Duration(min(max(ms, -1), most)) * time.Millisecond
}

// sweep does the periodic work of a replica: it rolls and flushes the log, and forgets producers
// that were idle for idleSweeps.
func (p *Partition) sweep(now time.Time, idleSweeps int64) error {
	p.forgetFailed()
	p.promote()
	p.accounts.followACLs(p.Topic)
	p.expireIDs()
	p.delivery.Tick()
	p.tendReclaim()
	if err := p.tick(now); err != nil {
		return err
	}
	if err := p.deleteDrained(); err != nil {
		return err
	}
	p.machine.mu.Lock()
	p.machine.producers.expire(idleSweeps)
	p.expireSchedules()
	p.machine.mu.Unlock()
	p.countProducers()
	if c := p.config.Load(); c.Tiered && c.LocalRetentionMs >= 0 {
		// After the whole time, and not after a part as in retain: each segment becomes an object.
		return p.rollAged(milliseconds(c.LocalRetentionMs))
	}
	return nil
}

// retain applies retention.ms and retention.bytes. Every replica rolls an old active segment here
// and not on append, so a short retention costs one roll for each check at most.
func (p *Partition) retain(now time.Time) error {
	c, current := p.currentConfig()
	p.retentionDue = !current
	if !current || !c.CleanupDelete || c.CleanupAck { // for queues see ExpireQueue
		return nil
	}
	if c.RetentionMs < 0 || !p.mayDelete.Holds(now) {
		p.retentionDue = c.RetentionMs >= 0
		p.proposeRetention(-1, c.RetentionBytes, now)
		return nil
	}
	age := milliseconds(c.RetentionMs)
	p.proposeRetention(age, c.RetentionBytes, now) // first, because the roll fails on a full disk
	return p.rollAged(age / retentionParts)
}

// retainSize applies retention.bytes to a stream queue that has grown since the last sweep. RabbitMQ's
// users expect that at once. Other topics wait for the next check, as in Kafka.
func (p *Partition) retainSize(now time.Time) {
	before := p.retainedEnd
	p.retainedEnd = p.highWatermark()
	if p.retainedEnd == before || !p.image().Routing.Queue(p.Topic).IsStream() {
		return
	}
	if c, current := p.currentConfig(); current && c.CleanupDelete && !c.CleanupAck && c.RetentionBytes >= 0 {
		p.proposeRetention(-1, c.RetentionBytes, now)
	}
}

// proposeRetention proposes the log start offset that the limits ask for, if this replica leads. It
// does not wait for the proposal: if it fails, the next check proposes again.
func (p *Partition) proposeRetention(age time.Duration, bytes int64, now time.Time) {
	g, _, err := p.leader(-1)
	if err != nil || p.IsMirror() {
		return // only the leader decides, and a mirror follows the log start offset of its source
	}
	to := p.retentionPoint(age, bytes, now)
	if to > p.logStartOffset() {
		g.Propose(batch.KindLogStart, binary.BigEndian.AppendUint64(nil, uint64(to)))
	}
}
