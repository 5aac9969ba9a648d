package distance

import (
	"io"
	"time"
)

const (
	mostChunks = 4096      // on their way in one direction; then the sender waits
	leastRead  = 64 << 10  // room for one read
	blockBytes = 512 << 10 // chunks are parts of a block, which saves a copy
)

// chunk is the result of one read.
type chunk struct {
	due   time.Time
	bytes []byte
}

// copyLate writes each byte a delay after it was read. It reads on meanwhile, so the delay does not
// limit the throughput. At the end of the input it closes to.
func copyLate(to io.WriteCloser, from io.Reader, delay func() time.Duration) {
	chunks := make(chan chunk, mostChunks)
	go func() {
		defer close(chunks)
		var block []byte
		for {
			if len(block) < leastRead {
				block = make([]byte, blockBytes)
			}
			n, err := from.Read(block)
			if n > 0 {
				chunks <- chunk{time.Now().Add(delay()), block[:n]}
				block = block[n:]
			}
			if err != nil {
				return
			}
		}
	}()
	for c := range chunks {
		time.Sleep(time.Until(c.due))
		// After a failure the opposite direction ends too, and closes from.
		_, _ = to.Write(c.bytes)
	}
	_ = to.Close()
}
