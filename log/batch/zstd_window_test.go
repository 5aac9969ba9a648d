package batch

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// The Java client at level 22 asks for a window of 128 MiB, even for a few bytes.
func TestZstdFrameWithALargeWindow(t *testing.T) {
	frame := []byte("\x28\xb5\x2f\xfd\x00\x88\x29\x00\x00hello")
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	got, err := Decompress(CodecZstd, frame, 1<<30)
	runtime.ReadMemStats(&after)
	if string(got) != "hello" || err != nil {
		t.Errorf("%q, %v", got, err)
	}
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 2*maxZstdWindow {
		t.Errorf("%d bytes allocated", allocated)
	}
	if _, err := Decompress(CodecZstd, frame[:len(frame)-1], 1<<30); !errors.Is(err, ErrInvalidRecord) {
		t.Errorf("a truncated frame: %v", err)
	}
}

func TestZstdBatchBeyondTheWindow(t *testing.T) {
	random, zeros := make([]byte, 64<<10), make([]byte, maxZstdWindow+2<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random)
	for _, single := range []bool{false, true} {
		z, err := zstd.NewWriter(nil, zstd.WithWindowSize(2*maxZstdWindow), zstd.WithSingleSegment(single), zstd.WithEncoderConcurrency(1))
		if err != nil {
			t.Fatal(err)
		}
		near := slices.Concat(zeros, random, random)
		if got, err := Decompress(CodecZstd, z.EncodeAll(near, nil), 1<<30); err != nil || !bytes.Equal(got, near) {
			t.Errorf("with near references: %d bytes, %v", len(got), err)
		}
		if _, err := Decompress(CodecZstd, z.EncodeAll(slices.Concat(random, zeros, random), nil), 1<<30); !errors.Is(err, ErrTooLarge) {
			t.Errorf("with a reference beyond the window: %v", err)
		}
	}
}
