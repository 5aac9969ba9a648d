package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"golang.org/x/sync/singleflight"
)

const (
	// renewalPause is the least time between two attempts to renew credentials that are still valid.
	renewalPause = 10 * time.Second
	// expiryMargin is the time before their end from which requests wait for new credentials.
	expiryMargin = 30 * time.Second
)

// The services that hand out the credentials of a role.
const (
	webIdentity   = "the web identity"
	containerRole = "the container's role"
	instanceRole  = "the instance's role"
)

// roleSource returns the service that may be asked for credentials, or "". An instance's role is of
// no use at a store other than Amazon's.
func roleSource(getenv func(string) string, otherStore bool) string {
	switch {
	case getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		return webIdentity
	case getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") != "", getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") != "":
		return containerRole
	case otherStore, strings.EqualFold(getenv("AWS_EC2_METADATA_DISABLED"), "true"):
		return ""
	}
	return instanceRole
}

// accessKeys finds credentials as the AWS tools do. The client's own chain would go on without a
// signature if it finds none, and holds a lock that ignores contexts while it asks for a role.
type accessKeys struct {
	client       *http.Client
	role, region string
	profile      string      // Config.Profile
	failing      atomic.Bool // the last update has failed
	current      atomic.Pointer[accessKey]
	handed       atomic.Pointer[accessKey] // the client has this one

	flight singleflight.Group // runs one update at a time, and so guards files and renew
	files  string             // the versions of the profile files at the last update
	renew  time.Time          // zero if the credentials do not expire
}

type accessKey struct {
	credentials.Value
	source string
	// skipped is the problem of a default profile that was meant to give credentials, or "".
	skipped string
}

func newAccessKeys(network *http.Transport, role, region, profile string) *accessKeys {
	if role != webIdentity { // the other services are local, so a proxy cannot reach them
		network = network.Clone()
		network.Proxy = nil
	}
	return &accessKeys{client: &http.Client{Transport: network}, role: role, region: region, profile: profile}
}

// refresh makes sure that the client has current credentials. The goroutine of an update outlives a
// caller that gives up; its requests end after stallLimit.
func (k *accessKeys) refresh(ctx context.Context) error {
	updated := k.flight.DoChan("", func() (any, error) { return nil, k.update() })
	// The source may hang, so a valid key does not wait for it. A key without an end comes from a
	// file, whose change counts at once.
	if key := k.current.Load(); key != nil &&
		(time.Until(key.Expiration) > expiryMargin || key.Expiration.IsZero() && k.failing.Load()) {
		return nil
	}
	stall := time.NewTimer(stallLimit)
	defer stall.Stop()
	select {
	case result := <-updated:
		return result.Err
	case <-ctx.Done():
		return ctx.Err()
	case <-stall.C:
		return fmt.Errorf("got no credentials within %v: check their source", stallLimit)
	}
}

func (k *accessKeys) update() error {
	old, files, now := k.current.Load(), profileVersions(), time.Now()
	if old != nil && files == k.files && (k.renew.IsZero() || now.Before(k.renew)) {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), stallLimit/2)
	defer cancel()
	found, err := k.find(&credentials.CredContext{Client: k.client, Context: ctx})
	if k.failing.Store(err != nil); err != nil {
		if old == nil || !old.Expiration.IsZero() && now.After(old.Expiration) {
			return err
		}
		// The file may be half written, or the service away. The old credentials may still work.
		k.files, k.renew = files, time.Now().Add(renewalPause)
		return nil
	}
	k.files, k.renew = files, time.Time{}
	if !found.Expiration.IsZero() {
		k.renew = now.Add(found.Expiration.Sub(now) * 3 / 4)
	}
	k.current.Store(found)
	return nil
}

// profileVersions returns a text that changes when a profile file changes.
func profileVersions() string {
	var versions []byte
	for _, file := range profileFiles() {
		if info, err := os.Stat(file); err == nil {
			versions = fmt.Appendln(versions, file, info.Size(), info.ModTime().UnixNano())
		}
	}
	return string(versions)
}

