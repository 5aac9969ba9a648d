package store

import "io"

// TrackedBody is the body of a Get, and keeps its last read error. Code that passes the body on can
// then tell a failure of the store from a failure of the reader.
type TrackedBody struct {
	io.ReadCloser
	Err error // never io.EOF
}

func (b *TrackedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && err != io.EOF {
		b.Err = err
	}
	return n, err
}
