package store_test

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"balsa/server/platform/store"
)

func signedFor(f *fakeS3, key, region string) {
	f.intercept(func(w http.ResponseWriter, r *http.Request) bool {
		signature := r.Header.Get("Authorization")
		return !strings.Contains(signature, "="+key+"/") && refuse(w, 403, "InvalidAccessKeyId", "") ||
			!strings.Contains(signature, "/"+region+"/") && refuse(w, 400, "AuthorizationHeaderMalformed", "<Region>"+region+"</Region>")
	})
}

func withoutKeys(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "")
}

func TestS3FollowsTheRegion(t *testing.T) {
	f := newFakeS3(t)
	put(t, f.open("", ""), "a", []byte("a"))
	signedFor(f, "KEY1", "us-west-2")
	s := must(store.Open(store.Config{Location: "s3://bucket", Endpoint: f.URL, Region: "eu-central-1", FollowRegion: true}))
	if names, err := s.List(t.Context(), ""); len(names) != 1 || err != nil {
		t.Errorf("got %q, %v", names, err)
	}
	if wantObject(t, s, "a", []byte("a")); s.Counts().Gets != 1 {
		t.Errorf("the region is not remembered: %+v", s.Counts())
	}
}

func TestS3TakesTheSettingsOfAProfile(t *testing.T) {
	f := newFakeS3(t)
	secure := httptest.NewTLSServer(f)
	defer secure.Close()
	bundle := writeFile(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw})))
	program := filepath.Join(t.TempDir(), "my keys")
	os.WriteFile(program, []byte("#!/bin/sh\necho '{\"AccessKeyId\": \"'\"${1:-OWN}\"'\", \"SecretAccessKey\": \"hush\"}'\n"), 0o700)
	const static = "aws_access_key_id = OWN\naws_secret_access_key = hush\n"
	common := "[profile other]\nregion = moon-1\nca_bundle = " + bundle + "\n"
	signedFor(f, "OWN", "moon-1")
	for _, rest := range []string{
		static + "endpoint_url = " + secure.URL,
		static + "services = own\n[services own]\ns3 =\n  endpoint_url = " + secure.URL + "\nsqs =\n  endpoint_url = http://127.0.0.1:1",
		fmt.Sprintf("credential_process = %q\nendpoint_url = %s", program, secure.URL),
		fmt.Sprintf("credential_process = '%s' O\"W\"N\nendpoint_url = %s", program, secure.URL),
	} {
		t.Setenv("AWS_CONFIG_FILE", writeFile(t, common+rest+"\n"))
		s := must(store.Open(store.Config{Location: "s3://bucket", Profile: "other"}))
		if !strings.Contains(s.Location, " at 127.") {
			t.Fatalf("%s: the place is %s", rest, s.Location)
		}
		if put(t, s, "a", nil); s.Counts().Puts != 1 {
			t.Errorf("%s: got %+v", rest, s.Counts())
		}
	}
	t.Setenv("AWS_PROFILE", "other")
	if s := must(store.Open(store.Config{Location: "s3://bucket"})); s.Location != "s3://bucket" {
		t.Errorf("the environment's key goes to %s", s.Location)
	}
	withoutKeys(t)
	if s := must(store.Open(store.Config{Location: "s3://bucket"})); s.Location == "s3://bucket" {
		t.Error("the profile's key goes to Amazon")
	}
}

func TestS3NamesABrokenProfile(t *testing.T) {
	f := newFakeS3(t)
	withoutKeys(t)
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", f.URL+"/container")
	f.intercept(func(w http.ResponseWriter, r *http.Request) bool {
		return r.URL.Path == "/container" && must(fmt.Fprint(w, `{"AccessKeyId": "ROLE", "SecretAccessKey": "hush"}`)) > 0
	})
	for text, noticed := range map[string]bool{
		"": false, "[default]\nregion = us-east-1\n": false,
		"[default]\naws_secret_access_key hush\n": true, "[default]\naws_access_key_id = A\n": true,
	} {
		t.Setenv("AWS_CONFIG_FILE", writeFile(t, text))
		s := f.open("", "")
		if put(t, s, "a", nil); len(s.Notices()) > 0 != noticed || strings.Contains(fmt.Sprint(s.Notices()), "hush") {
			t.Errorf("%q: got %q", text, s.Notices())
		}
	}
}

func TestS3UsesAValidKeyWhileItsSourceHangs(t *testing.T) {
	f := newFakeS3(t)
	withoutKeys(t)
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", f.URL+"/container")
	var asked, gaveUp atomic.Bool
	hanging, release := make(chan struct{}), make(chan struct{})
	defer close(release)
	f.intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == "/container" && asked.Swap(true) {
			close(hanging)
			select {
			case <-release:
			case <-r.Context().Done():
				gaveUp.Store(true)
			}
		}
		return r.URL.Path == "/container" && must(fmt.Fprintf(w, `{"AccessKeyId": "ROLE", "SecretAccessKey": "hush", "Expiration": %q}`,
			time.Now().Add(time.Hour).Format(time.RFC3339))) > 0
	})
	s := f.open("", "")
	put(t, s, "a", nil)
	t.Setenv("AWS_CONFIG_FILE", writeFile(t, "")) // a changed file starts a renewal
	put(t, s, "a", nil)
	<-hanging
	if put(t, s, "a", nil); gaveUp.Load() {
		t.Error("the requests waited for the renewal")
	}
}
