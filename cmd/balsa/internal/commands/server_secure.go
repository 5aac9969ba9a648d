package commands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/safetext"
	"balsa/server"
	"balsa/server/auth/clusterca"
	"balsa/server/config"
	"balsa/server/metadata"
)

// newCluster tells the person who began a secure cluster how to use it. Later starts print nothing.
type newCluster struct {
	cfg    config.Config
	out    io.Writer
	logger *slog.Logger
}

// begun returns nil unless the first user has a new password that nobody knows.
func begun(cfg config.Config, out io.Writer, logger *slog.Logger) *newCluster {
	first, renewed := server.AdminPasswordFile(cfg.DataDir), server.NewAdminPasswordFile(cfg.DataDir)
	if !cfg.Secure || !cli.FileExists(first) && !cli.FileExists(renewed) {
		return nil
	}
	return &newCluster{cfg, out, logger}
}

// invite says how the other nodes join. A log must not have the token, so it names the command.
func (n *newCluster) invite() {
	command := "balsa cluster invite --data-dir " + safetext.Word(n.cfg.DataDir)
	if !n.cfg.HasPeers() || hasSecret(authorityVariable) {
		return
	}
	if !greets(n.out, n.cfg) {
		n.logger.Info("other nodes join this cluster with a token", "command", command)
		return
	}
	token, err := newToken(n.cfg.DataDir, inviteTime)
	if err != nil {
		n.logger.Warn("cannot make a join token", "err", err)
		return
	}
	where := "--join " + n.cfg.PeerAddress()
	if len(n.cfg.Peers) > 0 {
		where = "the same --peers"
	}
	fmt.Fprintf(n.out, "\nOther nodes join this cluster with --secure, %s and this token, until %s:\n  export %s=%s\n`%s` prints another one.\n\n",
		where, token.Ends().Local().Format("15:04 on January 2"), joinVariable, token.Text(), command)
}

// awaitAdmin returns true when the server has given the first user its password.
func (n *newCluster) awaitAdmin(ctx context.Context) bool {
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	for cli.FileExists(server.NewAdminPasswordFile(n.cfg.DataDir)) {
		select {
		case <-ctx.Done():
			return false
		case <-ticker.C:
		}
	}
	return true
}

// introduce writes the profile of the first user, so that commands on this machine work at once.
func (n *newCluster) introduce(brokers []string) {
	p, err := n.saveProfile(brokers)
	if err != nil {
		n.logger.Warn("cannot save a profile for the first user", "user", server.Admin, "password-file", server.AdminPasswordFile(n.cfg.DataDir), "err", err)
		return
	}
	name := p.Name
	if !greets(n.out, n.cfg) {
		n.logger.Info("commands on this machine connect as the first user", "user", server.Admin, "profile", name)
		return
	}
	flag := ""
	if used, _ := connect.FindProfile(os.Getenv("BALSA_PROFILE"), nil); used == nil || used.Path != p.Path {
		flag = " " + safetext.Flag("--profile", name)
	}
	fmt.Fprintf(n.out, "\nCommands on this machine connect as the first user of this cluster, %s (profile %s;\n"+
		"`--profile none` ignores it, and `balsa profile remove` deletes it). Try:\n"+
		"  balsa user create alice --save%s\n  balsa acl add --user alice --allow all --topic 'greetings*'%s\n"+
		"  echo hello | balsa produce greetings --as alice%s\n  balsa client-config java --as alice%s\n\n", server.Admin, name, flag, flag, flag, flag)
}

// saveProfile moves the password of the first user from the data directory to a profile. It changes
// no profile of another cluster.
func (n *newCluster) saveProfile(brokers []string) (*connect.Profile, error) {
	file := server.AdminPasswordFile(n.cfg.DataDir)
	password, err := connect.ReadPassword(file)
	if err != nil {
		return nil, err
	}
	var ca []byte
	if l := loginListener(&n.cfg); l.TLS() {
		if ca, err = os.ReadFile(clusterca.In(n.cfg.DataDir).CAFile()); err != nil {
			return nil, err
		}
	}
	// Only a CA that the cluster has made proves that a profile is its own.
	unique := len(ca) > 0 && !hasSecret(authorityVariable)
	p, err := profileFor(brokers, func(p *connect.Profile) bool {
		return p.CA == string(ca) && (unique || p.Has(brokers))
	})
	if err != nil {
		return nil, err
	}
	if old := p.PasswordOf(server.Admin); !unique && old != "" && old != password {
		kept, err := p.KeepCopy()
		if err != nil {
			return nil, err
		}
		n.logger.Info("the profile gets a new password; a copy has the old one", "profile", p.Name, "copy", kept)
	}
	p.Brokers, p.CA = brokers, string(ca)
	p.SetPassword(server.Admin, password)
	if err := p.Write(); err != nil {
		return nil, err
	}
	return p, os.Remove(file)
}

