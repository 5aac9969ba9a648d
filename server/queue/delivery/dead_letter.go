package delivery

import (
	"bytes"
	"strconv"

	"balsa/log/batch"
	"balsa/protocol/rules/queueing"
	"balsa/server/queue/share"
)

// letter returns the dead letter for a record. It copies the record, whose memory is reused.
func (w *letterCollector) letter(rec *batch.Record, run *share.Run) batch.Record {
	e := w.engine
	now := e.Now().UnixMilli()
	header := func(key, value string) batch.RecordHeader {
		return batch.RecordHeader{Key: []byte(key), Value: []byte(value)}
	}
	letter := batch.Record{Timestamp: now, Headers: []batch.RecordHeader{
		header(queueing.TopicHeader, e.Topic),
		header(queueing.PartitionHeader, strconv.Itoa(int(e.Partition))),
		header(queueing.OffsetHeader, strconv.FormatInt(int64(rec.Offset), 10)),
		header(queueing.GroupHeader, w.group),
		header(queueing.DeliveriesHeader, strconv.Itoa(int(run.DeliveryCount))),
		header(queueing.ReasonHeader, run.Reason.String()),
	}}
	if failed, ok := w.errors.first(rec.Offset, rec.Offset); ok {
		text := failed.describe(run.DeliveryCount)
		letter.Headers = append(letter.Headers, header(queueing.WorkerErrorHeader, text))
	}
	if v := &w.config.Verdict; v.Redirected {
		letter.Headers = append(letter.Headers, header(queueing.QueueHeader, v.Queue))
	}
	letter.Headers = append(letter.Headers,
		header(queueing.OriginHeader, e.originOf(rec).String()),
		header(queueing.TimeHeader, strconv.FormatInt(now, 10)))
	if !w.config.DeadLetterCopies {
		return letter
	}
	letter.Key, letter.Value = clone(rec.Key), clone(rec.Value)
	if w.addressed {
		letter.Headers = append(letter.Headers, header(queueing.RecipientHeader, queueing.Recipient(e.Topic, w.group)))
	}
	for _, h := range rec.Headers {
		if w.addressed && string(h.Key) == queueing.RecipientHeader {
			continue
		}
		if h := string(h.Key); h == DeliverAtHeader || h == DelayHeader || h == queueing.TTLHeader {
			continue // these must not apply to the dead letter, nor to the record if it is sent back
		}
		key := clone(h.Key)
		if name, ok := bytes.CutPrefix(key, []byte(queueing.DeadLetterHeaderPrefix)); ok {
			// Only the broker says where a dead letter comes from.
			key = append([]byte(queueing.EarlierPrefix), name...)
		}
		letter.Headers = append(letter.Headers, batch.RecordHeader{Key: key, Value: clone(h.Value)})
	}
	return letter
}

// isFor says whether a record is meant for the group. Others can expire before the group reads them.
func (w *letterCollector) isFor(rec *batch.Record) bool {
	return !w.engine.IsQueue() || queueing.Reaches(w.engine.Topic, w.group, rec)
}

// originOf returns the origin of a record. A dead letter keeps that of its message.
func (e *Engine) originOf(rec *batch.Record) queueing.Origin {
	split := func(h batch.RecordHeader) (string, []byte) { return string(h.Key), h.Value }
	if first, ok := queueing.OriginIn(rec.Headers, split); ok {
		return first
	}
	origin := queueing.Origin{Topic: e.TopicID, Partition: e.Partition, Offset: int64(rec.Offset), Sent: rec.Timestamp}
	if !e.IsQueue() {
		origin.Topic = queueing.NameID(e.Topic)
	}
	return origin
}

// clone copies b. It keeps nil (null) distinct from empty.
func clone(b []byte) []byte {
	if b == nil {
		return nil
	}
	return append([]byte{}, b...)
}
