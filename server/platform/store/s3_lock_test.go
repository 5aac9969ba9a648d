package store_test

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

// objectLock refuses uploads without the right Content-MD5, and joins those in parts.
func objectLock(f *fakeS3) {
	var parts []byte
	f.intercept(func(w http.ResponseWriter, r *http.Request) bool {
		query := r.URL.Query()
		switch {
		case query.Has("uploads"):
			io.WriteString(w, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
			return true
		case r.Method == http.MethodPost:
			f.objects.Put(r.Context(), strings.TrimPrefix(r.URL.Path, "/bucket/"), bytes.NewReader(parts), int64(len(parts)))
			io.WriteString(w, "<CompleteMultipartUploadResult><Bucket>bucket</Bucket></CompleteMultipartUploadResult>")
			return true
		case r.Method != http.MethodPut || r.Header.Get("X-Amz-Copy-Source") != "":
			return false
		case r.Header.Get("Content-Md5") == "":
			return refuse(w, 400, "InvalidRequest", "<Message>Content-MD5 OR x-amz-checksum- HTTP header is required "+
				"for Put Object requests with Object Lock parameters</Message>")
		}
		body := must(io.ReadAll(r.Body))
		if sum := md5.Sum(body); r.Header.Get("Content-Md5") != base64.StdEncoding.EncodeToString(sum[:]) {
			return refuse(w, 400, "BadDigest", "")
		}
		if r.Body = io.NopCloser(bytes.NewReader(body)); query.Has("partNumber") {
			parts = append(parts, body...)
		}
		return query.Has("partNumber")
	})
}

func TestObjectLock(t *testing.T) {
	for mode, keyFile := range map[string]string{"plain": "", "encrypted": newKeyFile(t)} {
		for _, first := range []int{0, 100, 8 << 20} {
			t.Run(fmt.Sprint(mode, first), func(t *testing.T) {
				f := newFakeS3(t)
				objectLock(f)
				s, other := f.open("a", keyFile), f.open("b", keyFile)
				for _, size := range []int{first, 100_000} {
					data := storetest.Bytes(size, 1)
					put(t, s, "x", data)
					if err := store.Copy(t.Context(), s, "x", other, "y"); err != nil {
						t.Fatal(err)
					}
					wantObject(t, other, "y", data)
				}
				if exclusive, err := other.Create(t.Context(), "z", []byte("z")); !exclusive || err != nil {
					t.Errorf("Create: got %v, %v", exclusive, err)
				}
			})
		}
	}
}

func TestObjectLockThatComesLater(t *testing.T) {
	f := newFakeS3(t)
	s := f.open("", "")
	put(t, s, "a", []byte("a"))
	objectLock(f)
	wantError(t, s.Put(t.Context(), "b", strings.NewReader("b"), 1), nil, "the next upload")
	for _, size := range []int{80 << 20, 80<<20 + 1} { // the largest single PUT, and the smallest in parts
		before, data := s.Counts().Puts, bytes.Repeat([]byte("1234567"), size/7+1)[:size]
		put(t, s, "b", data)
		wantObject(t, s, "b", data)
		if inParts := s.Counts().Puts > before+1; inParts != (size > 80<<20) {
			t.Errorf("%d bytes: in parts: %v", size, inParts)
		}
	}
}

func TestOrdinaryBucketGetsStreams(t *testing.T) {
	f := newFakeS3(t)
	s := f.open("", "")
	put(t, s, "a", nil)
	body, feed := io.Pipe()
	f.intercept(func(_ http.ResponseWriter, r *http.Request) bool { // the request arrives before its body ends
		if r.Header.Get("Content-Md5") != "" {
			t.Error("the upload has a checksum")
		}
		go feed.Write([]byte{0})
		return false
	})
	if err := s.Put(t.Context(), "b", io.MultiReader(bytes.NewReader(make([]byte, 1<<20)), body), 1<<20+1); err != nil {
		t.Fatal(err)
	}
}

func TestS3NamesRefusals(t *testing.T) {
	for _, c := range []struct {
		status              int
		method, code, words string
		kind                error
		want                string
	}{
		{403, "GET", "InvalidObjectState", "", store.ErrSettings, "restore-object"},
		{403, "GET", "AccessDenied", "not authorized to perform: kms:Decrypt", store.ErrSettings, "encrypts with a KMS key"},
		{400, "PUT", "KMS.DisabledException", "", store.ErrSettings, "encrypts with a KMS key"},
		{403, "GET", "AccessDenied", "", store.ErrSettings, "s3:prefix"},
		{403, "PUT", "QuotaExceeded", "", store.ErrFull, "raise its limit"},
		{400, "PUT", "XMinioAdminBucketQuotaExceeded", "", store.ErrFull, "shorten the retention"},
		{507, "PUT", "XMinioStorageFull", "", store.ErrFull, "shorten the retention"},
		{403, "GET", "AccessDenied", "download cap exceeded", store.ErrSettings, "limit"},
		{400, "PUT", "MaxVersionsExceeded", "", nil, "lifecycle rule"},
		{403, "PUT", "RetentionPolicyNotMet", "", store.ErrSettings, "keeps versions"},
		{403, "DELETE", "RetentionPolicyNotMet", "", nil, "when its retention ends"},
		{403, "DELETE", "AccessDenied", "object protected by object lock", nil, "when its retention ends"},
		{400, "DELETE", "InvalidRequest", "Object is WORM protected", nil, "when its retention ends"},
		{403, "DELETE", "AccessDenied", "", store.ErrSettings, "legal hold"},
	} {
		f := newFakeS3(t)
		f.intercept(func(w http.ResponseWriter, _ *http.Request) bool {
			return refuse(w, c.status, c.code, "<Message>"+c.words+"</Message>")
		})
		s := f.open("", "")
		wantError(t, map[string]error{
			"GET": second(read(t, s, "a")), "PUT": s.Put(t.Context(), "a", strings.NewReader(""), 0),
			"DELETE": s.Delete(t.Context(), "a"),
		}[c.method], c.kind, c.want)
	}
}

func TestVersionedBucketGetsANotice(t *testing.T) {
	const expiry = "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>"
	for rule, noticed := range map[string]bool{
		"": true, "<Status>Enabled</Status>": true, "<Status>Disabled</Status>" + expiry: true,
		"<Status>Enabled</Status><Filter><Prefix>other/</Prefix></Filter>" + expiry: true,
		"<Status>Enabled</Status><Filter><Prefix>prod/</Prefix></Filter>" + expiry:  false,
		"<Status>Enabled</Status>" + expiry:                                         false,
	} {
		f := newFakeS3(t)
		s := f.open("prod", "")
		if err := s.Delete(t.Context(), "a"); err != nil || len(s.Notices()) > 0 {
			t.Fatalf("without versions: got %v and %q", err, s.Notices())
		}
		var reads atomic.Int32
		f.intercept(func(w http.ResponseWriter, r *http.Request) bool {
			if !r.URL.Query().Has("lifecycle") {
				w.Header().Set("x-amz-delete-marker", "true")
				return false
			}
			if reads.Add(1); rule == "" {
				return refuse(w, 403, "AccessDenied", "")
			}
			fmt.Fprintf(w, "<LifecycleConfiguration><Rule>%s</Rule></LifecycleConfiguration>", rule)
			return true
		})
		s.Delete(t.Context(), "a")
		s.Delete(t.Context(), "a")
		if got := s.Notices(); len(got) > 0 != noticed || reads.Load() != 1 || s.Counts().Failures > 0 {
			t.Errorf("%s: got %q after %d reads, want a notice: %v", rule, got, reads.Load(), noticed)
		}
	}
}
