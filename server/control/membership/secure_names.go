package membership

import (
	"crypto/x509"
	"errors"

	"balsa/protocol/acl"
)

var (
	errAnonymous = errors.New("the name ANONYMOUS is reserved for clients without a login")
	errAdmin     = errors.New("the name admin is reserved for the first user of this cluster, who has a password; " +
		"to let a token or a certificate be that super user, start the nodes with --super-users User:admin")
)

// CheckExternal refuses a name that an identity provider or a client's certificate gives to a
// client, if balsa itself has given that name a meaning. Whoever issues tokens and certificates
// cannot know of it. A name in super-users is the operator's choice, and passes. n may be nil.
func (n *SecureNode) CheckExternal(name string) error {
	switch {
	case name == acl.Anonymous.Name:
		return errAnonymous
	case name == Admin && n != nil && n.choseAdmin:
		return errAdmin
	}
	return nil
}

// Signed says whether the cluster's own CA has signed a certificate. Only the operator has its key.
// n may be nil.
func (n *SecureNode) Signed(c *x509.Certificate) bool {
	if n == nil {
		return false
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(n.ca.Certificate())
	_, err := c.Verify(x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
	return err == nil
}
