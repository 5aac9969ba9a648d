package sigv4

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const (
	exampleID     = "AKIDEXAMPLE"
	exampleSecret = "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY"
)

func secrets(id string) (string, bool) { return exampleSecret, id == exampleID }

// signedAt is when the recorded clients signed, to the minute.
var signedAt = time.Date(2026, 12, 22, 8, 43, 0, 0, time.UTC)

// parseRequest reads a request as a server does.
func parseRequest(text []byte) (*http.Request, []byte, error) {
	r, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(text)))
	if err != nil {
		return nil, nil, err
	}
	body, err := io.ReadAll(r.Body)
	return r, body, err
}

// recorded returns requests that clients sent: SDKs for Python, new and old, and for JavaScript,
// curl, and URLs that an SDK signed.
func recorded(t testing.TB) map[string][]byte {
	t.Helper()
	names, err := filepath.Glob("testdata/*.http")
	if err != nil || len(names) < 7 {
		t.Fatal(names, err)
	}
	requests := map[string][]byte{}
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		requests[strings.TrimSuffix(filepath.Base(name), ".http")] = text
	}
	return requests
}

func verify(t *testing.T, request []byte, now time.Time) (string, error) {
	t.Helper()
	r, body, err := parseRequest(request)
	if err != nil {
		t.Fatal(err)
	}
	return Verify(r, body, secrets, now)
}

func TestVerifyRequestsOfClients(t *testing.T) {
	for client, request := range recorded(t) {
		if id, err := verify(t, request, signedAt); id != exampleID || err != nil {
			t.Errorf("%s: %q, %v", client, id, err)
		}
	}
}

func TestVerifyRefuses(t *testing.T) {
	requests := recorded(t)
	for _, test := range []struct {
		name, client, old, new, code string
	}{
		{"another body", "boto3", `"DelaySeconds": 5`, `"DelaySeconds": 6`, "SignatureDoesNotMatch"},
		{"another action", "boto3", "AmazonSQS.SendMessage", "AmazonSQS.PurgeQueue_", "SignatureDoesNotMatch"},
		{"another host", "boto3", "Host: 127.0.0.1", "Host: 127.0.0.2", "SignatureDoesNotMatch"},
		{"another path", "curl-form", "/orders?", "/others?", "SignatureDoesNotMatch"},
		{"another method", "curl", "GET", "PUT", "SignatureDoesNotMatch"},
		{"another parameter", "presigned", "MessageBody=a", "MessageBody=b", "SignatureDoesNotMatch"},
		{"a longer validity", "presigned", "Expires=3600", "Expires=3601", "SignatureDoesNotMatch"},
		{"another region", "boto3", "us-east-1", "us-east-2", "SignatureDoesNotMatch"},
		{"another time", "boto3", "X-Amz-Date: 20261222T0840", "X-Amz-Date: 20261222T0841", "SignatureDoesNotMatch"},
		{"another day", "boto3", "AKIDEXAMPLE/20261222", "AKIDEXAMPLE/20261221", "SignatureDoesNotMatch"},
		{"a long day", "boto3", "AKIDEXAMPLE/20261222", "AKIDEXAMPLE/20261222T08400000000", "SignatureDoesNotMatch"},
		{"the host is not signed", "boto3", ";host", "", "SignatureDoesNotMatch"},
		{"the action is not signed", "boto3", ";x-amz-target", "", "SignatureDoesNotMatch"},
		{"an unknown key", "boto3", exampleID, "AKIDOTHER", "InvalidClientTokenId"},
		{"no signature", "boto3", "Authorization", "X-Other", "MissingAuthenticationToken"},
		{"another scheme", "boto3", "AWS4-HMAC-SHA256", "Bearer", "IncompleteSignature"},
		{"no credential", "boto3", "Credential=", "Other=", "IncompleteSignature"},
		{"no scope", "boto3", "/aws4_request", "", "IncompleteSignature"},
		{"no date", "boto3", "X-Amz-Date", "X-Other", "IncompleteSignature"},
		{"too long a validity", "presigned", "Expires=3600", "Expires=604801", "IncompleteSignature"},
	} {
		request := requests[test.client]
		if !bytes.Contains(request, []byte(test.old)) {
			t.Errorf("%s: the request of %s has no %q", test.name, test.client, test.old)
		}
		_, err := verify(t, bytes.Replace(request, []byte(test.old), []byte(test.new), 1), signedAt)
		checkCode(t, test.name, err, test.code)
	}
}

func checkCode(t *testing.T, name string, err error, want string) {
	t.Helper()
	refused, ok := errors.AsType[*Error](err)
	switch {
	case want == "" && err == nil:
	case !ok || refused.Code != want:
		t.Errorf("%s: got %v, want %q", name, err, want)
	}
}

func TestVerifyChecksTheClock(t *testing.T) {
	requests := recorded(t)
	sent := func(client, date string) time.Time {
		at, err := time.Parse(timeFormat, date)
		if err != nil || !bytes.Contains(requests[client], []byte(date)) {
			t.Fatalf("%s was not sent at %s", client, date)
		}
		return at
	}
	header, url := sent("curl", "20261222T084626Z"), sent("presigned", "20261222T084626Z")
	for _, test := range []struct {
		client string
		now    time.Time
		code   string
	}{
		{"curl", header.Add(maxSkew), ""},
		{"curl", header.Add(maxSkew + time.Second), "RequestExpired"},
		{"curl", header.Add(-maxSkew), ""},
		{"curl", header.Add(-maxSkew - time.Second), "RequestExpired"},
		{"presigned", url.Add(time.Hour), ""},
		{"presigned", url.Add(time.Hour + time.Second), "RequestExpired"},
		{"presigned", url.Add(-maxSkew - time.Second), "RequestExpired"},
	} {
		_, err := verify(t, requests[test.client], test.now)
		checkCode(t, test.client+" at "+test.now.String(), err, test.code)
	}
}

func TestCanonicalPath(t *testing.T) {
	for escaped, want := range map[string]string{
		"":                   "/",
		"/":                  "/",
		"//":                 "/",
		"/0/orders":          "/0/orders",
		"/0//orders/":        "/0/orders/",
		"/a/./b/../../../c~": "/c~",
		"/a%20b":             "/a%2520b",
	} {
		if got := canonicalPath(escaped); got != want {
			t.Errorf("canonicalPath(%q) = %q, want %q", escaped, got, want)
		}
	}
}

// FuzzVerify looks for requests that end the process or are taken without the secret.
func FuzzVerify(f *testing.F) {
	for _, request := range recorded(f) {
		f.Add(request)
	}
	f.Fuzz(func(t *testing.T, request []byte) {
		r, body, err := parseRequest(request)
		if err != nil {
			return
		}
		id, err := Verify(r, body, func(string) (string, bool) { return "another secret", true }, signedAt)
		if refused, ok := errors.AsType[*Error](err); id != "" || !ok || refused.Code == "" || refused.Message == "" {
			t.Errorf("Verify = %q, %v", id, err)
		}
	})
}
