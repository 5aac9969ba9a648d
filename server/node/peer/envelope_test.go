package peer

import (
	"encoding/hex"
	"reflect"
	"testing"
)

func TestEachServiceStatesItsRequirements(t *testing.T) {
	if enveloped+len(services) > 255 {
		t.Error("the number of an enveloped service collides with those of package raft")
	}
	for _, s := range services {
		if s.name != "" && s.requires == 0 {
			t.Errorf("%s states no requirement", s.name)
		}
		if s.requires&callersMetadata != 0 && s.timeout <= metadataWait {
			t.Errorf("the caller of %s gives up while the call waits for the metadata", s.name)
		}
	}
}

var exampleEnvelope = envelope{basis{process: 0x0102030405060708, term: 5, metadata: 300}, "no", []byte{0xff}}

func TestEnvelopeBytes(t *testing.T) {
	if got := hex.EncodeToString(Encode(&exampleEnvelope)); got != "0101020304050607080aac02026e6fff" {
		t.Error(got)
	}
}

func FuzzEnvelope(f *testing.F) {
	f.Add(Encode(&exampleEnvelope))
	f.Fuzz(func(t *testing.T, b []byte) {
		var first, second envelope
		if Decode(b, &first) != nil {
			return
		}
		if err := Decode(Encode(&first), &second); err != nil || !reflect.DeepEqual(first, second) {
			t.Errorf("%+v became %+v: %v", first, second, err)
		}
	})
}
