package store

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7"
)

// The server is the other end of a pipe, so the clock is synctest's.
func TestWatchdog(t *testing.T) {
	const header, almost = "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 3\r\n\r\n", stallLimit - time.Second
	for name, c := range map[string]struct {
		serve  func(body io.Reader, w io.Writer)
		pause  time.Duration // of the caller, before it reads the response
		stalls bool
	}{
		"takes no body": {serve: func(io.Reader, io.Writer) {}, stalls: true},
		"no answer":     {serve: func(r io.Reader, _ io.Writer) { io.Copy(io.Discard, r) }, stalls: true},
		"half an answer": {stalls: true, serve: func(r io.Reader, w io.Writer) {
			io.Copy(io.Discard, r)
			io.WriteString(w, header+"a")
		}},
		"slow store and slow caller": {pause: time.Hour, serve: func(r io.Reader, w io.Writer) {
			for err := error(nil); err == nil; _, err = io.CopyN(io.Discard, r, 90_000) {
				time.Sleep(almost)
			}
			for _, part := range []string{header, "a", "b", "c"} {
				io.WriteString(w, part)
				time.Sleep(almost)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				near, far := net.Pipe()
				done := make(chan struct{})
				go func() {
					defer close(done)
					request, _ := http.ReadRequest(bufio.NewReader(far))
					c.serve(request.Body, far)
				}()
				pipe := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return near, nil }}
				request, _ := http.NewRequestWithContext(t.Context(), http.MethodPut, "http://127.0.0.1/", strings.NewReader(strings.Repeat("x", 400_000)))
				response, err := (&transport{pipe, new(counters)}).RoundTrip(request)
				if err == nil {
					time.Sleep(c.pause)
					_, err = io.ReadAll(response.Body)
					response.Body.Close()
				}
				if errors.Is(err, errStalled) != c.stalls || !c.stalls && err != nil {
					t.Errorf("got %v, want a stall: %v", err, c.stalls)
				}
				far.Close()
				<-done
			})
		})
	}
}

func TestInstanceMetadataIsAskedOnlyForAmazon(t *testing.T) {
	for _, c := range []struct {
		disabled    string
		hasEndpoint bool
		want        string
	}{{"", false, instanceRole}, {"false", false, instanceRole}, {"TRUE", false, ""}, {"", true, ""}} {
		env := map[string]string{"AWS_EC2_METADATA_DISABLED": c.disabled}
		if got := roleSource(func(name string) string { return env[name] }, c.hasEndpoint); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestPathStyle(t *testing.T) {
	for _, c := range []struct {
		endpoint, bucket string
		set, want        bool
	}{
		{"s3.example.com", "abc", false, false},
		{"s3.example.com", "abc", true, true},
		{"s3.example.com", "a.b.c", false, true},
		{"http://127.0.0.1:9000", "abc", false, true},
		{"http://[::1]:9000", "abc", false, true},
		{"http://localhost:9000", "abc", false, true},
	} {
		e, err := parseEndpoint(c.endpoint)
		if got := e.lookup(c.bucket, c.set) == minio.BucketLookupPath; err != nil || got != c.want {
			t.Errorf("%+v: got %v, %v", c, got, err)
		}
	}
}

func FuzzCheckRange(f *testing.F) {
	f.Add("bytes 3-6/10", int64(4), uint32(3), uint32(4))
	f.Fuzz(func(t *testing.T, contentRange string, contentLength int64, from, length uint32) {
		if size, err := checkRange(contentRange, contentLength, int64(from), int64(length)); err == nil && size < 0 {
			t.Errorf("got the size %d", size)
		}
	})
}
