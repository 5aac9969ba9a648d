package store_test

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

func TestS3NamesWrongSettings(t *testing.T) {
	for _, c := range []struct {
		status           int
		code, more, want string
	}{
		{404, "NoSuchBucket", "", "create it"},
		{403, "InvalidAccessKeyId", "", "does not know the access key …KEY1 from the environment"},
		{403, "SignatureDoesNotMatch", "", "correct the secret key"},
		{403, "AccessDenied", "", "s3:ListBucket"},
		{403, "RequestTimeTooSkewed", "", "NTP"},
		{400, "ExpiredToken", "", "renew it"},
		{400, "AuthorizationHeaderMalformed", "<Region>eu-west-1</Region>", "set the region to eu-west-1"},
		{301, "PermanentRedirect", "", "set the region"},
	} {
		t.Run(c.code, func(t *testing.T) {
			f := newFakeS3(t)
			f.intercept(func(w http.ResponseWriter, _ *http.Request) bool { return refuse(w, c.status, c.code, c.more) })
			s := f.open("p", "")
			wantError(t, s.Put(t.Context(), "a", strings.NewReader("x"), 1), store.ErrSettings, "put s3://bucket/p/a at 127.", c.want)
			wantError(t, second(read(t, s, "a")), store.ErrSettings, c.want)
			wantError(t, second(s.List(t.Context(), "")), store.ErrSettings, c.want)
			wantError(t, s.Delete(t.Context(), "a"), store.ErrSettings, c.want)
			if got, want := s.Counts(), (store.Counts{Puts: 1, Gets: 1, Lists: 1, Deletes: 1, Failures: 4, BytesUp: 1}); got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		})
	}
}

func TestS3NamesWrongEndpoints(t *testing.T) {
	f := newFakeS3(t)
	web, secure := httptest.NewServer(http.NotFoundHandler()), httptest.NewTLSServer(f)
	defer web.Close()
	defer secure.Close()
	get := func(endpoint string) error {
		return second(read(t, must(store.Open(store.Config{Location: "s3://bucket", Endpoint: endpoint})), "a"))
	}
	wantError(t, get(web.URL), store.ErrSettings, "does not come from an S3 store")
	wantError(t, get(secure.URL), store.ErrSettings, "certificate", "AWS_CA_BUNDLE")
	wantError(t, get(strings.TrimPrefix(f.URL, "http://")), store.ErrSettings, "use the endpoint "+f.URL)
	wantError(t, get(strings.Replace(secure.URL, "https", "http", 1)), store.ErrSettings, "use the endpoint "+secure.URL)
	t.Setenv("AWS_CA_BUNDLE", writeFile(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw}))))
	wantError(t, get(secure.URL), store.ErrNotFound)
}

func TestS3PutIsPlain(t *testing.T) {
	f := newFakeS3(t)
	t.Setenv("AWS_ENDPOINT_URL_S3", f.URL)
	t.Setenv("AWS_DEFAULT_REGION", "moon-1")
	f.intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		if h := fmt.Sprint(r.Header); r.Header.Get("X-Amz-Content-Sha256") != "UNSIGNED-PAYLOAD" || r.URL.RawQuery != "" ||
			r.ContentLength != 20<<20 || strings.Contains(h, "Checksum") || strings.Contains(h, "Trailer") || !strings.Contains(h, "/moon-1/") {
			t.Errorf("got %s with %d bytes and %s", r.URL, r.ContentLength, h)
		}
		return false
	})
	put(t, must(store.Open(store.Config{Location: "s3://bucket"})), "a", make([]byte, 20<<20))
}

