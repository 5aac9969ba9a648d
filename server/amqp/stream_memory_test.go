package amqp

import (
	"errors"
	"runtime/debug"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/twmb/franz-go/pkg/kgo"

	recordbatch "balsa/log/batch"
)

func TestSmallNodeRefusesToInflateAHugeBatch(t *testing.T) {
	encoder, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	huge := encoder.EncodeAll(make([]byte, 21<<20), nil)
	for limit, want := range map[int64]error{128 << 20: recordbatch.ErrTooLarge, 1 << 30: nil} {
		before := debug.SetMemoryLimit(limit)
		_, err := new(inflater).Decompress(huge, kgo.CodecZstd)
		if debug.SetMemoryLimit(before); !errors.Is(err, want) {
			t.Errorf("with %d bytes of memory: got %v, want %v", limit, err, want)
		}
	}
}