// environmentKey returns the credentials of the environment, which may be empty.
func environmentKey() credentials.Value {
	value, _ := new(credentials.EnvAWS).RetrieveWithCredContext(nil)
	return value
}

func (k *accessKeys) find(c *credentials.CredContext) (*accessKey, error) {
	switch value := environmentKey(); {
	case k.profile != "":
	case value.AccessKeyID != "" && value.SecretAccessKey != "":
		return &accessKey{Value: value, source: "the environment"}, nil
	case value.AccessKeyID != "" || value.SecretAccessKey != "":
		return nil, fmt.Errorf("%w: only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set: set both", ErrSettings)
	}
	named := cmp.Or(k.profile, os.Getenv("AWS_PROFILE"))
	p := readProfile(cmp.Or(named, "default"))
	source := fmt.Sprintf("the profile %q", p.name)
	value, err := p.credentials(c)
	if err == nil && value.AccessKeyID != "" {
		return &accessKey{Value: value, source: source}, nil
	}
	tried := source + ": " + profileProblem(err)
	if k.role != "" && named == "" {
		role := &credentials.IAM{Region: k.region}
		if k.role == webIdentity {
			role.Endpoint = cmp.Or(os.Getenv("AWS_ENDPOINT_URL_STS"), os.Getenv("AWS_ENDPOINT_URL"),
				stsEndpoint(cmp.Or(os.Getenv("AWS_REGION"), k.region)))
		}
		if value, err = role.RetrieveWithCredContext(c); err == nil && value.AccessKeyID != "" {
			key := &accessKey{Value: value, source: k.role}
			if p.offersCredentials() {
				key.skipped = tried
			}
			return key, nil
		}
		err = cmp.Or(err, errors.New("the answer has no key"))
		if k.role != instanceRole || k.current.Load() != nil { // the service exists, and may come back
			return nil, fmt.Errorf("get credentials from %s: %w", k.role, err)
		}
		tried += "; " + k.role + ": " + err.Error()
	}
	return nil, fmt.Errorf("%w: found no credentials (%s): set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, "+
		"or name a file with AWS_SHARED_CREDENTIALS_FILE", ErrSettings, tried)
}

// profileProblem describes an error of a profile file. The parser quotes a bad line, which may have
// a secret, so its errors are replaced.
func profileProblem(err error) string {
	if err == nil {
		return "it has no aws_access_key_id"
	}
	for _, quoting := range []string{"key-value delimiter", "empty key name", "unclosed section", "missing closing"} {
		if strings.Contains(err.Error(), quoting) {
			return "a line of its file is neither [profile] nor name = value"
		}
	}
	return err.Error()
}

// describe names the access key and its source. The ID of a key is no secret, but people swap the
// ID and the secret, so only its end is shown.
func (k *accessKeys) describe() string {
	key := k.current.Load()
	return fmt.Sprintf("the access key …%s from %s", key.AccessKeyID[max(0, len(key.AccessKeyID)-4):], key.source)
}

// notice names a broken profile that has given way to a role, or returns "".
func (k *accessKeys) notice() string {
	key := k.current.Load()
	if key == nil || key.skipped == "" {
		return ""
	}
	return fmt.Sprintf("the archive uses %s, because a profile gives no credentials (%s): correct or remove it",
		key.source, key.skipped)
}

// Retrieve implements credentials.Provider. It needs a successful refresh before it.
func (k *accessKeys) Retrieve() (credentials.Value, error) {
	key := k.current.Load()
	k.handed.Store(key)
	return key.Value, nil
}

// RetrieveWithCredContext implements credentials.Provider.
func (k *accessKeys) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return k.Retrieve()
}

// IsExpired implements credentials.Provider.
func (k *accessKeys) IsExpired() bool { return k.current.Load() != k.handed.Load() }
