package connect

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"balsa/cmd/balsa/internal/cli"
)

// Credentials are the flags for the user's login and for TLS. Without a flag, a value comes from the
// environment, and then from the profile. There is no flag for a password, because others can read
// the arguments of a process.
type Credentials struct {
	Profile       string `group:"Connection" env:"BALSA_PROFILE" placeholder:"NAME" help:"Profile with addresses and credentials (default: the one with the broker's address; none: no profile)."`
	CommandConfig string `group:"Connection" aliases:"consumer.config,producer.config,consumer-config,producer-config" placeholder:"FILE" help:"Kafka's client.properties in place of a profile; only the settings of the connection are read."`
	As            string `group:"Connection" env:"BALSA_USER" placeholder:"USER" help:"User to connect as. See balsa profile --help for the password."`
	PasswordFile  string `group:"Connection" env:"BALSA_PASSWORD_FILE" placeholder:"FILE" help:"File with the user's password."`
	Mechanism     string `group:"Connection" env:"BALSA_MECHANISM" placeholder:"NAME" help:"SCRAM-SHA-512, SCRAM-SHA-256, PLAIN or OAUTHBEARER (default: SCRAM)."`
	TLS           bool   `group:"Connection" name:"tls" help:"Connect with TLS ($$BALSA_TLS)."`
	CAFile        string `group:"Connection" name:"ca-file" env:"BALSA_CA_FILE" placeholder:"FILE" help:"CA certificate that verifies the brokers (default: the system's)."`
	CertFile      string `group:"Connection" name:"cert-file" env:"BALSA_CERT_FILE" placeholder:"FILE" help:"Client certificate."`
	KeyFile       string `group:"Connection" name:"key-file" env:"BALSA_KEY_FILE" placeholder:"FILE" help:"Key of the client certificate (default: in --cert-file)."`

	// Second says that these are the credentials of a command's second cluster. The environment has those
	// of the first, so they are not sent there.
	Second bool `kong:"-"`
	// AskPassword replaces the question at the terminal in completions, which have no time for it.
	AskPassword func(user string) (string, error) `kong:"-"`
	// known and inUse keep the results of identity and profile. A password may come from a prompt or a
	// pipe, which answer only once.
	known *Identity `kong:"-"`
	inUse *Profile  `kong:"-"`
}

// Identity is how a command connects: addresses, TLS and user.
type Identity struct {
	Brokers   []string
	Profile   string // for messages; may be empty
	User      string
	Password  string
	Mechanism string      // empty: SCRAM, whichever the broker has
	TLS       *tls.Config // nil: plaintext

	passwordIsVariable bool // Password is that of BALSA_PASSWORD
}

// ProfileInUse returns the profile that the command uses, or nil.
func (c *Connection) ProfileInUse() (p *Profile, err error) {
	switch {
	case c.inUse != nil:
	case c.CommandConfig != "":
		c.inUse, err = ReadProperties(cli.WithHome(c.CommandConfig))
	default:
		c.inUse, err = FindProfile(cli.WithHome(c.Profile), c.Brokers)
		if c.inUse != nil && c.Profile == "" {
			c.inUse = c.profileOfServer(c.inUse)
		}
	}
	return c.inUse, err
}

// Identity returns how the command connects. The caller may change the result.
func (c *Connection) Identity() (*Identity, error) {
	if c.known == nil {
		id, err := c.findIdentity()
		if err != nil {
			return nil, err
		}
		c.known = id
	}
	return new(*c.known), nil
}

// ConnectedUser returns the user as whom the command has connected.
func (c *Connection) ConnectedUser() string { return c.known.User }

// LoggedIn reports whether the command has connected with a login.
func (c *Connection) LoggedIn() bool { return c.known.LogsIn() }

// ForgetAnonymous makes the next connection look for a profile again, if the last one had no
// credentials. Others stay, because a password may come from a pipe.
func (c *Connection) ForgetAnonymous() {
	if id := c.known; id != nil && id.User == "" && id.Mechanism == "" && id.TLS == nil {
		c.known = nil
	}
}

// findIdentity merges flags, environment and profile.
func (c *Connection) findIdentity() (*Identity, error) {
	for _, path := range []*string{&c.PasswordFile, &c.CAFile, &c.CertFile, &c.KeyFile} {
		*path = cli.WithHome(*path)
	}
	found, err := c.ProfileInUse()
	if err != nil {
		return nil, err
	}
	p := cmp.Or(found, &Profile{})
	id := &Identity{Brokers: c.Brokers, Profile: p.Name, User: cmp.Or(c.As, p.User), Mechanism: cmp.Or(c.Mechanism, p.Mechanism)}
	if len(id.Brokers) == 0 {
		id.Brokers = p.Brokers
	}
	if len(id.Brokers) == 0 {
		id.Brokers = []string{cmp.Or(c.localBroker, defaultBroker)}
	}
	if id.TLS, err = c.TLSConfig(p); err != nil {
		return nil, err
	}
	if id.User == "" && id.Mechanism != OAuthBearer {
		return id, nil
	}
	id.Mechanism = strings.ToUpper(id.Mechanism)
	if _, err := id.login(); err != nil {
		return nil, err
	}
	id.Password, err = c.password(id.User, p)
	id.passwordIsVariable = c.PasswordFile == "" && c.passwordInVariable(id.User) != ""
	return id, err
}