func TestS3CountsPagesAndRetries(t *testing.T) {
	f := newFakeS3(t)
	s := f.open("", "")
	for i := range 5 {
		put(t, s, fmt.Sprint(i), []byte("abc"))
	}
	must(s.List(t.Context(), ""))
	var refusals atomic.Int32
	f.intercept(func(w http.ResponseWriter, _ *http.Request) bool {
		return refusals.Add(-1) >= 0 && refuse(w, 503, "SlowDown", "")
	})
	refusals.Store(1)
	wantObject(t, s, "0", []byte("abc"))
	refusals.Store(2)
	wantError(t, s.Delete(t.Context(), "0"), nil, "503", "SlowDown")
	refusals.Store(1)
	wantError(t, s.Put(t.Context(), "0", strings.NewReader(""), 0), nil, "503")
	wantError(t, second(read(t, s, "missing")), store.ErrNotFound)
	want := store.Counts{Puts: 6, Gets: 3, Lists: 3, Deletes: 2, Failures: 2, BytesUp: 15, BytesDown: 3}
	if got := s.Counts(); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestS3ChecksRanges(t *testing.T) {
	f := newFakeS3(t)
	s := f.open("", "")
	put(t, s, "a", []byte("0123456789"))
	for _, served := range []string{"", "bytes=2-5", "bytes=3-4"} {
		f.intercept(func(_ http.ResponseWriter, r *http.Request) bool { r.Header.Set("Range", served); return false })
		wantError(t, store.ReadAt(t.Context(), s, "a", 3, make([]byte, 4)), store.ErrSettings, "Range")
	}
}

func TestS3CutResponseIsNoDamage(t *testing.T) {
	f := newFakeS3(t)
	s := f.open("", newKeyFile(t))
	put(t, s, "a", make([]byte, 300_000))
	sealed := must(read(t, s.Plain, "a"))
	f.intercept(func(w http.ResponseWriter, _ *http.Request) bool {
		w.Header().Set("Last-Modified", time.Unix(1e9, 0).UTC().Format(http.TimeFormat))
		w.Header().Set("Content-Length", fmt.Sprint(len(sealed)))
		w.Write(sealed[:100_000])
		return true
	})
	wantError(t, second(read(t, s, "a")), io.ErrUnexpectedEOF, "s3://bucket/a")
}

func TestS3KeepsConnections(t *testing.T) {
	f := newFakeS3(t)
	s := f.open("", "")
	put(t, s, "a", make([]byte, 100_000))
	var clients sync.Map
	for round := range 2 {
		var arrived, readers sync.WaitGroup
		arrived.Add(32)
		f.intercept(func(_ http.ResponseWriter, r *http.Request) bool {
			if _, known := clients.LoadOrStore(r.RemoteAddr, true); !known && round > 0 {
				t.Error("a GET of the second round opened a connection")
			}
			arrived.Done()
			arrived.Wait()
			return false
		})
		for range 32 {
			readers.Go(func() {
				if err := store.ReadAt(t.Context(), s, "a", 1, make([]byte, 50_000)); err != nil {
					t.Error(err)
				}
			})
		}
		readers.Wait()
	}
}

func TestS3FindsCredentials(t *testing.T) {
	f := newFakeS3(t)
	var signed atomic.Value
	expiry := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	f.intercept(func(w http.ResponseWriter, r *http.Request) bool {
		switch r.URL.Path {
		case "/container":
			fmt.Fprintf(w, `{"AccessKeyId": "CONTAINER", "SecretAccessKey": "hush", "Expiration": %q}`, expiry)
		case "/sts":
			fmt.Fprintf(w, `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">
				<AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>WEB</AccessKeyId><SecretAccessKey>hush</SecretAccessKey>
				<Expiration>%s</Expiration></Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`, expiry)
		default:
			signed.Store(r.Header.Get("Authorization"))
			return false
		}
		return true
	})
	wantKey := func(s store.Store, key string) {
		t.Helper()
		if put(t, s, "a", nil); !strings.Contains(signed.Load().(string), "Credential="+key+"/") {
			t.Errorf("got %s, want the key %s", signed.Load(), key)
		}
	}
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	wantError(t, f.open("", "").Delete(t.Context(), "a"), store.ErrSettings, "set both")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "")
	wantError(t, f.open("", "").Delete(t.Context(), "a"), store.ErrSettings, "found no credentials", "AWS_ACCESS_KEY_ID")
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", f.URL+"/container")
	wantKey(f.open("", ""), "CONTAINER")
	t.Setenv("AWS_ENDPOINT_URL_STS", f.URL+"/sts")
	t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", writeFile(t, "token"))
	wantKey(f.open("", ""), "WEB")

	file := writeFile(t, "[work]\naws_secret_access_key hush\n")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file)
	t.Setenv("AWS_PROFILE", "work")
	s := f.open("", "")
	err := s.Delete(t.Context(), "a")
	if wantError(t, err, store.ErrSettings, `"work"`); strings.Contains(err.Error(), "hush") {
		t.Errorf("%q has the secret", err)
	}
	for _, key := range []string{"OLD", "ROTATED"} {
		os.WriteFile(file, []byte("[work]\naws_access_key_id = "+key+"\naws_secret_access_key = hush\n"), 0o600)
		wantKey(s, key)
	}
	os.WriteFile(file, []byte("[wo"), 0o600)
	wantKey(s, "ROTATED")
}

func TestCopy(t *testing.T) {
	key, other := newKeyFile(t), newKeyFile(t)
	both := writeFile(t, string(must(os.ReadFile(key)))+string(must(os.ReadFile(other))))
	for name, c := range map[string]struct {
		fromKey, toKey string
		copyStatus     int // the store answers a copy with this status and an error
		streamed       bool
	}{
		"plain":                     {},
		"same key":                  {fromKey: key, toKey: key},
		"target has more keys":      {fromKey: key, toKey: both},
		"source has more keys":      {fromKey: both, toKey: key, streamed: true},
		"other key":                 {fromKey: key, toKey: other, streamed: true},
		"to plain":                  {fromKey: key, streamed: true},
		"refused":                   {copyStatus: 501, streamed: true},
		"failed with the status OK": {copyStatus: 200, streamed: true},
	} {
		t.Run(name, func(t *testing.T) {
			f, data := newFakeS3(t), storetest.Bytes(100_000, 1)
			f.intercept(func(w http.ResponseWriter, r *http.Request) bool {
				return c.copyStatus != 0 && r.Header.Get("X-Amz-Copy-Source") != "" && refuse(w, c.copyStatus, "Failed", "")
			})
			from, to := f.open("from", c.fromKey), f.open("to", c.toKey)
			put(t, from, "a b", data)
			if err := store.Copy(t.Context(), from, "a b", to, "c"); err != nil {
				t.Fatal(err)
			}
			wantObject(t, to, "c", data)
			if streamed := to.Counts().BytesUp > 0; streamed != c.streamed {
				t.Errorf("streamed: %v, want %v", streamed, c.streamed)
			}
			wantError(t, store.Copy(t.Context(), from, "missing", to, "d"), store.ErrNotFound)
		})
	}
}

func TestPutCheckedFindsLies(t *testing.T) {
	for _, fault := range []storetest.Fault{{Drop: true}, {Change: bytes.ToUpper}} {
		m := storetest.New()
		m.Intercept(func(op storetest.Op, _ string) storetest.Fault {
			if op == storetest.Put {
				return fault
			}
			return storetest.Fault{}
		})
		wantError(t, store.PutChecked(t.Context(), m, "a", strings.NewReader("abc"), 3), store.ErrDamaged)
	}
}
