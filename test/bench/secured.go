package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"balsa/server/auth/clusterca"
	"balsa/test/harness"
)

// secured is what the nodes of a peer need for a second listener with TLS. The first one, without
// it, is for the harness.
type secured struct {
	addresses []string // of the listeners with TLS
	pem       string   // file with certificate and key
	client    *tls.Config
}

func newSecured(dir string, nodes int) (*secured, error) {
	ports, err := harness.FreePorts(nodes)
	if err != nil {
		return nil, err
	}
	s := &secured{pem: filepath.Join(dir, "node.pem")}
	for _, port := range ports {
		s.addresses = append(s.addresses, fmt.Sprintf("127.0.0.1:%d", port))
	}
	ca, err := clusterca.New(time.Now())
	if err != nil {
		return nil, err
	}
	text, err := ca.Issue(clusterca.Node{ID: 1, Hosts: []string{"127.0.0.1"}}, time.Now())
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(ca.Certificate())
	s.client = &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS13}
	return s, os.WriteFile(s.pem, text, 0o600)
}

// listeners returns the command of a node of balsa with both listeners in place of --listen.
func (s *secured) listeners(n *harness.Node) []string {
	command := slices.Clone(n.Argv)
	at := slices.Index(command, "--listen")
	command[at], command[at+1] = "--listeners", strings.Join([]string{"PLAINTEXT://" + n.Address, "SSL://" + s.addresses[n.ID-1]}, ",")
	return command
}