// variable returns an environment variable, unless the environment is about another cluster.
func (c *Credentials) variable(name string) string {
	if c.Second {
		return ""
	}
	return os.Getenv(name)
}

// passwordInVariable returns BALSA_PASSWORD, or "" if BALSA_USER names another user.
func (c *Credentials) passwordInVariable(user string) string {
	if cmp.Or(c.variable("BALSA_USER"), user) != user {
		return ""
	}
	return c.variable("BALSA_PASSWORD")
}

// password returns the password of a user.
func (c *Credentials) password(user string, p *Profile) (string, error) {
	if c.PasswordFile != "" {
		return ReadPassword(c.PasswordFile)
	}
	if password := c.passwordInVariable(user); password != "" {
		return password, nil
	}
	if password := p.PasswordOf(user); password != "" {
		return password, nil
	}
	ask := c.AskPassword
	if ask == nil {
		ask = askPassword
	}
	return ask(user)
}

// ReadPassword reads a file with a password. The line end after it is not part of it.
func ReadPassword(name string) (string, error) {
	text, err := cli.ReadTextFile(name)
	if err != nil {
		return "", cli.Usagef("", "password file: %w", err)
	}
	password := strings.TrimRight(string(text), "\r\n")
	if password == "" {
		return "", cli.Usagef("", "password file %s is empty", name)
	}
	return password, nil
}

const passwordHint = "set BALSA_PASSWORD, or name a file with --password-file; `balsa profile save` keeps it for later"

func askPassword(user string) (string, error) {
	password, err := cli.AskSecret("Password of " + user)
	if err != nil {
		return "", cli.Usagef(passwordHint, "there is no password for user %s: %w", user, err)
	}
	return password, nil
}

// TLSConfig returns nil if the connection is to be plaintext.
func (c *Connection) TLSConfig(p *Profile) (*tls.Config, error) {
	certFile, keyFile := cmp.Or(c.CertFile, p.File(p.CertFile)), cmp.Or(c.KeyFile, p.File(p.KeyFile))
	if c.CertFile != "" { // with the key of the same source
		keyFile = cmp.Or(c.KeyFile, c.CertFile)
	}
	on := c.TLS || p.TLS || c.CAFile != "" || p.CA != "" || certFile != ""
	if text := c.variable("BALSA_TLS"); text != "" && !on { // may be set, but empty
		var err error
		if on, err = cli.ParseBool(text); err != nil {
			return nil, cli.Usagef("", "BALSA_TLS: %w", err)
		}
	}
	if !on && c.variable("BALSA_TLS") == "" {
		return c.localTLS(p), nil
	}
	if !on {
		return nil, nil
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, ClientSessionCache: tls.NewLRUClientSessionCache(0)}
	switch {
	case c.CAFile != "":
		text, err := cli.ReadTextFile(c.CAFile)
		if err != nil {
			return nil, cli.Usagef("", "--ca-file: %w", err)
		}
		if config.RootCAs, err = certificates(text); err != nil {
			return nil, cli.Usagef("name a file with the CA certificate, in PEM format",
				"--ca-file %s: %w", c.CAFile, err)
		}
	case p.CA != "":
		var err error
		if config.RootCAs, err = certificates([]byte(p.CA)); err != nil {
			return nil, cli.Usagef("", "profile %s: ca: %w", p.Path, err)
		}
	}
	if certFile != "" {
		pair, err := tls.LoadX509KeyPair(certFile, cmp.Or(keyFile, certFile))
		if err != nil {
			return nil, cli.Usagef(
				"--cert-file and --key-file name the two parts of a client certificate, in PEM format",
				"client certificate: %w", err)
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
	SCRAM256    = "SCRAM-SHA-256"
	SCRAM512    = "SCRAM-SHA-512"
	Plain       = "PLAIN"
	OAuthBearer = "OAUTHBEARER"
)

// login returns the SASL mechanism of the identity, or nil if it has none.
func (id *Identity) login() (sasl.Mechanism, error) {
	login := scram.Auth{User: id.User, Pass: id.Password}
	switch id.Mechanism {
	case "":
		return nil, nil
	case SCRAM512:
		return login.AsSha512Mechanism(), nil
	case SCRAM256:
		return login.AsSha256Mechanism(), nil
	case Plain:
		return plain.Auth{User: id.User, Pass: id.Password}.AsMechanism(), nil
	case OAuthBearer:
		return oauth.Auth{Token: id.Password}.AsMechanism(), nil
	}
	return nil, cli.Usagef("", "mechanism %q: want SCRAM-SHA-512, SCRAM-SHA-256, PLAIN or OAUTHBEARER", id.Mechanism)
}

// LogsIn reports whether the identity has a user or a token.
func (id *Identity) LogsIn() bool { return id.User != "" || id.Mechanism != "" }