// profileFor returns the saved profile that is the cluster's own, or else a new one with an unused name.
func profileFor(brokers []string, isOwn func(*connect.Profile) bool) (*connect.Profile, error) {
	saved, err := connect.ListProfiles()
	if name := os.Getenv("BALSA_PROFILE"); name != "" {
		path, err := connect.ProfilePath(name)
		if err != nil {
			return nil, err
		}
		if !cli.FileExists(path) {
			return connect.NewProfile(path), nil
		}
		if p, err := connect.ProfileToChange(path); err == nil && isOwn(p) {
			return p, nil
		}
	}
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(saved, isOwn); i >= 0 {
		return saved[i], nil
	}
	name := connect.DefaultProfile
	if slices.ContainsFunc(saved, func(p *connect.Profile) bool { return p.Name == connect.DefaultProfile }) {
		name = strings.NewReplacer(":", "-", "[", "", "]", "").Replace(brokers[0])
	}
	path, err := connect.ProfilePath(name)
	return connect.NewProfile(connect.UnusedProfilePath(path)), err
}

// loginListener returns the listener for the first user: one with SASL, if possible with TLS.
func loginListener(cfg *config.Config) config.Listener {
	listeners := cfg.ClientListeners()
	for _, fits := range []func(config.Listener) bool{
		func(l config.Listener) bool { return l.SASL() && l.TLS() },
		func(l config.Listener) bool { return l.SASL() },
	} {
		if i := slices.IndexFunc(listeners, fits); i >= 0 {
			return listeners[i]
		}
	}
	return listeners[0]
}

// addressesOf returns the addresses of a listener at all brokers, that of this server first.
func addressesOf(srv *server.Server, cfg *config.Config) []string {
	listener := loginListener(cfg)
	first := listener.Name == cfg.ClientListeners()[0].Name
	own := listener.Advertise
	if first {
		own = srv.Addr() // knows the port if the system chose it
	}
	return append([]string{own}, otherAddresses(srv.Image(), listener.Name, first, own)...)
}

// otherAddresses returns the addresses of a listener at the other brokers. A broker that names no
// listeners has only one, which counts as the first.
func otherAddresses(image *metadata.Image, listener string, first bool, own string) []string {
	var addresses []string
	add := func(host string, port int32) {
		if address := net.JoinHostPort(host, strconv.Itoa(int(port))); address != own {
			addresses = append(addresses, address)
		}
	}
	for _, b := range image.Brokers {
		if first && len(b.Endpoints) == 0 {
			add(b.Host, b.Port)
		}
		for _, e := range b.Endpoints {
			if e.Name == listener {
				add(e.Host, e.Port)
			}
		}
	}
	slices.Sort(addresses)
	return addresses
}

// inviteTime is how long a join token is valid if nobody says otherwise.
const inviteTime = time.Hour

func newToken(dataDir string, valid time.Duration) (clusterca.Token, error) {
	ca, err := clusterca.In(dataDir).Load()
	if errors.Is(err, fs.ErrPermission) {
		return clusterca.Token{}, cli.Failf("run the command as the user that the server runs as", "%w", err)
	}
	if err != nil {
		return clusterca.Token{}, err
	}
	if ca == nil {
		return clusterca.Token{}, cli.Failf(
			"name the data directory of a node that was started with --secure, on this machine, with --data-dir",
			"%s is not the data directory of a secure cluster", dataDir)
	}
	return ca.Token(time.Now(), valid)
}

type clusterInviteCmd struct {
	DataDir string        `env:"BALSA_DATA_DIR" default:"data" placeholder:"DIR" help:"Data directory of a node on this machine (default data)."`
	Valid   time.Duration `default:"1h" help:"How long nodes can join with the token."`
}

// Help is shown below the flags.
func (c *clusterInviteCmd) Help() string {
	return `The command runs on a machine with a node of the cluster, and reads the node's data directory. The new node shows the
token to the cluster, after the cluster has proved by its certificate that it is the right one:
  export BALSA_JOIN_TOKEN=...
  balsa server --secure --node-id 4 --listen 10.0.0.4:9092 --peer-listen 10.0.0.4:9192 --join 10.0.0.1:9192
Treat the token like a password: anyone who has it can join until it expires. A node needs it only to join.`
}

// Run prints the token alone on standard output, for scripts.
func (c *clusterInviteCmd) Run(std *cli.Streams) error {
	const longest = 365 * 24 * time.Hour
	if c.Valid <= 0 || c.Valid > longest {
		return cli.Usagef("for example --valid 24h", "--valid %v: want a time of up to a year", c.Valid)
	}
	token, err := newToken(cli.WithHome(c.DataDir), c.Valid)
	if err != nil {
		return err
	}
	if _, err := fmt.Fprintln(std.Out, token.Text()); err != nil {
		return err
	}
	fmt.Fprintf(std.Err, "a node joins with this in %s, until %s\n", joinVariable, token.Ends().Format(time.RFC3339))
	return nil
}
