package stores

import (
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

func TestProxy(t *testing.T) {
	var passed atomic.Int32
	behind := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { passed.Add(1) }))
	defer behind.Close()
	p := NewProxy(t, Store{Endpoint: behind.URL})
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	send := func(method string) (int, error) {
		request, _ := http.NewRequestWithContext(t.Context(), method, p.Endpoint, nil)
		response, err := client.Do(request)
		if err != nil {
			return 0, err
		}
		return response.StatusCode, response.Body.Close()
	}
	want := func(method string, status int, total int32) {
		t.Helper()
		if got, err := send(method); got != status || passed.Load() != total {
			t.Errorf("got %d and %v with %d requests passed on, want %d with %d", got, err, passed.Load(), status, total)
		}
	}
	p.Set(Faults{Outage: true})
	if _, err := send("GET"); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("got %v during an outage", err)
	}
	p.Set(Faults{Unavailable: 0.5})
	want("GET", 200, 1)
	want("GET", 503, 1)
	p.Set(Faults{DropPuts: true, Delay: time.Millisecond})
	want("PUT", 200, 1)
	want("GET", 200, 2)

	p.Set(Faults{Hang: true})
	done := make(chan struct{})
	go func() {
		defer close(done)
		want("DELETE", 503, 2) // the faults after the hang decide
	}()
	for p.Counts()["DELETE"] == 0 {
		runtime.Gosched()
	}
	p.Set(Faults{Unavailable: 1})
	<-done
	if got := p.Counts(); !maps.Equal(got, map[string]int{"GET": 3, "PUT": 1, "DELETE": 1}) {
		t.Errorf("counted %v", got)
	}
}
