package batch

import "github.com/klauspost/compress/zstd"

const (
	// maxZstdWindow is the window size that RFC 8878 asks every decoder to support, in bytes. No
	// frame gets more, because the decoder allocates the window before it has decompressed a byte.
	maxZstdWindow = 1 << maxZstdWindowLog
	// maxZstdWindowLog is the binary logarithm of maxZstdWindow.
	maxZstdWindowLog = 23
	// maxZstdBlock is the most that one block of a frame holds, in bytes.
	maxZstdBlock = 128 << 10
)

// narrowZstd returns bytes that replace the first skip bytes of src, so that its first frame asks
// for maxZstdWindow. header is nil if the frame asks for no more than that.
//
// Streaming encoders, such as that of Kafka's Java client, name the whole window of their level even
// for one record: up to 128 MiB at the levels 20 to 22. A frame cannot refer further back than its
// own start, so every batch of up to maxZstdWindow bytes reads the same with the smaller window. A
// larger batch fails only if it does refer further back.
func narrowZstd(src []byte) (header []byte, skip int) {
	const (
		magicLen      = 4
		singleSegment = 1 << 5 // in the byte after the magic: the content's size stands for the window
		descriptor    = (maxZstdWindowLog - 10) << 3
	)
	var h zstd.Header
	if h.Decode(src) != nil || h.Skippable {
		return nil, 0 // the decoder reports the error
	}
	window, skip := h.WindowSize, magicLen+2
	if h.SingleSegment {
		window, skip = h.FrameContentSize, magicLen+1
	}
	if window <= maxZstdWindow {
		return nil, 0
	}
	return append(src[:magicLen:magicLen], src[magicLen]&^singleSegment, descriptor), skip
}
