// Package schemastest is a schema registry in memory, for tests. It accepts any text as a schema.
package schemastest

import (
	"encoding/json/v2"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/sr"
)

// Registry answers the requests of package schemas. The zero value is empty.
type Registry struct {
	mu       sync.Mutex // guards all below
	answers  map[string]any
	lastID   int
	requests int
	fault    http.HandlerFunc
}

// Add registers a schema, and returns its id, which is also its version and the end of its GUID.
// references are subjects that were added before.
func (r *Registry) Add(subject string, format sr.SchemaType, text string, references ...string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.answers == nil {
		r.answers = map[string]any{"/schemas/types": []string{"AVRO"}}
	}
	versions := func(subject string) string { return "/subjects/" + url.PathEscape(subject) + "/versions/" }
	r.lastID++
	s := sr.SubjectSchema{Subject: subject, Version: r.lastID, ID: r.lastID}
	s.Schema = sr.Schema{Schema: text, Type: format}
	for _, name := range references {
		known, _ := r.answers[versions(name)+"latest"].(sr.SubjectSchema)
		s.References = append(s.References, sr.SchemaReference{Name: name, Subject: name, Version: known.Version})
	}
	id, guid := fmt.Sprint("/schemas/ids/", s.ID), fmt.Sprintf("/schemas/guids/00000000-0000-0000-0000-%012x", s.ID)
	for _, path := range []string{id, guid, versions(subject) + "latest", fmt.Sprint(versions(subject), s.Version)} {
		r.answers[path] = s
	}
	if known, _ := r.answers["/subjects"].([]string); !slices.Contains(known, subject) {
		r.answers["/subjects"] = append(slices.Clip(known), subject)
	}
	r.answers[id+"/versions"] = []sr.SubjectVersion{{Subject: subject, Version: s.Version}}
	r.answers[guid+"/ids"] = []sr.ContextID{{Context: ".", ID: s.ID}}
	return s.ID
}

// Fail lets a handler answer all requests. Nil ends the fault.
func (r *Registry) Fail(fault http.HandlerFunc) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.fault = fault
}

// Requests returns the number of requests so far.
func (r *Registry) Requests() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.requests
}

// ServeHTTP implements http.Handler.
func (r *Registry) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	r.mu.Lock()
	r.requests++
	answer, fault := r.answers[req.URL.EscapedPath()], r.fault
	r.mu.Unlock()
	if fault != nil {
		fault(w, req)
		return
	}
	if answer == nil {
		w.WriteHeader(http.StatusNotFound)
		answer = sr.ResponseError{ErrorCode: sr.ErrSchemaNotFound.Code}
	}
	_ = json.MarshalWrite(w, answer) // the client may be gone
}

// RoundTrip implements http.RoundTripper without a network.
func (r *Registry) RoundTrip(req *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	r.ServeHTTP(w, req)
	if err := req.Context().Err(); err != nil {
		return nil, err
	}
	return w.Result(), nil
}

// Unavailable is a fault for Fail.
func Unavailable(w http.ResponseWriter, _ *http.Request) {
	w.WriteHeader(http.StatusServiceUnavailable)
}
