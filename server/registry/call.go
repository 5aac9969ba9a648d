package registry

import (
	"context"
	"encoding/json/v2"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/jsonform"
	"balsa/internal/textfile"
	"balsa/protocol/acl"
	"balsa/protocol/rules/registering"
	"balsa/protocol/rules/schemadef"
	"balsa/server/access"
	"balsa/server/registry/subjects"
)

// call is one request, from the registry's port or from a Kafka connection.
type call struct {
	*Registry

	caller access.Caller
	rights *access.Rights
	method string
	query  url.Values
	body   []byte
	modern bool // the client ignores unknown fields

	subject string // of the path; empty if it has none
	operand string // the version, id or GUID of the path
}

// maxBodyBytes leaves room for the escapes of the largest schema.
const maxBodyBytes = 3 << 20

var errLargeBody = subjects.TooLarge.With("The request is larger than %d MiB. A schema may have %d MiB.",
	maxBodyBytes>>20, schemadef.MaxSchemaBytes>>20)

// denial is a missing right.
type denial string

func (d denial) Error() string { return string(d) }

// run reads the path of a call, checks the route's right, and answers.
func (c *call) run(ctx context.Context, r *route, path []string) (_ any, err error) {
	for i, part := range r.path {
		text, _ := url.PathUnescape(path[i]) // package url has escaped it
		switch part {
		case "*":
			c.operand = text
		case "S":
			if c.subject, err = subjectName(text); err != nil {
				return nil, err
			}
		}
	}
	attempt := func() (any, error) {
		if err := c.need(r.needs, c.subject); err != nil {
			return nil, err
		}
		return r.answer(c, ctx)
	}
	value, err := attempt()
	if _, denied := errors.AsType[denial](err); denied && c.config.Confirm(ctx) == nil {
		c.rights = c.config.Rights(c.caller) // another node may have just granted the right
		value, err = attempt()
	}
	action := r.method + " /" + strings.Join(path, "/")
	if d, denied := errors.AsType[denial](err); denied {
		c.config.Audit.Refused(c.caller, action, string(d))
		return nil, subjects.Denied.With("%s needs the right %s. See `balsa acl add --help`.", c.caller.Principal, d)
	}
	if refers, ok := errors.AsType[*subjects.ReferenceError](err); ok {
		return nil, refers.Refusal(c.sees(refers.By.Subject))
	}
	if err == nil && (r.method == http.MethodPut || r.method == http.MethodDelete) {
		c.config.Logger.Info("changed the schema registry", "principal", c.caller.Principal.String(),
			"call", action, "permanent", c.flag("permanent"))
	}
	return value, err
}

// need returns a denial unless the caller has a right on a subject, or for no subject on the cluster.
func (c *call) need(op kmsg.ACLOperation, subject string) error {
	want := access.Refusal{Operation: op, Type: kmsg.ACLResourceTypeTopic, Name: registering.TopicOf(subject)}
	if subject == "" {
		want.Type, want.Name = kmsg.ACLResourceTypeCluster, acl.ClusterName
	}
	if op == kmsg.ACLOperationUnknown || c.rights.May(op, want.Type, want.Name) {
		return nil
	}
	return denial(want.String())
}

func (c *call) sees(subject string) bool { return c.need(kmsg.ACLOperationDescribe, subject) == nil }

// defaultContext may stand before a subject's name.
const defaultContext = ":.:"

func subjectName(text string) (string, error) {
	name := strings.TrimPrefix(text, defaultContext)
	switch {
	case name == "" || len(name) > subjects.MaxName:
		return "", subjects.InvalidSubject.With("The name of a subject needs 1 to %d bytes.", subjects.MaxName)
	case !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl):
		return "", subjects.InvalidSubject.With("The subject %q has a control character or invalid UTF-8.", name)
	case name == "." || name == "..":
		return "", subjects.InvalidSubject.With("A subject cannot be named %q, because clients drop that from a URL.",
			name)
	case strings.HasPrefix(name, ":."):
		return "", subjects.InvalidSubject.With("The subject %q names a context, but this registry has none.", name)
	}
	return name, nil
}

// flag reads a boolean of the query. Python writes True.
func (c *call) flag(name string) bool { return strings.EqualFold(c.query.Get(name), "true") }

func (c *call) selection() subjects.Selection {
	only := c.flag("deletedOnly")
	return subjects.Selection{Live: !only, Deleted: only || c.flag("deleted")}
}

// number reads the version of the path.
func (c *call) number() (int32, error) {
	if strings.EqualFold(c.operand, "latest") {
		return subjects.Latest, nil
	}
	n, err := strconv.ParseInt(c.operand, 10, 32)
	if err != nil || n < 1 && n != subjects.Latest {
		return 0, subjects.InvalidVersion.With("The version %.50q is invalid: want a positive number or latest.",
			c.operand)
	}
	return int32(n), nil
}

// page returns the part of a list that offset and limit select.
func page[T any](c *call, all []T) []T {
	if offset, err := strconv.Atoi(c.query.Get("offset")); err == nil && offset > 0 {
		all = all[min(offset, len(all)):]
	}
	if limit, err := strconv.Atoi(c.query.Get("limit")); err == nil && limit > 0 {
		all = all[:min(limit, len(all))]
	}
	return all
}

// decode reads the body. It ignores unknown fields, because clients add new ones.
func (c *call) decode(into any) error {
	body := textfile.Decode(c.body)
	if !utf8.Valid(body) {
		return subjects.BadRequest.With("The body is not UTF-8.")
	}
	err := json.Unmarshal(body, into, jsonform.Lenient)
	wrong, ok := errors.AsType[*json.SemanticError](err)
	if ok && strings.EqualFold(string(wrong.JSONPointer), "/schema") {
		return subjects.BadRequest.With(`The field "schema" must be a string that contains the schema.`)
	}
	if err != nil {
		return subjects.BadRequest.With("The body is not the JSON object of this call: %v.", schemadef.Brief(err))
	}
	return nil
}
