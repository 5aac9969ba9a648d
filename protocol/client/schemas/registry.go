// Package schemas converts keys and values between JSON and the wire format of Confluent's
// serializers, for Avro, Protobuf and JSON Schema. It reads schemas from a registry with
// Confluent's API: the cluster's own, or another. Only API changes a registry.
//
// Schemas and records come from strangers: package schemadef bounds their size, their depth and the
// work that they cause. Plain records cause no request.
package schemas

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"balsa/internal/human"
	"balsa/protocol/rules/schemadef"
)

// PasswordVariable is the environment variable with the password of the registry's user.
const PasswordVariable = "BALSA_SCHEMA_REGISTRY_PASSWORD"

// Config says how to reach a registry.
type Config struct {
	URL            string
	User, Password string // for HTTP basic authentication
	CA             string // certificates in PEM format; empty: those of the system

	Transport http.RoundTripper // for tests; nil: the network
}

// Registry is the client of a schema registry, with a cache. Safe for concurrent use.
type Registry struct {
	config  Config // with its Transport
	builtin bool   // it is the cluster's own
	client  *sr.Client
	cache   *cache
}

// ErrUnavailable means that the registry could not be asked.
var ErrUnavailable = errors.New("the schema registry is unavailable")

var (
	errNotFound       = errors.New("not in the schema registry")
	errSchemaTooLarge = fmt.Errorf("%w: larger than %d MiB with its references",
		schemadef.ErrUnusable, schemadef.MaxSchemaBytes>>20)
)

const (
	maxResponseBytes = 4 << 20
	deniedCode       = 40301 // the user lacks a right
)

// New returns a Registry. It sends no request.
func New(c Config) (*Registry, error) {
	// The errors leave the URL out, because it may contain a password.
	if strings.ContainsAny(c.URL, "@?#") {
		return nil, errors.New("the URL must have no user, password or query")
	}
	if u, err := url.Parse(c.URL); err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return nil, errors.New("want a URL such as http://localhost:8081")
	}
	secure := &tls.Config{MinVersion: tls.VersionTLS12}
	if c.CA != "" {
		if secure.RootCAs = x509.NewCertPool(); !secure.RootCAs.AppendCertsFromPEM([]byte(c.CA)) {
			return nil, errors.New("the CA file has no certificate in PEM format")
		}
	}
	if c.Transport == nil {
		c.Transport = &http.Transport{
			Proxy: http.ProxyFromEnvironment, TLSClientConfig: secure,
			TLSHandshakeTimeout: loadTimeout, IdleConnTimeout: time.Minute,
		}
	}
	options := []sr.ClientOpt{sr.URLs(c.URL), sr.UserAgent("balsa"), sr.HTTPClient(&http.Client{
		Transport:     limitedBodies{c.Transport},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	})}
	if c.User != "" {
		options = append(options, sr.BasicAuth(c.User, c.Password))
	}
	client, err := sr.NewClient(options...)
	if err != nil {
		return nil, fmt.Errorf("create the client: %w", err)
	}
	c.URL = strings.TrimRight(c.URL, "/")
	return &Registry{config: c, client: client, cache: newCache()}, nil
}

// limitedBodies limits the size of responses, which package sr reads whole.
type limitedBodies struct{ http.RoundTripper }

func (t limitedBodies) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := t.RoundTripper.RoundTrip(req)
	if err == nil {
		resp.Body = http.MaxBytesReader(nil, resp.Body, maxResponseBytes)
	}
	return resp, err
}

// Check sends the registry one request, to try its address and the credentials.
func (r *Registry) Check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, loadTimeout)
	defer cancel()
	_, err := r.client.SupportedTypes(ctx)
	return explain(err)
}

// explain classifies the error of a request. It leaves out the body of a response, in which a
// proxy may repeat the credentials.
func explain(err error) error {
	if err == nil {
		return nil
	}
	if resp, ok := errors.AsType[*sr.ResponseError](err); ok {
		return explainResponse(resp)
	}
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return errSchemaTooLarge
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%w: no answer within %s", ErrUnavailable, human.Words(loadTimeout))
	}
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return fmt.Errorf("%w: %w", ErrUnavailable, failed.Err)
	}
	return fmt.Errorf("ask the schema registry: %w", schemadef.Brief(err))
}

