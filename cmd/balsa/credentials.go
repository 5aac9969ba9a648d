package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"golang.org/x/term"

	"balsa/internal/safetext"
)

// credentials are the flags that say who the user is, and how the brokers prove who they are. What
// no flag names comes from the environment, and then from the profile. There is no flag for a
// password, because others can read the arguments of a process.
type credentials struct {
	Profile       string `group:"Connection" env:"BALSA_PROFILE" placeholder:"NAME" help:"Profile with addresses and credentials (default: the one with the broker's address; none: no profile)."`
	CommandConfig string `group:"Connection" aliases:"consumer.config,producer.config,consumer-config,producer-config" placeholder:"FILE" help:"Kafka's client.properties in place of a profile; only the settings of the connection are read."`
	As            string `group:"Connection" env:"BALSA_USER" placeholder:"USER" help:"User to connect as. See balsa profile --help for the password."`
	PasswordFile  string `group:"Connection" env:"BALSA_PASSWORD_FILE" placeholder:"FILE" help:"File with the user's password."`
	Mechanism     string `group:"Connection" env:"BALSA_MECHANISM" placeholder:"NAME" help:"SCRAM-SHA-512, SCRAM-SHA-256, PLAIN or OAUTHBEARER (default: SCRAM)."`
	TLS           bool   `group:"Connection" name:"tls" help:"Connect with TLS ($$BALSA_TLS)."`
	CAFile        string `group:"Connection" name:"ca-file" env:"BALSA_CA_FILE" placeholder:"FILE" help:"Certificate of the authority that signs those of the brokers (default: the system's)."`
	CertFile      string `group:"Connection" name:"cert-file" env:"BALSA_CERT_FILE" placeholder:"FILE" help:"Client certificate."`
	KeyFile       string `group:"Connection" name:"key-file" env:"BALSA_KEY_FILE" placeholder:"FILE" help:"Key of the client certificate (default: in --cert-file)."`

	// ask replaces the question at the terminal in completions, which have no time for it.
	ask func(user string) (string, error) `kong:"-"`
	// known and inUse keep the results of identity and profile. A password may come from a prompt or a
	// pipe, which answer only once.
	known *identity `kong:"-"`
	inUse *profile  `kong:"-"`
	// connected is the user as whom dial has connected.
	connected string `kong:"-"`
}

// identity is how a command connects: addresses, TLS and user.
type identity struct {
	brokers   []string
	profile   string // for messages; may be empty
	user      string
	password  string
	mechanism string      // empty: SCRAM, whichever the broker has
	tls       *tls.Config // nil: plaintext
}

// profile returns the profile that the command uses, or nil.
func (c *connection) profile() (p *profile, err error) {
	switch {
	case c.inUse != nil:
	case c.CommandConfig != "":
		c.inUse, err = readProperties(withHome(c.CommandConfig))
	default:
		c.inUse, err = findProfile(withHome(c.Profile), c.Brokers)
	}
	return c.inUse, err
}

// identity returns how the command connects. The caller may change the result.
func (c *connection) identity() (*identity, error) {
	if c.known == nil {
		id, err := c.findIdentity()
		if err != nil {
			return nil, err
		}
		c.known = id
	}
	return new(*c.known), nil
}

// findIdentity merges flags, environment and profile.
func (c *connection) findIdentity() (*identity, error) {
	for _, path := range []*string{&c.PasswordFile, &c.CAFile, &c.CertFile, &c.KeyFile} {
		*path = withHome(*path)
	}
	found, err := c.profile()
	if err != nil {
		return nil, err
	}
	p := cmp.Or(found, &profile{})
	id := &identity{brokers: c.Brokers, profile: p.name, user: cmp.Or(c.As, p.User), mechanism: cmp.Or(c.Mechanism, p.Mechanism)}
	if len(id.brokers) == 0 {
		id.brokers = p.Brokers
	}
	if len(id.brokers) == 0 {
		id.brokers = []string{defaultBroker}
	}
	if id.tls, err = c.tlsConfig(p); err != nil {
		return nil, err
	}
	if id.user == "" && id.mechanism != oauthBearer {
		return id, nil
	}
	id.mechanism = strings.ToUpper(id.mechanism)
	if _, err := id.login(); err != nil {
		return nil, err
	}
	id.password, err = c.password(id.user, p)
	return id, err
}

// defaultBroker is where a command connects without flags, environment and profile.
const defaultBroker = "localhost:9092"

// password returns the password of a user. BALSA_PASSWORD belongs to BALSA_USER, if that is set.
func (c *credentials) password(user string, p *profile) (string, error) {
	if c.PasswordFile != "" {
		return readPassword(c.PasswordFile)
	}
	if password := os.Getenv("BALSA_PASSWORD"); password != "" && cmp.Or(os.Getenv("BALSA_USER"), user) == user {
		return password, nil
	}
	if password := p.passwordOf(user); password != "" {
		return password, nil
	}
	ask := c.ask
	if ask == nil {
		ask = askPassword
	}
	return ask(user)
}

