package recordcmd

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/client/schemas"
	"balsa/internal/human"
)

// maxWarnings limits the reasons that a Decoder prints.
const maxWarnings = 10

// Decoder decodes the records of a command, and warns of those that stay bytes.
type Decoder struct {
	session *schemas.Session
	std     *cli.Streams
	reasons map[string]bool // that were printed
	failed  int64
}

// NewDecoder returns a Decoder. With a nil session it changes no record.
func NewDecoder(session *schemas.Session, std *cli.Streams) *Decoder {
	return &Decoder{session: session, std: std, reasons: map[string]bool{}}
}

// Decode decodes a record. It prints each reason for a failure once.
func (d *Decoder) Decode(ctx context.Context, record *kgo.Record) schemas.Decoded {
	if d.session == nil {
		return schemas.Decoded{Record: record}
	}
	// An interrupt must not turn the last records into bytes, which a group would then commit.
	decoded := d.session.Decode(context.WithoutCancel(ctx), record)
	if decoded.KeyErr != nil || decoded.ValueErr != nil {
		d.failed++
		d.warn(record, schemas.Key, decoded.KeyErr)
		d.warn(record, schemas.Value, decoded.ValueErr)
	}
	return decoded
}

func (d *Decoder) warn(r *kgo.Record, part schemas.Part, err error) {
	if err != nil && len(d.reasons) < maxWarnings && !d.reasons[err.Error()] {
		d.reasons[err.Error()] = true
		cli.Warnf(d.std, "the %s of %s/%d at offset %d is not decoded: %v", part, r.Topic, r.Partition, r.Offset, err)
	}
}

// Finish prints the number of failures, if there were several.
func (d *Decoder) Finish() {
	if d.failed > 1 {
		cli.Warnf(d.std, "%s were not decoded; --output json has each reason", human.Plural(d.failed, "record"))
	}
}

// DecodedJSON converts a record, with its schemas or the reasons why it was not decoded.
func DecodedJSON(d schemas.Decoded) JSON {
	line := NewJSON(d.Record)
	line.KeySchema, line.ValueSchema = d.KeySchema, d.ValueSchema
	if d.KeyErr != nil {
		line.KeyError = d.KeyErr.Error()
	}
	if d.ValueErr != nil {
		line.ValueError = d.ValueErr.Error()
	}
	return line
}

// partEncoding is what a line of JSON says about the bytes of its key or its value.
type partEncoding struct {
	Schema *schemas.Schema // with which they were decoded
	Raw    bool            // they are in base64, or could not be decoded
}