func explainResponse(resp *sr.ResponseError) error {
	switch resp.ErrorCode {
	case sr.ErrSubjectNotFound.Code, sr.ErrVersionNotFound.Code, sr.ErrSchemaNotFound.Code:
		return errNotFound
	}
	if resp.ErrorCode == deniedCode {
		return fmt.Errorf("the schema registry refuses it: %w", schemadef.Brief(errors.New(resp.Message)))
	}
	status := fmt.Sprint(resp.StatusCode, " ", http.StatusText(resp.StatusCode))
	switch resp.StatusCode {
	case http.StatusUnauthorized:
		return fmt.Errorf("%w: it answers %s; check the user and the password", ErrUnavailable, status)
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return fmt.Errorf("%w: it answers %s", ErrUnavailable, status)
	case http.StatusNotFound: // without one of the codes above, this does not prove that a subject is missing
		return fmt.Errorf("the schema registry answers %s; check the path of its URL", status)
	}
	return fmt.Errorf("the schema registry answers %s", status)
}

// load asks the registry for one entry of the cache.
func (r *Registry) load(ctx context.Context, q query) (a answer) {
	var found sr.SubjectSchema
	var err error
	switch {
	case q.usage:
		return r.loadUsage(ctx, q)
	case q.list:
		return r.loadRecordSubjects(ctx, q.subject)
	case q.subject != "":
		found, err = r.client.SchemaByVersion(ctx, q.subject, -1)
	case q.guid != "":
		found, err = r.client.SchemaByGUID(ctx, q.guid)
	default:
		found.Schema, err = r.client.SchemaByID(ctx, q.id)
	}
	if err != nil {
		return answer{err: explain(err)}
	}
	files := sources{client: r.client, seen: map[sr.SchemaReference]bool{}}
	if err := files.add(ctx, "", found.Schema); err != nil {
		return answer{err: err}
	}
	a = answer{id: found.ID, format: found.Type.String(), size: files.size}
	if a.codec, err = compile(ctx, found.Type, files.list); err != nil {
		return answer{err: fmt.Errorf("%w: %w", schemadef.ErrUnusable, schemadef.Brief(err))}
	}
	return a
}

// loadUsage asks for the subjects that have a schema.
func (r *Registry) loadUsage(ctx context.Context, q query) (a answer) {
	if q.guid != "" {
		ids, err := r.client.SchemaIDsByGUID(ctx, q.guid)
		if err != nil {
			return answer{err: explain(err)}
		}
		if len(ids) == 0 {
			return answer{err: errNotFound}
		}
		ctx, q.id = sr.InContext(ctx, ids[0].Context), ids[0].ID
	}
	versions, err := r.client.SchemaVersionsByID(sr.WithParams(ctx, sr.ShowDeleted), q.id)
	if a.err = explain(err); err == nil && len(versions) == 0 {
		a.err = errNotFound
	}
	for _, v := range versions {
		a.subjects, a.size = append(a.subjects, v.Subject), a.size+len(v.Subject)+1
	}
	return a
}

// sources collects a schema and its references. A schema comes after the schemas that it uses.
type sources struct {
	client *sr.Client
	seen   map[sr.SchemaReference]bool
	list   []schemadef.Source
	size   int
}

func (s *sources) add(ctx context.Context, name string, schema sr.Schema) error {
	if s.size += len(name) + len(schema.Schema); s.size > schemadef.MaxSchemaBytes {
		return errSchemaTooLarge
	}
	for _, ref := range schema.References {
		if s.seen[ref] {
			continue
		}
		if s.seen[ref] = true; len(s.seen) > schemadef.MaxReferences {
			return fmt.Errorf("%w: more than %d references", schemadef.ErrUnusable, schemadef.MaxReferences)
		}
		// Old records outlive the soft deletion of their schemas.
		found, err := s.client.SchemaByVersion(sr.WithParams(ctx, sr.ShowDeleted), ref.Subject, ref.Version)
		if err = explain(err); errors.Is(err, errNotFound) { // a writer must not take this for a missing subject
			return fmt.Errorf("its reference %.200q, version %d, is not in the registry", ref.Subject, ref.Version)
		}
		if err == nil {
			err = s.add(ctx, ref.Name, found.Schema)
		}
		if err != nil {
			return err
		}
	}
	s.list = append(s.list, schemadef.Source{Name: name, Text: schema.Schema})
	return nil
}

// codec converts the payloads of one schema. Only Protobuf uses message. Safe for concurrent use.
type codec interface {
	decode(payload []byte, message string) ([]byte, error)
	encode(text []byte, message string) ([]byte, error)
}

// compile returns the codec of the last of the files.
func compile(ctx context.Context, format sr.SchemaType, files []schemadef.Source) (c codec, err error) {
	defer schemadef.Contain(&err)
	switch format {
	case sr.TypeProtobuf:
		return compileProtobuf(ctx, files)
	case sr.TypeJSON:
		return jsonCodec{schemadef.NewValidator(files)}, nil
	}
	return compileAvro(files)
}