// readPassword reads a file with a password. The line end after it is not part of it.
func readPassword(name string) (string, error) {
	text, err := readTextFile(name)
	if err != nil {
		return "", usagef("", "password file: %w", err)
	}
	password := strings.TrimRight(string(text), "\r\n")
	if password == "" {
		return "", usagef("", "password file %s is empty", name)
	}
	return password, nil
}

const passwordHint = "set BALSA_PASSWORD, or name a file with --password-file; `balsa profile save` keeps it for later"

func askPassword(user string) (string, error) {
	password, err := askSecret("Password of " + user)
	if err != nil {
		return "", usagef(passwordHint, "there is no password for user %s: %w", user, err)
	}
	return password, nil
}

// askSecret asks at the terminal, even if standard input has other data.
func askSecret(question string) (string, error) {
	terminal, err := os.OpenFile("/dev/tty", os.O_RDWR, 0)
	if err != nil {
		return "", errors.New("there is no terminal to ask at")
	}
	defer func() { _ = terminal.Close() }()
	// An interrupt ends the question, and must not leave the terminal without its echo.
	ctx, stop := signal.NotifyContext(context.Background(), interrupts()...)
	defer stop()
	fd := int(terminal.Fd())
	if state, err := term.GetState(fd); err == nil {
		defer func() { _ = term.Restore(fd, state) }()
	}
	fmt.Fprint(terminal, safetext.Line(question)+": ")
	secret, err := interruptible(ctx, func() ([]byte, error) { return term.ReadPassword(fd) })
	fmt.Fprintln(terminal)
	if err == nil && len(secret) == 0 {
		err = errors.New("nothing was typed")
	}
	return string(secret), err
}

// tlsConfig returns nil if the connection is to be plaintext.
func (c *credentials) tlsConfig(p *profile) (*tls.Config, error) {
	certFile, keyFile := cmp.Or(c.CertFile, p.file(p.CertFile)), cmp.Or(c.KeyFile, p.file(p.KeyFile))
	if c.CertFile != "" { // with the key of the same source
		keyFile = cmp.Or(c.KeyFile, c.CertFile)
	}
	on := c.TLS || p.TLS || c.CAFile != "" || p.CA != "" || certFile != ""
	if text := os.Getenv("BALSA_TLS"); text != "" && !on { // may be set, but empty
		var err error
		if on, err = parseBool(text); err != nil {
			return nil, usagef("", "BALSA_TLS: %w", err)
		}
	}
	if !on {
		return nil, nil
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, ClientSessionCache: tls.NewLRUClientSessionCache(0)}
	switch {
	case c.CAFile != "":
		text, err := readTextFile(c.CAFile)
		if err != nil {
			return nil, usagef("", "--ca-file: %w", err)
		}
		if config.RootCAs, err = certificates(text); err != nil {
			return nil, usagef("name a file with the certificate of the authority, in PEM format", "--ca-file %s: %w", c.CAFile, err)
		}
	case p.CA != "":
		var err error
		if config.RootCAs, err = certificates([]byte(p.CA)); err != nil {
			return nil, usagef("", "profile %s: ca: %w", p.path, err)
		}
	}
	if certFile != "" {
		pair, err := tls.LoadX509KeyPair(certFile, cmp.Or(keyFile, certFile))
		if err != nil {
			return nil, usagef("--cert-file and --key-file name the two parts of a client certificate, in PEM format", "client certificate: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

func certificates(pem []byte) (*x509.CertPool, error) {
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return nil, errors.New("there is no certificate in it")
	}
	return pool, nil
}

// Names of mechanisms.
const (
	scram256    = "SCRAM-SHA-256"
	scram512    = "SCRAM-SHA-512"
	plainText   = "PLAIN"
	oauthBearer = "OAUTHBEARER"
)

// login returns the SASL mechanism of the identity, or nil if it has none.
func (id *identity) login() (sasl.Mechanism, error) {
	login := scram.Auth{User: id.user, Pass: id.password}
	switch id.mechanism {
	case "":
		return nil, nil
	case scram512:
		return login.AsSha512Mechanism(), nil
	case scram256:
		return login.AsSha256Mechanism(), nil
	case plainText:
		return plain.Auth{User: id.user, Pass: id.password}.AsMechanism(), nil
	case oauthBearer:
		return oauth.Auth{Token: id.password}.AsMechanism(), nil
	}
	return nil, usagef("", "mechanism %q: want SCRAM-SHA-512, SCRAM-SHA-256, PLAIN or OAUTHBEARER", id.mechanism)
}

// logsIn reports whether the identity has a user or a token.
func (id *identity) logsIn() bool { return id.user != "" || id.mechanism != "" }
