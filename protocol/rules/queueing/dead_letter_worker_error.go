package queueing

import "strings"

// maxWorkerError is the longest error that a broker keeps of a worker, in bytes.
const maxWorkerError = 1000

// WorkerError returns a worker's error as a broker keeps it: valid UTF-8 of up to maxWorkerError
// bytes. A longer text is cut and not refused, because its message must still be released.
func WorkerError(text string) string {
	const ellipsis = "…"
	text = strings.TrimSpace(strings.ToValidUTF8(text, "?"))
	if len(text) <= maxWorkerError {
		return strings.Clone(text) // it may be a small part of a long string
	}
	return strings.ToValidUTF8(text[:maxWorkerError-len(ellipsis)], "") + ellipsis
}
