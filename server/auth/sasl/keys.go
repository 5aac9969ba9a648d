package sasl

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"
	"golang.org/x/sync/singleflight"

	"balsa/internal/jsonform"
	"balsa/log/vfs"
)

const (
	maxKeySetBytes = 1 << 20
	maxKeys        = 100
	// maxTried bounds the signatures that are checked for a token without a key id.
	maxTried = 10
	// readTimeout bounds one read of the keys.
	readTimeout = 10 * time.Second
	// readPause is the shortest time between two reads. Tokens with unknown keys cause reads, and
	// clients that are not authenticated send them.
	readPause = 10 * time.Second
	// fileRefresh is how often a file is read again.
	fileRefresh = time.Minute
)

// KeySet is a set of public keys (JWKS, RFC 7517) from a file or URL. It is read again at intervals,
// and when a token is signed with an unknown key. If a read fails, the keys of the last one stay. A
// KeySet is safe for concurrent use and has a goroutine only while it reads.
type KeySet struct {
	read    func(ctx context.Context) ([]byte, error)
	refresh time.Duration
	now     func() time.Time
	failed  func(error)
	reading singleflight.Group

	mu     sync.Mutex
	keys   []jose.JSONWebKey
	readAt time.Time // the end of the last read that succeeded
	tried  time.Time // the end of the last read
}

// KeySetConfig configures a KeySet.
type KeySetConfig struct {
	// Source is the path of a file, or a URL with http, https or file
	// (sasl.oauthbearer.jwks.endpoint.url).
	Source string
	// Refresh is how often a URL is read again (sasl.oauthbearer.jwks.endpoint.refresh.ms). Files
	// are read again each minute.
	Refresh time.Duration
	Now     func() time.Time
	Failed  func(error) // is told about a read that failed while the KeySet is in use; may be nil
}

// NewKeySet returns a KeySet. It returns an error if the source is a file without keys. A URL is
// read in the background, because its server may be down for a while.
func NewKeySet(c KeySetConfig) (*KeySet, error) {
	s := &KeySet{refresh: c.Refresh, now: c.Now, failed: c.Failed}
	switch source, err := url.Parse(c.Source); {
	case c.Source == "" || c.Now == nil:
		return nil, errors.New("OAUTHBEARER: a file or URL with the issuer's keys (JWKS), and Now, are required")
	case err == nil && (source.Scheme == "http" || source.Scheme == "https") && source.Host != "":
		if c.Refresh <= 0 {
			return nil, fmt.Errorf("OAUTHBEARER: the keys are refreshed every %v, must be positive", c.Refresh)
		}
		s.read = func(ctx context.Context) ([]byte, error) { return download(ctx, source) }
		s.begin(context.Background(), func() bool { return true })
	default:
		path := c.Source
		if err == nil && source.Scheme == "file" {
			path = source.Path
		}
		s.refresh = fileRefresh
		s.read = func(context.Context) ([]byte, error) { return vfs.OS{}.ReadFile(path) }
		return s, s.Read(context.Background())
	}
	return s, nil
}

// download gets a URL. It follows redirects, but not from https to http.
func download(ctx context.Context, source *url.URL) ([]byte, error) {
	client := http.Client{CheckRedirect: func(next *http.Request, before []*http.Request) error {
		if source.Scheme == "https" && next.URL.Scheme != "https" || len(before) > 3 {
			return errors.New("redirect refused")
		}
		return nil
	}}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, source.String(), http.NoBody)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept", "application/json")
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s answers %s", source.Redacted(), resp.Status)
	}
	return io.ReadAll(io.LimitReader(resp.Body, maxKeySetBytes+1))
}

// Read reads the keys now. It returns an error if that fails or if there are none.
func (s *KeySet) Read(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	text, err := s.read(ctx)
	var keys []jose.JSONWebKey
	if err == nil {
		keys, err = parseKeys(text)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tried = s.now()
	if err != nil {
		return fmt.Errorf("read the keys (JWKS) for OAUTHBEARER: %w", err)
	}
	s.keys, s.readAt = keys, s.tried
	return nil
}

// parseKeys returns the public keys in a JWKS that can verify signatures.
func parseKeys(text []byte) ([]jose.JSONWebKey, error) {
	if len(text) > maxKeySetBytes {
		return nil, fmt.Errorf("more than %d bytes", maxKeySetBytes)
	}
	var set struct {
		Keys []jsontext.Value `json:"keys"`
	}
	if err := json.Unmarshal(text, &set, jsonform.Lenient); err != nil {
		return nil, err
	}
	if len(set.Keys) > maxKeys {
		return nil, fmt.Errorf("%d keys, at most %d are allowed", len(set.Keys), maxKeys)
	}
	var keys []jose.JSONWebKey
	for _, text := range set.Keys {
		var key jose.JSONWebKey
		// RFC 7517: keys of unknown types are ignored.
		if err := key.UnmarshalJSON(text); err == nil && key.Valid() && key.IsPublic() && key.Use != "enc" {
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 {
		return nil, errors.New("there is no public key for signatures")
	}
	return keys, nil
}

// find returns the keys that may have signed a token. Its error is that of ctx.
func (s *KeySet) find(ctx context.Context, id, algorithm string) ([]jose.JSONWebKey, error) {
	keys, due := s.known(id, algorithm)
	if !due {
		return keys, nil
	}
	// The read goes on if the client disconnects: others need it, too.
	done := s.begin(context.WithoutCancel(ctx), func() bool {
		_, due := s.known(id, algorithm)
		return due
	})
	if len(keys) > 0 {
		return keys, nil // the next client gets the new keys
	}
	select {
	case <-done:
		keys, _ = s.known(id, algorithm)
		return keys, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// begin reads the keys in the background, if that is still due. Only one read runs at a time.
func (s *KeySet) begin(ctx context.Context, due func() bool) (done <-chan singleflight.Result) {
	return s.reading.DoChan("", func() (any, error) {
		if !due() {
			return nil, nil
		}
		err := s.Read(ctx)
		if err != nil && s.failed != nil {
			s.failed(err)
		}
		return nil, err
	})
}

// known returns the keys that may have signed a token, and says whether the keys should be read
// again. A token without a key id may be signed with any key for its algorithm.
func (s *KeySet) known(id, algorithm string) (keys []jose.JSONWebKey, due bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range s.keys {
		if (id == "" || key.KeyID == id) && (key.Algorithm == "" || key.Algorithm == algorithm) {
			keys = append(keys, key)
		}
	}
	keys = keys[:min(len(keys), maxTried)]
	now := s.now()
	wanted := len(keys) == 0 || now.Sub(s.readAt) >= s.refresh
	return keys, wanted && (s.tried.IsZero() || now.Sub(s.tried) >= readPause)
}
