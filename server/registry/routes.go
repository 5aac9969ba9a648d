package registry

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/jsonform"
	"balsa/protocol/rules/registering"
	"balsa/server/registry/subjects"
)

// route is a call of the API.
type route struct {
	method string
	// path has S for a subject, and * for a version, an id or a GUID.
	path []string
	// needs is the right on the subject's topic. A path without a subject needs it on the cluster.
	needs  kmsg.ACLOperation
	answer func(*call, context.Context) (any, error)
}

func routes() []route {
	const (
		get, post, put, del = http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete

		anybody   = kmsg.ACLOperationUnknown // the answer has only subjects that the caller may describe
		describe  = kmsg.ACLOperationDescribe
		configure = kmsg.ACLOperationAlterConfigs
	)
	row := func(method, path string, needs kmsg.ACLOperation, answer func(*call, context.Context) (any, error)) route {
		return route{method, segments(path), needs, answer}
	}
	constant := func(value any) func(*call, context.Context) (any, error) {
		return func(*call, context.Context) (any, error) { return value, nil }
	}
	return []route{
		row(get, "/schemas/ids/*", anybody, (*call).schemaByID),
		row(get, "/schemas/ids/*/schema", anybody, textOf((*call).schemaByID)),
		row(get, "/schemas/ids/*/subjects", anybody, (*call).subjectsOfID),
		row(get, "/schemas/ids/*/versions", anybody, (*call).versionsOfID),
		row(get, "/schemas/guids/*", anybody, (*call).schemaByGUID),
		row(get, "/schemas/guids/*/ids", anybody, (*call).idsOfGUID),
		row(get, "/schemas", anybody, (*call).listSchemas),
		row(get, "/schemas/types", anybody, constant([]string{"AVRO", "JSON", "PROTOBUF"})),

		row(get, "/subjects", anybody, (*call).listSubjects),
		row(post, "/subjects/S", describe, (*call).lookUp),
		row(del, "/subjects/S", kmsg.ACLOperationDelete, (*call).deleteSubject),
		row(get, "/subjects/S/metadata", describe, (*call).versionByMetadata),
		row(get, "/subjects/S/versions", describe, (*call).listVersions),
		row(post, "/subjects/S/versions", describe, (*call).register), // a new version needs Write
		row(get, "/subjects/S/versions/*", describe, (*call).version),
		row(del, "/subjects/S/versions/*", kmsg.ACLOperationDelete, (*call).deleteVersion),
		row(get, "/subjects/S/versions/*/schema", describe, textOf((*call).version)),
		row(get, "/subjects/S/versions/*/referencedby", describe, (*call).referrers),
		row(post, "/compatibility/subjects/S/versions", describe, (*call).checkCompatibility),
		row(post, "/compatibility/subjects/S/versions/*", describe, (*call).checkCompatibility),

		row(get, "/config", anybody, (*call).getConfig),
		row(put, "/config", configure, (*call).setConfig),
		row(del, "/config", configure, (*call).deleteConfig),
		row(get, "/config/S", describe, (*call).getConfig),
		row(put, "/config/S", configure, (*call).setConfig),
		row(del, "/config/S", configure, (*call).deleteConfig),
		row(get, "/mode", anybody, (*call).getMode),
		row(put, "/mode", configure, (*call).setMode),
		row(del, "/mode", configure, (*call).deleteMode),
		row(get, "/mode/S", describe, (*call).getMode),
		row(put, "/mode/S", configure, (*call).setMode),
		row(del, "/mode/S", configure, (*call).deleteMode),

		row(post, registering.ImportPath, kmsg.ACLOperationAlter, (*call).importVersion),
		row(post, registering.ReservePath, kmsg.ACLOperationAlter, (*call).reserve),

		row(get, "/", anybody, constant(struct{}{})),
		row(get, "/contexts", anybody, constant([]string{"."})),
		row(get, "/v1/metadata/id", anybody, (*call).clusterID),
	}
}

// segments splits an escaped path. http.ServeMux would redirect the empty segments that some clients send.
func segments(path string) []string { return strings.Split(strings.Trim(path, "/"), "/") }

func (r *route) matches(path []string) bool {
	return slices.EqualFunc(r.path, path, func(want, got string) bool {
		return want == got || got != "" && (want == "S" || want == "*")
	})
}

// callTimeout bounds a call, with its wait for other calls of the user.
const callTimeout = 30 * time.Second

// answer runs a call.
func (r *Registry) answer(ctx context.Context, c *call, target *url.URL) (a registering.Answer) {
	defer func() { r.answers[a.Status/100].Add(1) }()
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	c.Registry, c.query, c.rights = r, target.Query(), r.config.Rights(c.caller)
	path := segments(target.EscapedPath())
	missing := subjects.NoPath
	for i := range r.routes {
		switch route := &r.routes[i]; {
		case !route.matches(path):
		case route.method == c.method:
			return encode(c.run(ctx, route, path))
		default:
			missing = subjects.NoMethod
		}
	}
	// Confluent's serializers ask for /associations first, and go on only after this very answer.
	return encode(nil, missing.With("HTTP %d %s", missing, http.StatusText(int(missing))))
}

// plainText is an answer that is not JSON.
type plainText string

// encode returns the response for the result of a call.
func encode(value any, err error) registering.Answer {
	status := http.StatusOK
	if err != nil {
		refusal, ok := errors.AsType[*subjects.Error](err)
		if !ok {
			refusal = &subjects.Error{Code: subjects.Unavailable, Message: "The call was cut off: " + err.Error()}
		}
		status, value = refusal.Code.Status(), refusal
	}
	if text, ok := value.(plainText); ok {
		return registering.Answer{Status: int32(status), Body: []byte(text)}
	}
	body, err := json.Marshal(value, answerForm)
	if err != nil {
		return encode(nil, err)
	}
	return registering.Answer{Status: int32(status), Body: body}
}

var answerForm = json.JoinOptions(jsonform.Stable, jsontext.EscapeForHTML(false), json.FormatNilSliceAsNull(false))
