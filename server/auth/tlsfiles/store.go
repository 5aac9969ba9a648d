// Package tlsfiles reads certificates, keys and CAs from PEM files, and again when the files
// change. It also names the owners of client certificates by Kafka's rules.
//
// There is no polling: a handshake looks at the files if the last look was some time ago. While the
// new files do not fit together, because the certificate was replaced before its key, the old ones
// stay in use.
package tlsfiles

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// Files names the PEM files of one side of a connection.
type Files struct {
	Cert, Key string // the chain and its private key, maybe in one file; empty: no certificate
	CA        string // the CAs that sign the certificates of the other side; empty: none
}

// Loaded is the content of the files at one time. It must not be changed.
type Loaded struct {
	Certificate *tls.Certificate // nil without Files.Cert
	Authorities *x509.CertPool   // nil without Files.CA

	lastCA *x509.Certificate // the last of Authorities to expire
}

const (
	// lookEvery is how often handshakes look whether the files changed.
	lookEvery = time.Second
	// mtimeGranularity is the time after a change in which a file may change again without a new
	// time of modification. So a file that has changed so recently is read again.
	mtimeGranularity = 2 * time.Second
	// unusableTimeout is how long changed files may be unusable before an error is logged.
	unusableTimeout = 10 * time.Second
	// soon is how long before a certificate's end the warnings begin. remindEvery is the time
	// between two warnings.
	soon        = 14 * 24 * time.Hour
	remindEvery = 24 * time.Hour
)

// Store has the current content of files. It is safe for concurrent use.
type Store struct {
	files  Files
	logger *slog.Logger
	now    func() time.Time

	current atomic.Pointer[Loaded]
	looked  atomic.Pointer[time.Time] // time of the last look

	mu       sync.Mutex // held while files are read; it guards the fields below
	seen     []os.FileInfo
	broken   time.Time // since when the new files cannot be used; zero: they can
	reported bool      // whether that was logged
	reminded time.Time // when the end of the certificate was last logged
}

// Open reads the files. The error names the file, the problem, and the way to mend it.
func Open(files Files, logger *slog.Logger) (*Store, error) {
	return open(files, logger, time.Now)
}

func open(files Files, logger *slog.Logger, now func() time.Time) (*Store, error) {
	s := &Store{files: files, logger: logger, now: now}
	s.mu.Lock()
	defer s.mu.Unlock()
	opened := now()
	s.looked.Store(&opened)
	seen := s.stat()
	loaded, err := s.load()
	if err != nil {
		return nil, err
	}
	s.accept(loaded, seen)
	s.warnOfReaders()
	return s, nil
}

// Current returns the content of the files, which it reads again if they changed.
func (s *Store) Current() *Loaded {
	now := s.now()
	last := s.looked.Load()
	if now.Sub(*last).Abs() >= lookEvery && s.looked.CompareAndSwap(last, &now) {
		s.look(now)
	}
	return s.current.Load()
}

// look reads the files again if they changed.
func (s *Store) look(now time.Time) {
	if !s.mu.TryLock() {
		return // another handshake does it, and the file system is slow
	}
	defer s.mu.Unlock()
	s.remind(now)
	seen := s.stat()
	if same(seen, s.seen) {
		return
	}
	loaded, err := s.load()
	if err == nil {
		err = s.worse(loaded, now)
	}
	if err == nil {
		changed := s.current.Load()
		s.accept(loaded, seen)
		if !s.broken.IsZero() || !equal(changed, loaded) {
			s.logger.Info("read the certificates again, because their files changed", "files", s.files.names())
		}
		s.broken, s.reported = time.Time{}, false
		return
	}
	if s.broken.IsZero() {
		s.broken = now
	}
	if !s.reported && now.Sub(s.broken) >= unusableTimeout {
		s.reported = true
		s.logger.Error("cannot use the changed certificates, the old ones stay in use", "err", err)
	}
}

// accept makes loaded the current content. seen describes the files before they were read.
func (s *Store) accept(loaded *Loaded, seen []os.FileInfo) {
	s.current.Store(loaded)
	s.seen = seen
	for i, info := range seen {
		if info != nil && s.now().Sub(info.ModTime()).Abs() < mtimeGranularity {
			s.seen[i] = nil
		}
	}
	s.remind(s.now())
}

// worse returns an error if the new certificate has ended and the old one has not.
func (s *Store) worse(loaded *Loaded, now time.Time) error {
	old := s.current.Load().Certificate
	if loaded.Certificate == nil || old == nil || !now.After(loaded.Certificate.Leaf.NotAfter) || now.After(old.Leaf.NotAfter) {
		return nil
	}
	return fmt.Errorf("the certificate in %s ended on %s", s.files.Cert, loaded.Certificate.Leaf.NotAfter.Format(time.DateOnly))
}

