package schemas

import (
	"bytes"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"balsa/internal/jsonform"
	"balsa/internal/timers"
	"balsa/protocol/rules/registering"
	"balsa/protocol/rules/schemadef"
)

// API makes the calls of a registry that manage its subjects. It has no cache. Package sr would drop the
// GUIDs and the unknown parts of rules, which a copy must keep.
type API struct {
	// Timeout bounds each call, with its repetitions while the registry is unavailable.
	Timeout time.Duration

	registry *Registry
}

// API returns the calls that manage the registry's subjects.
func (r *Registry) API(timeout time.Duration) *API { return &API{Timeout: timeout, registry: r} }

// Refusal is the error object of a registry.
type Refusal struct {
	Code    int    `json:"error_code"`
	Message string `json:"message"`
	Status  int    `json:"-"` // of HTTP
}

func (r *Refusal) Error() string { return r.Message }

// IsRefusal says whether a registry has refused a call with one of these HTTP statuses or error codes.
func IsRefusal(err error, codes ...int) bool {
	refusal, ok := errors.AsType[*Refusal](err)
	return ok && (slices.Contains(codes, refusal.Status) || slices.Contains(codes, refusal.Code))
}

const (
	// maxListBytes bounds an answer of API, which may have the names of all subjects.
	maxListBytes = 256 << 20
	firstPause   = 100 * time.Millisecond
	// concurrentCalls are made for a list of subjects.
	concurrentCalls = 8
)

// call sends a request, and decodes the answer into out unless that is nil. It repeats all but deletions,
// whose second attempt would be refused if the first has worked.
func (a *API) call(ctx context.Context, method, target string, in, out any) error {
	limited, cancel := context.WithTimeout(ctx, a.Timeout)
	defer cancel()
	for pause := firstPause; ; pause *= 2 {
		err := a.attempt(limited, method, target, in, out)
		busy := IsRefusal(err, http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable,
			http.StatusGatewayTimeout)
		if !busy || method == http.MethodDelete || !timers.Sleep(limited, pause) {
			if ctx.Err() == nil && errors.Is(err, context.DeadlineExceeded) {
				return fmt.Errorf("%w: no answer within %s", ErrUnavailable, a.Timeout)
			}
			return err
		}
	}
}

func (a *API) attempt(ctx context.Context, method, target string, in, out any) error {
	var body bytes.Buffer
	if in != nil {
		if err := json.MarshalWrite(&body, in, jsonform.Lenient, jsontext.EscapeForHTML(false)); err != nil {
			return err
		}
	}
	c := &a.registry.config
	req, err := http.NewRequestWithContext(ctx, method, c.URL+target, &body)
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	req.Header.Set(registering.AcceptsUnknown, "true")
	if c.User != "" {
		req.SetBasicAuth(c.User, c.Password)
	}
	resp, err := c.Transport.RoundTrip(req) // it follows no redirect, which could lead the password elsewhere
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	defer func() { _ = resp.Body.Close() }()
	raw, err := io.ReadAll(http.MaxBytesReader(nil, resp.Body, maxListBytes))
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	if resp.StatusCode/100 != 2 {
		refusal := &Refusal{Status: resp.StatusCode}
		// A proxy's page may repeat the credentials.
		if json.Unmarshal(raw, refusal, jsonform.Lenient) != nil || refusal.Code == 0 ||
			resp.StatusCode == http.StatusUnauthorized {
			refusal.Message = fmt.Sprint("the schema registry answers ", resp.StatusCode, " ",
				http.StatusText(resp.StatusCode))
		}
		return refusal
	}
	if out != nil {
		if err := json.Unmarshal(raw, out, jsonform.Lenient); err != nil {
			return fmt.Errorf("the answer to %s is not that of a schema registry: %w", target, schemadef.Brief(err))
		}
	}
	return nil
}

func subjectPath(subject string) string { return "/subjects/" + url.PathEscape(subject) }

// versionPath has latest for the version 0.
func versionPath(subject string, version int32) string {
	if version == 0 {
		return subjectPath(subject) + "/versions/latest"
	}
	return subjectPath(subject) + "/versions/" + strconv.Itoa(int(version))
}

func withFlag(path, name string, set bool) string {
	if !set {
		return path
	}
	return path + "?" + name + "=true"
}

// listPage is below the number at which hosted registries cut a list.
const listPage = 1000

// listAll reads a list in pages, and sorts it. Some registries answer each page with the whole list.
func listAll[T string | int32](ctx context.Context, a *API, path string, deleted bool) (all []T, err error) {
	limit := listPage
	if a.registry.builtin {
		limit = 0
	}
	for seen := map[T]bool{}; ; {
		var page []T
		target := fmt.Sprintf("%s?deleted=%t", path, deleted)
		if limit > 0 {
			target += fmt.Sprintf("&offset=%d&limit=%d", len(all), limit)
		}
		if err := a.call(ctx, http.MethodGet, target, nil, &page); err != nil {
			return nil, err
		}
		before := len(all)
		for _, one := range page {
			if !seen[one] {
				seen[one], all = true, append(all, one)
			}
		}
		if len(page) != limit || len(all) == before {
			slices.Sort(all)
			return all, nil
		}
	}
}

