package trace

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	common "go.opentelemetry.io/proto/otlp/common/v1"
	resource "go.opentelemetry.io/proto/otlp/resource/v1"

	"balsa/server/auth/tlsfiles"
	"balsa/server/config"
)

// newExporter reads the variables that OpenTelemetry's SDKs read as well. A mistake in those for
// traces only, or for a client certificate, does not stop the node: they may be meant for another
// program. The exporter then ignores all of them.
func newExporter(c Config) (*exporter, error) {
	e, mistake := readExporter(c)
	if mistake == nil {
		return e, nil
	}
	all := c.Getenv
	c.Getenv = func(name string) string {
		if strings.HasPrefix(name, forTraces) || strings.HasPrefix(name, forClient) {
			return ""
		}
		return all(name)
	}
	e, err := readExporter(c)
	if err == nil {
		c.Logger.Warn("the variables "+forTraces+"* and "+forClient+"* are ignored, because one is wrong", "err", mistake)
	}
	return e, err
}

// readExporter returns the exporter that the variables describe.
func readExporter(c Config) (*exporter, error) {
	target, err := endpoint(c)
	if err != nil {
		return nil, err
	}
	headers := http.Header{}
	if err := eachPair(c.Getenv, variable(c, "HEADERS"), headers.Set); err != nil {
		return nil, err
	}
	attributes := map[string]string{}
	set := func(key, value string) { attributes[key] = value }
	if err := eachPair(c.Getenv, "OTEL_RESOURCE_ATTRIBUTES", set); err != nil {
		return nil, err
	}
	transport, err := newTransport(c)
	if err != nil {
		return nil, err
	}
	attributes["service.name"] = cmp.Or(c.Getenv("OTEL_SERVICE_NAME"), attributes["service.name"], "balsa")
	attributes["service.instance.id"] = cmp.Or(attributes["service.instance.id"], strconv.Itoa(int(c.Node)))
	source := &resource.Resource{}
	for _, key := range slices.Sorted(maps.Keys(attributes)) {
		source.Attributes = append(source.Attributes, text(key, attributes[key]))
	}
	return &exporter{
		url: target, headers: headers, resource: source, client: &http.Client{Transport: transport, Timeout: timeout(c)},
		gzip: strings.EqualFold(c.Getenv(variable(c, "COMPRESSION")), "gzip"),
	}, nil
}

// The variables of the exporter begin with one of these. Those for traces come first.
const (
	forTraces = "OTEL_EXPORTER_OTLP_TRACES_"
	forAll    = "OTEL_EXPORTER_OTLP_"
)

// forClient begins the variables for the client certificate and its key.
const forClient = forAll + "CLIENT_"

// variable returns the name of the variable that decides an option of the exporter.
func variable(c Config, option string) string {
	if c.Getenv(forTraces+option) != "" {
		return forTraces + option
	}
	return forAll + option
}

// timeout returns how long the collector may take to answer; 0: there is no limit. As in
// OpenTelemetry's SDKs, a wrong value is logged and ignored.
func timeout(c Config) time.Duration {
	name := variable(c, "TIMEOUT")
	if c.Getenv(name) == "" {
		return exportTimeout
	}
	ms, err := strconv.ParseUint(c.Getenv(name), 10, 31)
	if err != nil {
		c.Logger.Warn("a variable is ignored: it must be a number of milliseconds", "name", name, "value", c.Getenv(name))
		return exportTimeout
	}
	return time.Duration(ms) * time.Millisecond
}

// setVersion adds the attribute service.version, unless OTEL_RESOURCE_ATTRIBUTES has set it.
func (e *exporter) setVersion(version string) {
	const key = "service.version"
	if !slices.ContainsFunc(e.resource.Attributes, func(a *common.KeyValue) bool { return a.Key == key }) {
		e.resource.Attributes = append(e.resource.Attributes, text(key, version))
	}
}

// endpoint returns the URL that takes spans.
func endpoint(c Config) (*url.URL, error) {
	if c.Endpoint != config.TraceFromEnvironment {
		return config.TraceURL(c.Endpoint)
	}
	name := variable(c, "ENDPOINT")
	u, err := config.TraceURL(cmp.Or(c.Getenv(name), "http://localhost:4318"))
	if err == nil && strings.HasPrefix(name, forTraces) {
		u, err = url.Parse(c.Getenv(name)) // this one is the whole URL, so it gets no /v1/traces
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return u, nil
}

// eachPair calls set for each pair of a variable such as key1=value1,key2=value2. Values are
// percent-encoded.
func eachPair(getenv func(string) string, name string, set func(key, value string)) error {
	for pair := range strings.SplitSeq(getenv(name), ",") {
		if strings.TrimSpace(pair) == "" {
			continue
		}
		key, value, found := strings.Cut(pair, "=")
		value, err := url.PathUnescape(strings.TrimSpace(value))
		if key = strings.TrimSpace(key); !found || key == "" || err != nil {
			// The value is not shown, because it may be a password.
			return fmt.Errorf("%s: must be key=value,..., with values encoded as in a URL", name)
		}
		set(key, value)
	}
	return nil
}

// newTransport returns a transport with the CAs and the client certificate that the
// variables name. Without CAs it trusts those of the machine.
func newTransport(c Config) (*http.Transport, error) {
	names := []string{variable(c, "CERTIFICATE"), variable(c, "CLIENT_CERTIFICATE"), variable(c, "CLIENT_KEY")}
	store, err := tlsfiles.Open(tlsfiles.Files{CA: c.Getenv(names[0]), Cert: c.Getenv(names[1]), Key: c.Getenv(names[2])}, c.Logger)
	if err != nil {
		set := slices.DeleteFunc(names, func(name string) bool { return c.Getenv(name) == "" })
		return nil, fmt.Errorf("%s: %w", strings.Join(set, ", "), err)
	}
	t, _ := http.DefaultTransport.(*http.Transport)
	t = t.Clone()
	t.TLSClientConfig = store.ClientConfig("") // the transport adds the name of the host
	return t, nil
}
