package store_test

import (
	"os"
	"strings"
	"testing"

	"balsa/server/platform/store"
)

func TestCheckLocation(t *testing.T) {
	for location, want := range map[string]string{
		"":                        "empty",
		"s3://":                   "no bucket",
		"s3:///prefix":            "no bucket",
		"s3:/bucket":              "want s3://bucket/prefix",
		"s3://host:9000/bucket":   "endpoint",
		"s3://b":                  "not the name of a bucket",
		"s3://bucket/a/../b":      "without . or ..",
		"s3://bucket?secret=hush": "settings of their own",
		"s3://key:hush/x@bucket":  "AWS_SECRET_ACCESS_KEY",
		"gs://bucket":             "storage.googleapis.com",
		"https://host/bucket":     "endpoint",
		"file://mnt/archive":      "three slashes",
		"nas:/export":             "mount",
		"~/archive":               "whole path",
		"/mnt/archive\r":          "control characters",
	} {
		err := store.CheckLocation(location)
		if wantError(t, err, nil, want); strings.Contains(err.Error(), "hush") {
			t.Errorf("%q has the secret", err)
		}
	}
}

// Open makes no request, so the hosts are only names.
func TestLocationIsNormalised(t *testing.T) {
	isolate(t)
	for want, configs := range map[string][]store.Config{
		"/mnt/a b":                 {{Location: "/mnt//x/../a b/"}, {Location: "file:///mnt/a%20b"}},
		must(os.Getwd()) + "/data": {{Location: "data"}, {Location: "./data/"}},
		"s3://bucket/a/b at 127.0.0.1": {
			{Location: "S3://bucket//a/b/", Endpoint: "127.0.0.1"},
			{Location: "s3://bucket/a/b", Endpoint: "HTTPS://127.0.0.1:443/", PathStyle: true},
		},
	} {
		for _, c := range configs {
			if got := must(store.Open(c)).Location; got != want {
				t.Errorf("%+v: got %q, want %q", c, got, want)
			}
		}
	}
	for endpoint, want := range map[string]string{"ftp://127.0.0.1": "want a URL", "127.0.0.1/bucket": "has a path", "a:b@127.0.0.1": "password"} {
		wantError(t, second(store.Open(store.Config{Location: "s3://bucket", Endpoint: endpoint})), store.ErrSettings, want)
	}
}

func FuzzCheckLocation(f *testing.F) {
	f.Add("s3://bucket/prefix")
	f.Add("file:///mnt/archive")
	f.Fuzz(func(_ *testing.T, location string) { _ = store.CheckLocation(location) })
}
