package connect

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"os"
	"slices"
	"time"
)

// profileOfServer chooses among the profiles of several clusters that have had the same address, such as
// two data directories on one machine. first is the result of FindProfile. The server's certificate
// decides. If no server shows one, the newest profile does.
func (c *Connection) profileOfServer(first *Profile) *Profile {
	addresses := c.Brokers
	if len(addresses) == 0 {
		addresses = first.Brokers
	}
	rivals, _ := ListProfiles() // FindProfile has reported the error
	rivals = slices.DeleteFunc(rivals, func(p *Profile) bool { return p.CA == first.CA || !p.Has(addresses) })
	if len(rivals) == 0 {
		return first
	}
	all := append([]*Profile{first}, rivals...)
	chain := c.certificatesAt(addresses)
	if len(chain) == 0 {
		return slices.MaxFunc(all, func(a, b *Profile) int { return a.modified().Compare(b.modified()) })
	}
	return all[max(slices.IndexFunc(all, func(p *Profile) bool { return p.trusts(chain) }), 0)]
}

// certificatesAt returns the chain of the first broker that shows one. It sends no credentials.
func (c *Connection) certificatesAt(brokers []string) []*x509.Certificate {
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	addresses, _ := Addresses(brokers) // the command reports an invalid one
	for _, address := range addresses {
		socket, err := c.Network.TCP(ctx, address)
		if err != nil {
			continue
		}
		conn := tls.Client(socket, &tls.Config{InsecureSkipVerify: true}) //nolint:gosec // Profile.trusts verifies
		_ = conn.HandshakeContext(ctx)                                    // a server may refuse after its certificate
		chain := conn.ConnectionState().PeerCertificates
		if _ = conn.Close(); len(chain) > 0 {
			return chain
		}
	}
	return nil
}

// trusts reports whether the profile's CA has issued a chain.
func (p *Profile) trusts(chain []*x509.Certificate) bool {
	roots, err := certificates([]byte(p.CA))
	if err != nil {
		return false
	}
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
	for _, certificate := range chain[1:] {
		options.Intermediates.AddCert(certificate)
	}
	_, err = chain[0].Verify(options)
	return err == nil
}

func (p *Profile) modified() time.Time {
	info, err := os.Stat(p.Path)
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}
