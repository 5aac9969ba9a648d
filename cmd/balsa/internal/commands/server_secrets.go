package commands

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"os"
	"strings"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/server"
	"balsa/server/auth/clusterca"
	"balsa/server/config"
)

// A secure node takes its secrets from these variables, because others can read its flags and its
// settings. With the ending _FILE, a variable names a file that has the secret.
const (
	joinVariable      = "BALSA_JOIN_TOKEN"
	authorityVariable = "BALSA_CLUSTER_CA"
	passwordVariable  = "BALSA_ADMIN_PASSWORD"
)

const joinHint = "if this node has run before, mount its volume or correct --data-dir; otherwise " +
	"`balsa cluster invite` on a node of the cluster prints a token; start this node with it in " + joinVariable

// takeSecrets gets the node a CA by the secrets of the environment, and returns the password of the
// first user, or "". A token comes before a given CA, because the running cluster has issued it.
func takeSecrets(ctx context.Context, cfg *config.Config, logger *slog.Logger) (password string, err error) {
	token, err := readSecret(joinVariable)
	if token != "" && cfg.Secure {
		err = enroll(ctx, cfg, token, logger)
	}
	if err != nil {
		return "", err
	}
	authority, err := readSecureOnly(cfg, authorityVariable)
	if authority != "" {
		err = takeAuthority(ctx, cfg, authority, logger)
	}
	if err != nil {
		return "", err
	}
	return readSecureOnly(cfg, passwordVariable)
}

// readSecureOnly is readSecret for a variable that promises protection. It refuses an open node.
func readSecureOnly(cfg *config.Config, variable string) (string, error) {
	secret, err := readSecret(variable)
	if secret != "" && !cfg.Secure {
		return "", cli.Usagef("set secure, or remove the variable",
			"%s is set, but without secure the node asks nobody for a password", variable)
	}
	return secret, err
}

// readSecret returns "" if neither the variable nor its twin for a file is set.
func readSecret(variable string) (string, error) {
	secret, file := strings.TrimSpace(os.Getenv(variable)), os.Getenv(variable+"_FILE")
	if secret != "" || file == "" {
		return secret, nil
	}
	text, err := cli.ReadTextFile(file)
	if err != nil {
		return "", cli.Usagef("", "%s_FILE: %w", variable, err)
	}
	if secret = strings.TrimSpace(string(text)); secret == "" {
		return "", cli.Usagef("", "%s_FILE: %s is empty", variable, file)
	}
	return secret, nil
}

func hasSecret(variable string) bool { return os.Getenv(variable)+os.Getenv(variable+"_FILE") != "" }

// enroll gets the cluster's CA for a join token.
func enroll(ctx context.Context, cfg *config.Config, text string, logger *slog.Logger) error {
	token, err := clusterca.ParseToken(text)
	if err != nil {
		return cli.Usagef(joinHint, "%s: %w", joinVariable, err)
	}
	if err := server.Enroll(ctx, cfg, token, logger); err != nil {
		return cli.Failf(joinHint, "%w", err)
	}
	return nil
}

// takeAuthority stores the operator's CA if the node has none yet. A node never changes its CA,
// because the other nodes would refuse it then.
func takeAuthority(ctx context.Context, cfg *config.Config, text string, logger *slog.Logger) error {
	given, err := clusterca.Parse([]byte(text))
	if err != nil {
		return cli.Usagef("it needs the certificate of a CA and its ECDSA key, in PEM format; see docs/security.md",
			"%s: %w", authorityVariable, err)
	}
	token, err := given.Token(time.Now(), time.Minute)
	if err != nil {
		return err
	}
	dir := clusterca.In(cfg.DataDir)
	switch own, err := dir.Load(); {
	case err != nil:
		return startError(*cfg, err)
	case own != nil && !token.Of(own):
		logger.Warn("the node keeps the CA of its data directory, which differs from that in "+authorityVariable+
			": a node without data cannot join with the variable", "authority", own.Name(),
			"hint", "correct the variable; if the other nodes have that CA, delete "+dir.Path+" and restart")
		return nil
	case own != nil:
		return nil
	}
	if err := tryAuthority(given, cfg.NodeID); err != nil {
		return cli.Usagef("make a CA as docs/security.md shows",
			"%s cannot sign the certificates of nodes: %w", authorityVariable, err)
	}
	if address := peerWithOtherCA(ctx, cfg, token); address != "" {
		return cli.Failf("give it that cluster's CA, or a token from `balsa cluster invite` in "+joinVariable,
			"the node at %s has another CA than %s", address, authorityVariable)
	}
	return startError(*cfg, dir.Save(given))
}

// tryAuthority issues a certificate with the names that each node has, and verifies it as a peer does.
func tryAuthority(ca *clusterca.Authority, node int32) error {
	text, err := ca.Issue(clusterca.Node{ID: node, Hosts: []string{"localhost", "127.0.0.1", "::1"}}, time.Now())
	if err != nil {
		return err
	}
	pair, err := tls.X509KeyPair(text, text)
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca.Certificate())
	for _, usage := range pair.Leaf.ExtKeyUsage {
		options := x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{usage}}
		if _, err := pair.Leaf.Verify(options); err != nil {
			return err
		}
	}
	return nil
}

// peerWithOtherCA returns the address of a running peer whose CA is not that of the token, or "".
func peerWithOtherCA(ctx context.Context, cfg *config.Config, token clusterca.Token) string {
	addresses := cfg.JoinAddresses()
	for _, p := range cfg.Peers {
		addresses = append(addresses, p.Address)
	}
	for _, address := range addresses {
		if errors.Is(showToken(ctx, address, token), clusterca.ErrOtherCluster) {
			return address
		}
	}
	return ""
}

func showToken(ctx context.Context, address string, token clusterca.Token) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	conn, err := (&tls.Dialer{Config: token.Config(time.Now)}).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	_, err = token.Ask(conn) // the peer would log a connection that ends earlier as a refused node
	return err
}

// storeAdminPassword makes the starting node give the first user this password, unless it is "". The node
// must have opened its data directory: a refused start would leave the password for a later one.
func storeAdminPassword(dataDir, password string) error {
	if password == "" {
		return nil
	}
	return clusterca.In(dataDir).Write(server.NewAdminPasswordFile(dataDir), []byte(password+"\n"))
}
