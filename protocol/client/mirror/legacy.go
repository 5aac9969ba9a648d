package mirror

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log/batch"
)

// Old segments may have the message formats 0 and 1, which Kafka wrote before 0.11 or with
// message.format.version. balsa stores only format 2, so these records get new batches.

const (
	legacyBatchBytes = 256 << 10 // of the records in a new batch
	legacyRunBytes   = 4 << 20   // of the records that are converted at once

	legacyAttributesAt = magicAt + 1
	legacyTimestampAt  = legacyAttributesAt + 1 // only in format 1
)

// convertLegacy converts the messages at the beginning of data, from an offset on. rest is the data
// behind them.
func convertLegacy(data []byte, from int64) (batches, rest []byte, err error) {
	var c converter
	for total := 0; total < legacyRunBytes; data = rest {
		var entry []byte
		if entry, rest, err = nextEntry(data); err != nil {
			return nil, nil, err
		}
		if entry == nil || entry[magicAt] >= batch.Magic {
			break
		}
		records, err := decodeLegacy(entry, from)
		if err != nil && total == 0 {
			return nil, nil, err
		} else if err != nil {
			break // the next fetch begins with this message
		}
		for _, r := range records {
			if err := c.add(r, batch.Codec(entry[legacyAttributesAt]&batch.AttrCodec)); err != nil {
				return nil, nil, err
			}
			total += r.Size() + batch.HeaderLen
		}
	}
	err = c.flush()
	return c.batches, data, err
}

// decodeLegacy returns the records of a message from an offset on. A compressed message has several.
func decodeLegacy(entry []byte, from int64) ([]batch.Record, error) {
	if len(entry) < legacyTimestampAt+8 {
		return nil, errors.New("a message is too short")
	}
	fetched, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: from},
		&kmsg.FetchResponseTopicPartition{RecordBatches: entry}, legacyDecompressor{kgo.DefaultDecompressor()}, nil)
	if fetched.Err != nil {
		return nil, fetched.Err
	}
	records := make([]batch.Record, len(fetched.Records))
	for i, r := range fetched.Records {
		timestamp := r.Timestamp.UnixMilli()
		if entry[magicAt] == 0 {
			timestamp = batch.NoTimestamp
		} else if entry[legacyAttributesAt]&batch.AttrLogAppendTime != 0 {
			timestamp = int64(binary.BigEndian.Uint64(entry[legacyTimestampAt:]))
		}
		records[i] = batch.Record{Offset: batch.Offset(r.Offset), Timestamp: timestamp, Key: r.Key, Value: r.Value}
	}
	return records, nil
}

// legacyDecompressor also reads the lz4 of format 0, whose header has a wrong checksum (KAFKA-3160).
type legacyDecompressor struct{ kgo.Decompressor }

// Decompress implements kgo.Decompressor.
func (d legacyDecompressor) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	const header, wrong, right = "\x04\x22\x4d\x18\x60\x40", "\x1a", "\x82"
	if blocks, ok := bytes.CutPrefix(src, []byte(header+wrong)); ok && codec == kgo.CodecLz4 {
		src = append([]byte(header+right), blocks...)
	}
	return d.Decompressor.Decompress(src, codec)
}

// converter joins records to batches.
type converter struct {
	batches []byte
	// The records of the next batch.
	records []batch.Record
	codec   batch.Codec
	size    int
}

func (c *converter) add(r batch.Record, codec batch.Codec) error {
	if n := len(c.records); n > 0 {
		if r.Offset <= c.records[n-1].Offset {
			return errors.New("the offsets of messages do not rise")
		}
		if codec != c.codec || c.size >= legacyBatchBytes || r.Offset-c.records[0].Offset >= 1<<30 {
			if err := c.flush(); err != nil {
				return err
			}
		}
	}
	c.records, c.codec, c.size = append(c.records, r), codec, c.size+r.Size()+batch.HeaderLen
	return nil
}

// legacyCompressors has the codecs of the old formats, at Kafka's default levels.
var legacyCompressors = map[batch.Codec]*batch.Recompressor{
	batch.CodecGzip:   batch.NewRecompressor(batch.CodecGzip, -1),
	batch.CodecSnappy: batch.NewRecompressor(batch.CodecSnappy, 0),
	batch.CodecLZ4:    batch.NewRecompressor(batch.CodecLZ4, 9),
}

func (c *converter) flush() (err error) {
	if len(c.records) == 0 {
		return nil
	}
	b := batch.BuildSparse(c.records, -1)
	if compressor := legacyCompressors[c.codec]; compressor != nil {
		if b, err = compressor.Recompress(b, batch.MaxLen, 0); err != nil {
			return err
		}
	}
	c.batches, c.records, c.size = append(c.batches, b...), c.records[:0], 0
	return nil
}
