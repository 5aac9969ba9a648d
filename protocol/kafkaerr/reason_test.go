package kafkaerr

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/tagged"
)

func TestReasonOfAResponse(t *testing.T) {
	const of05 = "the disk of node 1 is full: delete topics, shorten their retention, or add space"
	storage, full := kerr.KafkaStorageError, byte(DiskFull)
	for name, c := range map[string]struct {
		code    *kerr.Error
		message string
		tag     []byte
		want    Reason
	}{
		"the code, with any words":    {storage, "no room", []byte{full}, DiskFull},
		"a released broker":           {storage, of05, nil, DiskFull},
		"its other storage error":     {storage, "fsync has failed", nil, NoReason},
		"the code outranks the words": {storage, of05, []byte{0}, NoReason},
		"a code of a later release":   {storage, of05, []byte{200}, NoReason},
		"the code of another error":   {kerr.PolicyViolation, "no room", []byte{full}, NoReason},
		"the words of another error":  {kerr.NotLeaderForPartition, of05, nil, NoReason},
	} {
		var tags kmsg.Tags
		if c.tag != nil {
			tags.Set(tagged.ReasonCode, c.tag)
		}
		if err := FromTagged(c.code.Code, &c.message, &tags); ReasonOf(err) != c.want || !errors.Is(err, c.code) {
			t.Errorf("%s: %v has %v, want %v", name, err, ReasonOf(err), c.want)
		}
	}
}

func TestOnlyAmbiguousCodesGetAReason(t *testing.T) {
	for code, want := range map[*kerr.Error]int{kerr.KafkaStorageError: 1, kerr.NotLeaderForPartition: 0} {
		var tags kmsg.Tags
		if SetReason(&tags, code.Code, code); tags.Len() != want {
			t.Errorf("%s has %d tagged fields, want %d", code.Message, tags.Len(), want)
		}
	}
}
