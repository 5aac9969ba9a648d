package recordcmd

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/protocol/client/schemas"
)

// maxWarnings limits the reasons for failures that a Decoder prints.
const maxWarnings = 10

const notDecoded = "is not decoded"

// Decoder decodes the records of a command. It warns of those that stay bytes, or that another client
// may read differently.
type Decoder struct {
	session *schemas.Session
	std     *cli.Streams
	reasons map[string]bool // that were printed

	failedValues, failedKeys int64 // a record counts once

	isLatest map[keySchema]bool // results of hasLatestKey
}

type keySchema struct {
	topic  string
	schema schemas.Schema
}

// NewDecoder returns a Decoder. With a nil session it changes no record.
func NewDecoder(session *schemas.Session, std *cli.Streams) *Decoder {
	return &Decoder{session: session, std: std, reasons: map[string]bool{}, isLatest: map[keySchema]bool{}}
}

// Text decodes a record that is printed as text. withKey says whether the text has the key.
func (d *Decoder) Text(ctx context.Context, record *kgo.Record, withKey bool) *kgo.Record {
	decoded, roundTrips := d.decode(ctx, record, withKey)
	if !roundTrips || withKey && !d.hasLatestKey(ctx, decoded) {
		d.warn(record, schemas.Key, "would get other bytes if it were written from this text",
			"to keep them, pass --output json to `balsa produce --input json`")
	}
	return decoded.Record
}

// hasLatestKey says whether `balsa produce` would choose the schema of a record's key by itself. It
// is also true for a plain key, and if the registry does not answer.
func (d *Decoder) hasLatestKey(ctx context.Context, decoded schemas.Decoded) bool {
	if decoded.KeySchema == nil {
		return true
	}
	id := keySchema{decoded.Topic, *decoded.KeySchema}
	if _, known := d.isLatest[id]; !known {
		latest, err := d.session.Latest(ctx, decoded.Topic, schemas.Key, "")
		d.isLatest[id] = err != nil || latest != nil && latest.Schema.Same(id.schema)
	}
	return d.isLatest[id]
}

// JSON decodes and converts a record, with its schemas or the reasons why it was not decoded.
func (d *Decoder) JSON(ctx context.Context, record *kgo.Record) JSON {
	decoded, roundTrips := d.decode(ctx, record, true)
	line := NewJSON(decoded.Record)
	line.KeySchema, line.ValueSchema = decoded.KeySchema, decoded.ValueSchema
	if decoded.KeyErr != nil {
		line.KeyError = decoded.KeyErr.Error()
	}
	if decoded.ValueErr != nil {
		line.ValueError = decoded.ValueErr.Error()
	}
	if !roundTrips {
		line.KeyStored = record.Key
	}
	return line
}

// decode also says whether the key's JSON gives the stored bytes again. It checks that only withKey.
func (d *Decoder) decode(ctx context.Context, record *kgo.Record, withKey bool) (_ schemas.Decoded, roundTrips bool) {
	if d.session == nil {
		return schemas.Decoded{Record: record}, true
	}
	// An interrupt must not turn the last records into bytes, which a group would then commit.
	ctx = context.WithoutCancel(ctx)
	decoded := d.session.Decode(ctx, record)
	if decoded.ValueErr != nil {
		d.failedValues++
	} else if decoded.KeyErr != nil {
		d.failedKeys++
	}
	d.report(record, schemas.Key, decoded.KeySchema, decoded.KeyErr)
	d.report(record, schemas.Value, decoded.ValueSchema, decoded.ValueErr)
	return decoded, !withKey || d.session.KeyRoundTrips(ctx, decoded, record.Key)
}

func (d *Decoder) report(r *kgo.Record, part schemas.Part, schema *schemas.Schema, err error) {
	if err != nil {
		d.warn(r, part, notDecoded, err.Error())
	} else if schema != nil && schema.Doubt != "" {
		d.warn(r, part, "is shown with "+schema.String(), schema.Doubt)
	}
}

// warn prints each reason once. Only failures have a limit: they leave bytes that the user can see.
func (d *Decoder) warn(r *kgo.Record, part schemas.Part, outcome, reason string) {
	if d.reasons[reason] || outcome == notDecoded && len(d.reasons) >= maxWarnings {
		return
	}
	d.reasons[reason] = true
	cli.Warnf(d.std, "the %s of %s/%d at offset %d %s: %s", part, r.Topic, r.Partition, r.Offset, outcome, reason)
}

// Finish prints the number of failures, if there were several.
func (d *Decoder) Finish() {
	const suffix = " were not decoded; --output json has each reason"
	switch failed := d.failedValues + d.failedKeys; {
	case failed < 2:
	case d.failedValues == 0:
		cli.Warnf(d.std, "the keys of %s"+suffix, human.Plural(failed, "record"))
	default:
		cli.Warnf(d.std, "%s"+suffix, human.Plural(failed, "record"))
	}
}

// partEncoding is what a line of JSON says about the bytes of its key or its value.
type partEncoding struct {
	Schema *schemas.Schema // with which they were decoded
	Raw    bool            // they are in base64, or could not be decoded
	Stored []byte          // see JSON.KeyStored
}
