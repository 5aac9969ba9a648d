package store

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"
)

// explain turns an error of the client into a cause and a remedy.
func (b *bucket) explain(op string, err error) error {
	if body, ok := errors.AsType[bodyError](err); ok {
		return fmt.Errorf("read the body: %w", body.error)
	}
	if response, ok := errors.AsType[minio.ErrorResponse](err); ok {
		return b.explainResponse(op, response)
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
	if dns, ok := errors.AsType[*net.DNSError](err); ok && dns.IsNotFound {
		if b.endpoint.isAmazon() {
			return fmt.Errorf("%w: check the name of the region, and the DNS", err)
		}
		if strings.HasPrefix(dns.Name, b.name+".") {
			return fmt.Errorf("%w: check the endpoint, or switch path style on", err)
		}
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return fmt.Errorf("%w: check that the store runs, and that the endpoint is right", err)
	}
	return err
}

func (b *bucket) explainResponse(op string, r minio.ErrorResponse) error {
	if r.Code == minio.NoSuchKey {
		return ErrNotFound
	}
	answer := fmt.Sprintf("status %d, %.60q: %.200q", r.StatusCode, r.Code, strings.TrimSpace(r.Message))
	// Time mends these, so they are no ErrSettings.
	switch {
	case op == "delete" && isLocked(r):
		return fmt.Errorf("the bucket locks the object: it can be deleted when its retention ends (%s)", answer)
	case (op == "put" || op == "create") && isFull(r):
		return fmt.Errorf("%w (%s): %s", ErrFull, answer, fullRemedy)
	case mentions(r, "maxversions", "too many versions", "number of versions"):
		return fmt.Errorf("the bucket allows no further version of the object: delete its noncurrent versions, "+
			"and add a lifecycle rule that expires them (%s)", answer)
	case op == "put" && lacksChecksum(r):
		return fmt.Errorf("the bucket now wants checksums, as with Object Lock: the next upload has one (%s)", answer)
	}
	if remedy := b.remedy(r); remedy != "" {
		if op == "delete" && r.Code == minio.AccessDenied {
			remedy += "; a lock or a legal hold also forbids a deletion"
		}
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
	case "InvalidObjectState":
		return "the object is in a storage class that cannot be read at once, such as Glacier: bring it back with " +
			"`aws s3api restore-object`, copy it to a standard class, and remove the lifecycle rule that moved it"
	}
	refused := r.StatusCode == http.StatusForbidden || r.StatusCode == http.StatusUnauthorized
	switch {
	case isWrongRegion(r):
		return fmt.Sprintf("the bucket is not in the region %q: set the region to %s",
			b.client().region, cmp.Or(r.Region, "the bucket's"))
	case isLocked(r):
		return "a lock of the bucket forbids replacing the object: use a lock that keeps versions, as Object Lock does"
	case refused && mentions(r, "kms:", "kms key"),
		strings.HasPrefix(r.Code, "KMS.") && !mentions(r, "throttl", "internal"):
		return "the bucket encrypts with a KMS key: check that this is enabled, and allow " + key +
			" kms:GenerateDataKey and kms:Decrypt"
	case refused && mentions(r, "quota", "cap exceeded"):
		return "the bucket or the account has reached a limit: raise it"
	case refused:
		return "the store refuses " + key + ": allow it s3:ListBucket, s3:GetObject, s3:PutObject and " +
			"s3:DeleteObject. With SSE-KMS it also needs kms:GenerateDataKey and kms:Decrypt, and Ceph needs " +
			"s3:ListBucket without a condition on s3:prefix"
	case r.StatusCode == http.StatusBadRequest && strings.Contains(r.Message, "HTTPS"):
		return "the store wants TLS: use the endpoint https://" + b.endpoint.Host
	}
	return ""
}

// isFull reports whether a write has met the end of the store's disks, or a quota. Each store has
// its own code for that.
func isFull(r minio.ErrorResponse) bool {
	return r.StatusCode == http.StatusInsufficientStorage ||
		r.StatusCode != http.StatusTooManyRequests && mentions(r, "quota", "cap exceeded", "no space left")
}

func isWrongRegion(r minio.ErrorResponse) bool {
	switch r.Code {
	case "AuthorizationHeaderMalformed", "InvalidRegion", "PermanentRedirect", "IllegalLocationConstraintException":
		return true
	}
	return r.StatusCode == http.StatusMovedPermanently && r.Region != ""
}

// isLocked reports whether a retention period or a legal hold caused a refusal. Each store has its
// own code for that.
func isLocked(r minio.ErrorResponse) bool {
	return r.StatusCode < http.StatusInternalServerError && !lacksChecksum(r) &&
		mentions(r, "object lock", "objectlocked", "worm protected", "retention policy", "retentionpolicy", "legal hold")
}

// mentions reports whether the code or the message of a response has one of these lower-case words.
func mentions(r minio.ErrorResponse, words ...string) bool {
	text := strings.ToLower(r.Code + " " + r.Message)
	return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(text, word) })
}
