package config

import (
	"fmt"
	"net/url"
	"strings"
)

// TraceFromEnvironment is a value of TraceEndpoint: the variable OTEL_EXPORTER_OTLP_ENDPOINT says
// where the collector is. That variable alone sends nothing, because it may be set for all programs of
// a machine.
const TraceFromEnvironment = "env"

// withoutUser returns a malformed URL for an error, without the user and password that it may have.
func withoutUser(text string) string {
	if at := strings.LastIndexByte(text, '@'); at >= 0 {
		return "..." + text[at:]
	}
	return text
}

// TraceURL returns the URL that takes spans at a collector with this base URL. As OpenTelemetry
// specifies it, that is the path v1/traces below it.
func TraceURL(base string) (*url.URL, error) {
	u, err := url.Parse(base)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return nil, fmt.Errorf("%q: must be the URL of a collector for OTLP over HTTP, such as http://localhost:4318", withoutUser(base))
	}
	const path = "/v1/traces"
	if !strings.HasSuffix(u.Path, path) {
		u = u.JoinPath(path)
	}
	return u, nil
}
