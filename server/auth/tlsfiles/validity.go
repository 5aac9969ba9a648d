package tlsfiles

import (
	"crypto/x509"
	"time"
)

// Validity is the time in which a file's certificates can be used.
type Validity struct {
	File                string
	NotBefore, NotAfter time.Time
}

// Validities returns those of the certificates that are in use. A chain ends with its first certificate
// to expire. A file of CAs ends with its last one, because it may keep a CA that was replaced. It does not
// wait for the disk, so a changed file may show only in the next call.
func (s *Store) Validities() []Validity {
	const timeout = 100 * time.Millisecond
	loaded := make(chan *Loaded, 1)
	go func() { loaded <- s.Current() }()
	current := s.current.Load()
	select {
	case current = <-loaded:
	case <-time.After(timeout):
	}
	var all []Validity
	if c := current.Certificate; c != nil {
		first := c.Leaf
		for _, der := range c.Certificate[1:] {
			if issuer, err := x509.ParseCertificate(der); err == nil && byExpiry(issuer, first) < 0 {
				first = issuer
			}
		}
		all = append(all, Validity{s.files.Cert, first.NotBefore, first.NotAfter})
	}
	if ca := current.lastCA; ca != nil {
		all = append(all, Validity{s.files.CA, ca.NotBefore, ca.NotAfter})
	}
	return all
}

func byExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

// RenewBy returns the time from which the end is reported. Programs that renew certificates do so with a
// third of the lifetime left, so a short-lived one is reported only after they have failed.
func (v Validity) RenewBy() time.Time {
	return v.NotAfter.Add(-min(soon, v.NotAfter.Sub(v.NotBefore)/5))
}
