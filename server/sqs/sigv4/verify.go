// Package sigv4 verifies the signatures of requests that the SDKs of AWS send (Signature Version 4),
// both in the Authorization header and in the URL, as of presigned requests. It has no state.
//
// A signature covers the method, path, query and body of a request, its host and the headers that
// the client chose. Region and service are part of it too, but can have any value.
package sigv4

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// maxSkew is how much the clocks of a client and this node may differ.
const maxSkew = 15 * time.Minute

const (
	algorithm  = "AWS4-HMAC-SHA256"
	terminator = "aws4_request"
	timeFormat = "20060102T150405Z"
	// maxExpires bounds how long a presigned request is valid.
	maxExpires = 7 * 24 * time.Hour
)

// Error refuses a request. Its HTTP status is 403.
type Error struct {
	Code    string // AWS's name, such as SignatureDoesNotMatch
	Message string
}

func (e *Error) Error() string { return e.Code + ": " + e.Message }

func refuse(code, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// signature has the parameters of a request's signature, as the client sent them.
type signature struct {
	keyID   string
	scope   string // date/region/service/aws4_request
	headers string // their names in lower case, separated by semicolons
	value   string // in hexadecimal
	time    time.Time
	expires time.Duration // after time
}

// Verify returns the id of the key that signed a request. secret finds the secret of a key. The error
// is always an *Error.
func Verify(r *http.Request, body []byte, secret func(keyID string) (string, bool), now time.Time) (keyID string, err error) {
	s, err := parse(r)
	if err != nil {
		return "", err
	}
	if err := s.checkTime(now); err != nil {
		return "", err
	}
	signed := strings.Split(s.headers, ";")
	for _, name := range []string{"host", "x-amz-target"} { // these choose the receiver and the action
		if !slices.Contains(signed, name) && (name == "host" || r.Header.Get(name) != "") {
			return "", refuse("SignatureDoesNotMatch", "'%s' must be a 'SignedHeader' in the AWS Authorization.", name)
		}
	}
	key, ok := secret(s.keyID)
	if !ok {
		return "", refuse("InvalidClientTokenId", "The security token included in the request is invalid.")
	}
	if want := s.sign(key, canonical(r, signed, body)); !hmac.Equal([]byte(want), []byte(s.value)) {
		return "", refuse("SignatureDoesNotMatch", "The request signature we calculated does not match the signature you provided. Check your AWS Secret Access Key and signing method.")
	}
	return s.keyID, nil
}

// parse reads the signature from the Authorization header or from the URL.
func parse(r *http.Request) (*signature, error) {
	header, query := r.Header.Get("Authorization"), r.URL.Query()
	fields, expires := map[string]string{}, maxSkew
	var date string
	switch method, parameters, _ := strings.Cut(header, " "); {
	case method == algorithm:
		for parameter := range strings.SplitSeq(parameters, ",") {
			name, value, _ := strings.Cut(strings.TrimSpace(parameter), "=")
			fields[name] = value
		}
		date = r.Header.Get("X-Amz-Date")
	case header != "":
		return nil, refuse("IncompleteSignature", "The Authorization header must begin with %s.", algorithm)
	case query.Get("X-Amz-Algorithm") == algorithm:
		for _, name := range []string{"Credential", "SignedHeaders", "Signature"} {
			fields[name] = query.Get("X-Amz-" + name)
		}
		date = query.Get("X-Amz-Date")
		seconds, err := strconv.Atoi(query.Get("X-Amz-Expires"))
		if expires = time.Duration(seconds) * time.Second; err != nil || seconds < 0 || seconds > int(maxExpires/time.Second) {
			return nil, refuse("IncompleteSignature", "X-Amz-Expires must be a number of seconds up to %d.", maxExpires/time.Second)
		}
	default:
		return nil, refuse("MissingAuthenticationToken", "Request is missing Authentication Token.")
	}
	for _, name := range []string{"Credential", "SignedHeaders", "Signature"} {
		if fields[name] == "" {
			return nil, refuse("IncompleteSignature", "Authorization header requires '%s' parameter.", name)
		}
	}
	at, err := time.Parse(timeFormat, date)
	if err != nil {
		return nil, refuse("IncompleteSignature", "X-Amz-Date must be in ISO-8601 'basic format', such as %s: got '%.50s'.", timeFormat, date)
	}
	keyID, scope, ok := cutScope(fields["Credential"])
	if !ok {
		return nil, refuse("IncompleteSignature", "Credential must have the form <key-id>/<date>/<region>/<service>/%s.", terminator)
	}
	return &signature{keyID: keyID, scope: scope, headers: fields["SignedHeaders"], value: fields["Signature"], time: at, expires: expires}, nil
}

// cutScope splits a credential into the id of the key and the scope. The id may have slashes.
func cutScope(credential string) (keyID, scope string, ok bool) {
	parts := strings.Split(credential, "/")
	n := len(parts) - 4
	if n < 1 || parts[len(parts)-1] != terminator {
		return "", "", false
	}
	return strings.Join(parts[:n], "/"), strings.Join(parts[n:], "/"), true
}

func (s *signature) checkTime(now time.Time) error {
	at := s.time.Format(timeFormat)
	if date, _, _ := strings.Cut(s.scope, "/"); date != at[:len("20060102")] {
		return refuse("SignatureDoesNotMatch", "Date in Credential scope does not match YYYYMMDD from ISO-8601 version of date from HTTP: '%.20s' != '%s'.", date, at[:8])
	}
	clock := now.UTC().Format(timeFormat)
	if now.After(s.time.Add(s.expires)) {
		return refuse("RequestExpired", "Signature expired: %s is too long before %s, the time of this server. Check your clock.", at, clock)
	}
	if s.time.After(now.Add(maxSkew)) {
		return refuse("RequestExpired", "Signature not yet current: %s is too long after %s, the time of this server. Check your clock.", at, clock)
	}
	return nil
}

// sign returns the signature of a canonical request.
func (s *signature) sign(secret, request string) string {
	key := []byte("AWS4" + secret)
	for part := range strings.SplitSeq(s.scope, "/") {
		key = mac(key, part)
	}
	digest := sha256.Sum256([]byte(request))
	return hex.EncodeToString(mac(key, algorithm+"\n"+s.time.Format(timeFormat)+"\n"+s.scope+"\n"+hex.EncodeToString(digest[:])))
}

func mac(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}

// canonical returns the text that the client signed: it is the same whichever way a request was
// written or changed by proxies.
func canonical(r *http.Request, signed []string, body []byte) string {
	var text strings.Builder
	text.WriteString(r.Method + "\n" + canonicalPath(r.URL.EscapedPath()) + "\n" + canonicalQuery(r.URL.RawQuery) + "\n")
	for _, name := range signed {
		values := r.Header.Values(name)
		if name == "host" {
			values = []string{r.Host}
		}
		text.WriteString(name + ":")
		for i, value := range values {
			if i > 0 {
				text.WriteByte(',')
			}
			text.WriteString(strings.Join(strings.Fields(value), " "))
		}
		text.WriteByte('\n')
	}
	digest := sha256.Sum256(body)
	text.WriteString("\n" + strings.Join(signed, ";") + "\n" + hex.EncodeToString(digest[:]))
	return text.String()
}

// canonicalPath escapes a path that is escaped already once more, as all services but S3 want it.
func canonicalPath(escaped string) string {
	var parts []string
	for part := range strings.SplitSeq(escaped, "/") {
		switch part {
		case "", ".":
		case "..":
			parts = parts[:max(0, len(parts)-1)]
		default:
			parts = append(parts, escape(part))
		}
	}
	path := "/" + strings.Join(parts, "/")
	if len(parts) > 0 && strings.HasSuffix(escaped, "/") {
		path += "/"
	}
	return path
}

// canonicalQuery returns the parameters in the order of their names, and of their values if they have
// the same name. The signature itself is left out.
func canonicalQuery(query string) string {
	var pairs [][]string
	for pair := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(pair, "=")
		if pair != "" && name != "X-Amz-Signature" {
			pairs = append(pairs, []string{reescape(name), reescape(value)})
		}
	}
	slices.SortFunc(pairs, slices.Compare[[]string])
	var text strings.Builder
	for i, pair := range pairs {
		if i > 0 {
			text.WriteByte('&')
		}
		text.WriteString(pair[0] + "=" + pair[1])
	}
	return text.String()
}

// reescape escapes a part of a query in the one way that signatures use.
func reescape(escaped string) string {
	text, err := url.QueryUnescape(escaped)
	if err != nil {
		return escaped // the signature will not match
	}
	return escape(text)
}

// escape escapes every byte except letters, digits and -._~.
func escape(text string) string {
	return strings.ReplaceAll(url.QueryEscape(text), "+", "%20")
}