// remind logs that the certificate is not valid, or soon will not be. The server goes on, because a
// broker that is down harms more than clients that cannot connect.
func (s *Store) remind(now time.Time) {
	c := s.current.Load().Certificate
	if c == nil || now.Sub(s.reminded) < remindEvery {
		return
	}
	attrs := []any{"file", s.files.Cert, "subject", c.Leaf.Subject.String(), "from", c.Leaf.NotBefore, "until", c.Leaf.NotAfter}
	switch {
	case now.After(c.Leaf.NotAfter):
		s.logger.Error("the certificate has ended: clients refuse it", attrs...)
	case now.Before(c.Leaf.NotBefore):
		s.logger.Error("the certificate is not valid yet: clients refuse it", attrs...)
	case now.Add(soon).After(c.Leaf.NotAfter) && c.Leaf.NotAfter.Sub(c.Leaf.NotBefore) > 2*soon:
		s.logger.Warn("the certificate ends soon", attrs...)
	default:
		return
	}
	s.reminded = now
}

// warnOfReaders warns if everybody on the machine can read the private key. That is no error,
// because secrets of Kubernetes are mounted like this.
func (s *Store) warnOfReaders() {
	if s.files.Key == "" {
		return
	}
	if info, err := os.Stat(s.files.Key); err == nil && info.Mode().Perm()&0o004 != 0 {
		s.logger.Warn("every user of this machine can read the private key: chmod 600 it", "file", s.files.Key)
	}
}

func (s *Store) load() (*Loaded, error) {
	loaded := &Loaded{}
	var err error
	if s.files.Cert != "" {
		if loaded.Certificate, err = loadCertificate(s.files.Cert, s.files.Key); err != nil {
			return nil, err
		}
	}
	if s.files.CA == "" {
		return loaded, nil
	}
	cas, err := readCertificates(s.files.CA)
	if err != nil {
		return nil, err
	}
	loaded.Authorities = x509.NewCertPool()
	for _, c := range cas {
		loaded.Authorities.AddCert(c)
		if loaded.lastCA == nil || byExpiry(c, loaded.lastCA) > 0 {
			loaded.lastCA = c
		}
	}
	return loaded, nil
}

func (f Files) names() []string {
	var names []string
	for _, name := range []string{f.Cert, f.Key, f.CA} {
		if name != "" {
			names = append(names, name)
		}
	}
	return names
}

// stat describes the files, or the targets of symbolic links. A missing file is nil.
func (s *Store) stat() []os.FileInfo {
	names := s.files.names()
	infos := make([]os.FileInfo, len(names))
	for i, name := range names {
		if info, err := os.Stat(name); err == nil {
			infos[i] = info
		}
	}
	return infos
}

// same reports whether no file changed. A missing file counts as changed.
func same(a, b []os.FileInfo) bool {
	for i := range a {
		if a[i] == nil || b[i] == nil || !os.SameFile(a[i], b[i]) || !a[i].ModTime().Equal(b[i].ModTime()) || a[i].Size() != b[i].Size() {
			return false
		}
	}
	return true
}

func equal(a, b *Loaded) bool {
	if (a.Certificate == nil) != (b.Certificate == nil) || (a.Authorities == nil) != (b.Authorities == nil) {
		return false
	}
	return (a.Certificate == nil || a.Certificate.Leaf.Equal(b.Certificate.Leaf)) && (a.Authorities == nil || a.Authorities.Equal(b.Authorities))
}

// ServerConfig returns the configuration of a server that shows the current certificate, and asks
// for that of the client as auth says.
func (s *Store) ServerConfig(auth tls.ClientAuthType) (*tls.Config, error) {
	if s.files.Cert == "" {
		return nil, errors.New("a server needs a certificate")
	}
	var made atomic.Pointer[madeFor]
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	config.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		current := s.Current()
		if m := made.Load(); m != nil && m.loaded == current {
			return m.config, nil
		}
		m := &madeFor{current, &tls.Config{
			MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{*current.Certificate}, ClientAuth: auth, ClientCAs: current.Authorities,
			DynamicRecordSizingDisabled: true, // small records help only clients that can use a part of an answer
		}}
		made.Store(m)
		return m.config, nil
	}
	return config, nil
}

// madeFor is a configuration with the content from which it was made.
type madeFor struct {
	loaded *Loaded
	config *tls.Config
}

// ClientConfig returns the configuration for one connection to a server, which must have a
// certificate for name.
func (s *Store) ClientConfig(name string) *tls.Config {
	current := s.Current()
	config := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: name, RootCAs: current.Authorities}
	if current.Certificate != nil {
		config.Certificates = []tls.Certificate{*current.Certificate}
	}
	return config
}
