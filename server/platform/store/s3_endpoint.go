package store

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// endpoint has only a scheme and a host, in lower case and without a default port.
type endpoint struct{ url.URL }

func parseEndpoint(text string) (endpoint, error) {
	if strings.ContainsAny(text, "@?") {
		// The text may have a secret, so the error does not repeat it.
		return endpoint{}, errors.New("the endpoint has a user, a password or a query: " +
			"remove them, and set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	full := strings.ToLower(text)
	if !strings.Contains(full, "://") {
		full = "https://" + full
	}
	u, err := url.Parse(full)
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" {
		return endpoint{}, fmt.Errorf("endpoint %q: want a URL such as https://s3.example.com or http://10.0.0.5:9000", text)
	}
	if strings.Trim(u.Path, "/") != "" {
		return endpoint{}, fmt.Errorf("endpoint %q has a path: the bucket and the prefix belong in s3://bucket/prefix", text)
	}
	defaultPort := ":443"
	if u.Scheme == "http" {
		defaultPort = ":80"
	}
	return endpoint{url.URL{Scheme: u.Scheme, Host: strings.TrimSuffix(u.Host, defaultPort)}}, nil
}

// lookup decides whether the bucket is a part of the host or of the path.
func (e endpoint) lookup(bucket string, pathStyle bool) minio.BucketLookupType {
	host := e.Hostname()
	// An IP address has no subdomains. Nor has localhost, or the name of a container.
	noSubdomains := net.ParseIP(host) != nil || !strings.Contains(host, ".")
	// A wildcard certificate covers one label, and a host has neither capitals nor underscores.
	noLabel := strings.Contains(bucket, ".") || s3utils.CheckValidBucketNameStrict(bucket) != nil
	if pathStyle || noSubdomains || noLabel {
		return minio.BucketLookupPath
	}
	return minio.BucketLookupDNS
}
