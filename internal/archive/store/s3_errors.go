package store

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/minio/minio-go/v7"
)

// explain turns an error of the client into a cause and a remedy.
func (b *bucket) explain(err error) error {
	if body, ok := errors.AsType[bodyError](err); ok {
		return fmt.Errorf("read the body: %w", body.error)
	}
	if response, ok := errors.AsType[minio.ErrorResponse](err); ok {
		return b.explainResponse(response)
	}
	request, ok := errors.AsType[*url.Error](err)
	if !ok {
		return err
	}
	err = request.Err // the caller names the place
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return fmt.Errorf("%w: %w: check the endpoint's name, or set AWS_CA_BUNDLE to a file with the certificate "+
			"of its authority", ErrSettings, err)
	}
	if errors.Is(err, http.ErrSchemeMismatch) {
		return fmt.Errorf("%w: the store does not speak TLS: use the endpoint http://%s", ErrSettings, b.endpoint.Host)
	}
	if dns, ok := errors.AsType[*net.DNSError](err); ok && dns.IsNotFound && strings.HasPrefix(dns.Name, b.name+".") {
		return fmt.Errorf("%w: check the endpoint, or switch path style on", err)
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return fmt.Errorf("%w: check that the store runs, and that the endpoint is right", err)
	}
	return err
}

func (b *bucket) explainResponse(r minio.ErrorResponse) error {
	if r.Code == minio.NoSuchKey {
		return ErrNotFound
	}
	answer := fmt.Sprintf("status %d, %.60q: %.200q", r.StatusCode, r.Code, strings.TrimSpace(r.Message))
	if remedy := b.remedy(r); remedy != "" {
		return fmt.Errorf("%w: %s (%s)", ErrSettings, remedy, answer)
	}
	return fmt.Errorf("the store answered with %s", answer)
}

// remedy returns the cause and the remedy if wrong settings caused a response, else "".
func (b *bucket) remedy(r minio.ErrorResponse) string {
	key := b.keys.describe()
	switch r.Code {
	case "NoSuchBucket", "InvalidBucketName":
		return fmt.Sprintf("the bucket %s does not exist: create it, or correct its name", b.name)
	case "InvalidAccessKeyId", "XAdminUserNotFound": // the second is versitygw's
		return "the store does not know " + key + ": correct the key, or the endpoint"
	case "SignatureDoesNotMatch":
		return "the secret key does not belong to " + key + ": correct the secret key"
	case "ExpiredToken", "InvalidToken", "TokenRefreshRequired":
		return "the session token of " + key + " has expired or is wrong: renew it"
	case "RequestTimeTooSkewed":
		return "the clocks of this machine and of the store differ too much: set them with NTP"
	case "AuthorizationHeaderMalformed", "InvalidRegion", "PermanentRedirect", "IllegalLocationConstraintException":
		return b.regionRemedy(r)
	}
	switch {
	case r.StatusCode == http.StatusMovedPermanently && r.Region != "":
		return b.regionRemedy(r)
	case r.StatusCode == http.StatusForbidden, r.StatusCode == http.StatusUnauthorized:
		return "the store refuses " + key + ": allow it s3:ListBucket, s3:GetObject, s3:PutObject and s3:DeleteObject"
	case r.StatusCode == http.StatusBadRequest && strings.Contains(r.Message, "HTTPS"):
		return "the store wants TLS: use the endpoint https://" + b.endpoint.Host
	}
	return ""
}

func (b *bucket) regionRemedy(r minio.ErrorResponse) string {
	return fmt.Sprintf("the bucket is not in the region %q: set the region to %s", b.region, cmp.Or(r.Region, "the bucket's"))
}
