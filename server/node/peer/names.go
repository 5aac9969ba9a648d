package peer

import (
	"crypto/x509"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"balsa/raft"
)

// DefaultName is the name by which the certificates of brokers are recognised, unless the operator
// sets others.
const DefaultName = "balsa://broker/{id}"

// Names recognises the certificates of brokers by their DNS names and URIs. A certificate authority
// may also sign the certificates of clients, and these must not open the peer port.
type Names struct {
	text     string
	patterns []*regexp.Regexp
}

// ParseNames reads patterns of names. In a pattern, {id} stands for the broker's node id, and * for
// one or more characters other than dots and slashes. Without patterns, DefaultName is used.
func ParseNames(patterns []string) (Names, error) {
	if len(patterns) == 0 {
		patterns = []string{DefaultName}
	}
	n := Names{text: strings.Join(patterns, " or ")}
	for _, p := range patterns {
		if strings.Trim(p, "*./: ") == "" || strings.Count(p, "{id}") > 1 {
			return Names{}, fmt.Errorf("%q: want a DNS name or URI with at most one {id}, such as broker-{id}.example.com", p)
		}
		expression := regexp.QuoteMeta(strings.ToLower(p))
		expression = strings.ReplaceAll(expression, `\*`, `[^./]+`)
		expression = strings.ReplaceAll(expression, `\{id\}`, `([0-9]+)`)
		compiled, err := regexp.Compile("^" + expression + "$")
		if err != nil {
			return Names{}, fmt.Errorf("%q: %w", p, err)
		}
		n.patterns = append(n.patterns, compiled)
	}
	return n, nil
}

// check returns an error if a certificate is not that of a broker, or names only other brokers than
// node. raft.NoNode stands for any broker.
func (n Names) check(c *x509.Certificate, node raft.NodeID) error {
	names := append([]string(nil), c.DNSNames...)
	for _, uri := range c.URIs {
		names = append(names, uri.String())
	}
	recognised, ids := false, []string(nil)
	for _, name := range names {
		for _, p := range n.patterns {
			match := p.FindStringSubmatch(strings.ToLower(name))
			if match == nil {
				continue
			}
			recognised = true
			if len(match) > 1 {
				ids = append(ids, match[1])
			}
		}
	}
	if !recognised {
		return fmt.Errorf("certificate %s is not that of a broker: want the name %s in it, see peer-tls-names", describe(c), n.text)
	}
	if len(ids) == 0 || node == raft.NoNode {
		return nil
	}
	for _, id := range ids {
		if v, err := strconv.ParseInt(id, 10, 32); err == nil && raft.NodeID(v) == node {
			return nil
		}
	}
	return fmt.Errorf("certificate %s is that of node %s, not of node %d: give each node its own", describe(c), strings.Join(ids, ", "), node)
}

// describe names a certificate for people. A stranger's certificate may have a long subject.
func describe(c *x509.Certificate) string {
	const most = 200
	text := c.Subject.String()
	if text == "" && len(c.DNSNames) > 0 {
		text = c.DNSNames[0]
	}
	if len(text) > most {
		text = text[:most] + "..."
	}
	return strconv.Quote(text)
}

// errNoCertificate means that the other end proves nothing.
var errNoCertificate = errors.New("no certificate was shown: set peer-tls-cert and peer-tls-key on every node")
