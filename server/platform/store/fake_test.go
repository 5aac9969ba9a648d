package store_test

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

// fakeS3 has one bucket, "bucket". It checks no signatures; `make archive` has stores that do.
type fakeS3 struct {
	*httptest.Server
	objects *storetest.Memory
	before  atomic.Pointer[func(http.ResponseWriter, *http.Request) bool]
}

// pageSize is small, so that most lists have several pages.
const pageSize = 2

// isolate hides the machine's AWS settings from a test, and gives it credentials.
func isolate(t *testing.T) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("HOME", t.TempDir())
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_ACCESS_KEY_ID", "KEY1")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "hush")
}

func newFakeS3(t *testing.T) *fakeS3 {
	isolate(t)
	f := &fakeS3{objects: storetest.New()}
	f.Server = httptest.NewServer(f)
	t.Cleanup(f.Close)
	return f
}

func (f *fakeS3) open(prefix, keyFile string) *store.Opened {
	return must(store.Open(store.Config{Location: "s3://bucket/" + prefix, Endpoint: f.URL, KeyFile: keyFile}))
}

// intercept lets handle see each request first. It returns true if it has answered.
func (f *fakeS3) intercept(handle func(http.ResponseWriter, *http.Request) bool) {
	f.before.Store(&handle)
}

func refuse(w http.ResponseWriter, status int, code, more string) bool {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>no</Message>%s</Error>", code, more)
	return true
}

func (f *fakeS3) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if before := f.before.Load(); before != nil && (*before)(w, r) {
		return
	}
	name, ok := strings.CutPrefix(r.URL.Path, "/bucket/")
	source, isCopy := strings.CutPrefix(must(url.PathUnescape(r.Header.Get("X-Amz-Copy-Source"))), "bucket/")
	switch {
	case !ok:
		refuse(w, 404, "NoSuchBucket", "")
	case name == "":
		f.list(w, r)
	case r.Method == http.MethodDelete:
		f.objects.Lose(name)
		w.WriteHeader(http.StatusNoContent)
	case isCopy:
		data := must(store.ReadAll(r.Context(), f.objects, source, 1<<30))
		_ = f.objects.Put(r.Context(), name, bytes.NewReader(data), int64(len(data)))
		io.WriteString(w, "<CopyObjectResult></CopyObjectResult>")
	case r.Method == http.MethodPut && r.Header.Get("If-None-Match") == "*":
		if f.objects.PutIfAbsent(r.Context(), name, must(io.ReadAll(r.Body))) != nil {
			refuse(w, 412, "PreconditionFailed", "")
		}
	case r.Method == http.MethodPut:
		if f.objects.Put(r.Context(), name, r.Body, r.ContentLength) != nil {
			refuse(w, 400, "IncompleteBody", "")
		}
	default:
		data, err := store.ReadAll(r.Context(), f.objects, name, 1<<30)
		if err != nil {
			refuse(w, 404, "NoSuchKey", "")
			return
		}
		http.ServeContent(w, r, "", time.Unix(1e9, 0), bytes.NewReader(data))
	}
}

func (f *fakeS3) list(w http.ResponseWriter, r *http.Request) {
	type object struct{ Key string }
	type folder struct{ Prefix string }
	var page struct {
		XMLName               xml.Name `xml:"ListBucketResult"`
		IsTruncated           bool
		NextContinuationToken string
		Contents              []object
		CommonPrefixes        []folder
	}
	prefix, after := r.FormValue("prefix"), r.FormValue("continuation-token")
	names, _ := f.objects.List(r.Context(), prefix)
	names = slices.DeleteFunc(names, func(name string) bool { return name <= after })
	if page.IsTruncated = len(names) > pageSize; page.IsTruncated {
		names, page.NextContinuationToken = names[:pageSize], names[pageSize-1]
	}
	for _, name := range names {
		if strings.HasSuffix(name, "/") {
			page.CommonPrefixes = append(page.CommonPrefixes, folder{prefix + name})
		} else {
			page.Contents = append(page.Contents, object{prefix + name})
		}
	}
	xml.NewEncoder(w).Encode(page)
}
