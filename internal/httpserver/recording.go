package httpserver

import "net/http"

// Recording is an http.ResponseWriter that keeps the response in memory.
type Recording struct {
	Status  int         `json:"status"`
	Headers http.Header `json:"header"`
	Body    []byte      `json:"body"`
}

// Header implements http.ResponseWriter.
func (r *Recording) Header() http.Header { return r.Headers }

// WriteHeader implements http.ResponseWriter.
func (r *Recording) WriteHeader(status int) { r.Status = status }

// Write implements http.ResponseWriter.
func (r *Recording) Write(b []byte) (int, error) {
	r.Body = append(r.Body, b...)
	return len(b), nil
}