// Subjects returns the names of the subjects. With deleted, it includes the softly deleted ones.
func (a *API) Subjects(ctx context.Context, deleted bool) ([]string, error) {
	return listAll[string](ctx, a, "/subjects", deleted)
}

// Versions returns the numbers of a subject's versions.
func (a *API) Versions(ctx context.Context, subject string, deleted bool) ([]int32, error) {
	return listAll[int32](ctx, a, subjectPath(subject)+"/versions", deleted)
}

// Version returns a version of a subject; 0 is the latest.
func (a *API) Version(
	ctx context.Context, subject string, version int32, deleted bool,
) (s registering.Schema, err error) {
	err = a.call(ctx, http.MethodGet, withFlag(versionPath(subject, version), "deleted", deleted), nil, &s)
	return withType(s), err
}

func withType(s registering.Schema) registering.Schema {
	if s.Type == "" {
		s.Type = string(schemadef.Avro)
	}
	return s
}

// Latest returns the latest version of each subject, without its text. It leaves out missing subjects.
func (a *API) Latest(ctx context.Context, subjects []string, deleted bool) ([]registering.Schema, error) {
	all := make([]registering.Schema, len(subjects))
	calls, ctx := errgroup.WithContext(ctx)
	calls.SetLimit(concurrentCalls)
	for i, subject := range subjects {
		calls.Go(func() error {
			s, err := a.Version(ctx, subject, 0, deleted)
			if s.Schema = ""; err == nil {
				all[i] = s
			} else if !IsRefusal(err, http.StatusNotFound) {
				return err
			}
			return nil
		})
	}
	err := calls.Wait()
	return slices.DeleteFunc(all, func(s registering.Schema) bool { return s.Version == 0 }), err
}

// ByID returns a schema, without a subject.
func (a *API) ByID(ctx context.Context, id int32) (s registering.Schema, err error) {
	err = a.call(ctx, http.MethodGet, "/schemas/ids/"+strconv.Itoa(int(id)), nil, &s)
	s.ID = id
	return withType(s), err
}

// LookUp returns the version of a subject that has a schema.
func (a *API) LookUp(ctx context.Context, subject string, schema registering.Schema) (s registering.Schema, err error) {
	err = a.call(ctx, http.MethodPost, subjectPath(subject), schema, &s)
	return withType(s), err
}

// Register adds a version, unless the subject has the schema.
func (a *API) Register(ctx context.Context, subject string, schema registering.Schema) error {
	return a.call(ctx, http.MethodPost, subjectPath(subject)+"/versions", schema, nil)
}

// Store gives an id its schema in balsa's registry, as a further version that is deleted softly. So it decodes
// records, but does not become the latest.
func (a *API) Store(ctx context.Context, subject string, id int32, schema registering.Schema) error {
	schema.Subject, schema.ID, schema.Deleted = subject, id, true
	return a.call(ctx, http.MethodPost, registering.ImportPath, schema, nil)
}

// Verdict is the result of Check.
type Verdict struct {
	Compatible bool     `json:"is_compatible"`
	Messages   []string `json:"messages"`
}

// Check compares a schema with the versions with which Register would compare it.
func (a *API) Check(ctx context.Context, subject string, schema registering.Schema) (v Verdict, err error) {
	err = a.call(ctx, http.MethodPost, "/compatibility"+subjectPath(subject)+"/versions?verbose=true", schema, &v)
	return v, err
}

// Delete deletes one version, or for 0 the whole subject.
func (a *API) Delete(ctx context.Context, subject string, version int32, permanent bool) error {
	path := subjectPath(subject)
	if version != 0 {
		path = versionPath(subject, version)
	}
	return a.call(ctx, http.MethodDelete, withFlag(path, "permanent", permanent), nil, nil)
}

// configPath has the global config for an empty subject.
func configPath(subject string) string {
	if subject == "" {
		return "/config"
	}
	return "/config/" + url.PathEscape(subject)
}

// Level returns the level of compatibility that holds for a subject, or for "" the global one.
func (a *API) Level(ctx context.Context, subject string) (string, error) {
	var config struct {
		Level string `json:"compatibilityLevel"`
	}
	err := a.call(ctx, http.MethodGet, configPath(subject)+"?defaultToGlobal=true", nil, &config)
	return config.Level, err
}

// SetLevel sets the level of compatibility of a subject, or for "" the global one.
func (a *API) SetLevel(ctx context.Context, subject, level string) error {
	return a.call(ctx, http.MethodPut, configPath(subject), map[string]string{"compatibility": level}, nil)
}

// Reserve makes all later new ids of balsa's registry greater than id.
func (a *API) Reserve(ctx context.Context, id int32) error {
	return a.call(ctx, http.MethodPost, registering.ReservePath, registering.Schema{ID: id}, nil)
}

// Indented returns the text of a schema for people. The registry keeps JSON in one line.
func Indented(s *registering.Schema) string {
	text := jsontext.Value(s.Schema)
	// Deep nesting would make the indentation much larger than the text.
	if _, err := schemadef.CompactJSON(text); err != nil || text.Indent(jsontext.WithIndent("  ")) != nil {
		return s.Schema
	}
	return string(text)
}
