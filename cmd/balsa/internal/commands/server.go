package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/alecthomas/kong"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/daemon"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server"
	"balsa/server/config"
	"balsa/server/platform"
	"balsa/server/platform/store"
)

// serverCmd runs a broker. The flags of the group "Settings" are settings of [config.Config] under
// the same name; they are strings here, because parsing and validation belong to one place for all
// sources.
type serverCmd struct {
	Config string `env:"BALSA_CONFIG" type:"existingfile" placeholder:"FILE" help:"YAML file with settings (environment ${env})."`

	DataDir          string `group:"Settings" placeholder:"DIR" help:"Where the logs are kept (default data)."`
	Listen           string `group:"Settings" placeholder:"HOST:PORT" help:"Address for Kafka clients (default localhost:9092)."`
	Advertise        string `group:"Settings" placeholder:"HOST:PORT" help:"Address that clients are told to use (default: --listen)."`
	SQSListen        string `group:"Settings" name:"sqs-listen" placeholder:"HOST:PORT" help:"Address for clients of Amazon SQS, such as localhost:9324 (default: none)."`
	AMQPListen       string `group:"Settings" name:"amqp-listen" placeholder:"HOST:PORT" help:"Address for clients of RabbitMQ (AMQP 0-9-1), such as localhost:5672 (default: none)."`
	AMQPManagement   string `group:"Settings" name:"amqp-management-listen" placeholder:"HOST:PORT" help:"Address for the reading half of RabbitMQ's management API, such as localhost:15672 (default: none)."`
	RegistryListen   string `group:"Settings" name:"registry-listen" placeholder:"HOST:PORT" help:"Address of the schema registry, such as localhost:8081 (default: none)."`
	AdminListen      string `group:"Settings" placeholder:"HOST:PORT" help:"Address for probes, metrics and administrators, or none (default localhost:9292, if that is free)."`
	Listeners        string `group:"Settings" placeholder:"NAME://HOST:PORT,..." help:"Several addresses for clients, in place of --listen; options follow, such as protocol=SASL_SSL and advertise=HOST:PORT."`
	TLSCert          string `group:"Settings" name:"tls-cert" placeholder:"FILE" help:"Certificate chain in PEM: clients connect with TLS."`
	TLSKey           string `group:"Settings" name:"tls-key" placeholder:"FILE" help:"Private key of --tls-cert in PEM."`
	NodeID           string `group:"Settings" name:"node-id" placeholder:"N" help:"Id of this node in the cluster (default 1)."`
	PeerListen       string `group:"Settings" placeholder:"HOST:PORT" help:"Address for the other nodes (default: this node's entry in --peers)."`
	Peers            string `group:"Settings" placeholder:"ID@HOST:PORT,..." help:"All nodes of the cluster, this one included; none: a single node."`
	Join             string `group:"Settings" placeholder:"HOST:PORT,..." help:"Peer addresses of a cluster that this node joins if it has no data."`
	Rack             string `group:"Settings" placeholder:"NAME" help:"Rack or zone of this node; replicas spread over racks."`
	AutoCreateTopics bool   `group:"Settings" negatable:"" help:"Create a topic when a client first uses it (default true)."`
	NumPartitions    string `group:"Settings" placeholder:"N" help:"Partitions of a topic that is created without a number (default 1)."`
	Secure           bool   `group:"Settings" negatable:"" help:"TLS, users and ACLs; the cluster makes its own certificates, see docs/security.md."`
	Archive          string `group:"Settings" placeholder:"PLACE" help:"Where old segments and the backup go: s3://bucket/prefix or a folder, see docs/archive.md."`
	ArchiveAfter     string `group:"Settings" placeholder:"DURATION" help:"Records of this age leave the disks, and are read from --archive."`
	Backup           bool   `group:"Settings" negatable:"" help:"Keep a continuous backup in --archive."`
	LogLevel         string `group:"Settings" placeholder:"LEVEL" help:"debug, info, warn or error (default info)."`
	LogFormat        string `group:"Settings" placeholder:"FORMAT" help:"text or json (default text)."`

	Other kong.Plugins `embed:""` // the settings that few people change, see otherSettings

	InContainer bool `help:"Unless settings name the addresses: listen on all interfaces, and tell each client an address that it reaches."`
	PrintConfig bool `help:"Print all settings with their values as YAML and exit."`
}

// otherSettings makes a flag of every setting that serverCmd does not declare, so that no setting
// can be forgotten. They are left out of the help, which would drown in them; --print-config lists
// them.
func otherSettings() kong.Plugins {
	declared := map[string]bool{}
	for field := range reflect.TypeFor[serverCmd]().Fields() {
		declared[daemon.FlagName(field)] = true
	}
	var fields []reflect.StructField
	for _, field := range config.Fields() {
		name := daemon.SettingName(field)
		if declared[name] {
			continue
		}
		kind, extra := reflect.TypeFor[string](), ""
		if field.Type.Kind() == reflect.Bool {
			kind, extra = reflect.TypeFor[bool](), ` negatable:""`
		}
		fields = append(fields, reflect.StructField{
			Name: field.Name, Type: kind,
			Tag: reflect.StructTag(fmt.Sprintf(`name:%q group:"Settings" hidden:""%s`, name, extra)),
		})
	}
	return kong.Plugins{reflect.New(reflect.StructOf(fields)).Interface()}
}

// Help is shown below the flags.
func (c *serverCmd) Help() string {
	return `A server without flags is a working single node that keeps its data in ./data.

Settings come from flags, BALSA_ environment variables (--data-dir is BALSA_DATA_DIR), the YAML file (data-dir: ...)
and defaults, in this order. There are more settings than shown: --print-config lists all, each is a flag too.
SIGINT and SIGTERM stop the server gracefully: leadership moves away first.

One node of three:
  balsa server --node-id 1 --data-dir data/1 --listen 127.0.0.1:19092 \
    --peers 1@127.0.0.1:19192,2@127.0.0.1:19193,3@127.0.0.1:19194`
}

// Run serves until the context ends.
func (c *serverCmd) Run(ctx context.Context, std *cli.Streams, parsed *kong.Context) error {
	// The logger has its own guard.
	std = &cli.Streams{In: std.In, Out: cli.Verbatim(std.Out), Err: cli.Verbatim(std.Err)}
	cfg, initial, sources, err := c.load(settingFlags(parsed))
	if err != nil {
		return err
	}
	if c.PrintConfig {
		return errors.Join(printConfig(std.Out, cfg), initial.print(std.Out))
	}
	logger := daemon.NewLogger(std.Err, cfg.LogLevel, cfg.LogFormat)
	machine := platform.OS()
	running, err := server.WithProtections(machine, cfg)
	if err != nil {
		return startError(cfg, err)
	}
	sources.LogUnused(logger, &running)
	for _, note := range initial.notes {
		logger.Warn("ignored an option of the configuration", "reason", note)
	}
	daemon.Prepare(logger)
	defer runtime.KeepAlive(daemon.Ballast())
	password, err := takeSecrets(ctx, &running, logger)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { daemon.TellSystemd(daemon.ServiceStops, logger) })()
	machine.UnknownAddress = sources.GuessesAddress()
	for {
		err := runOnce(ctx, std, machine, cfg, initial, password, logger)
		switch {
		case ctx.Err() != nil:
			return err
		case errors.Is(err, raft.ErrForgot):
			logger.Warn("starting again as a joiner: the other nodes will rebuild this one", "data-dir", cfg.DataDir)
		case errors.Is(err, server.ErrSettingsChanged):
			logger.Info("starting again, to follow the settings of the cluster")
		default:
			return err
		}
	}
}

// runOnce runs one server until it ends.
func runOnce(ctx context.Context, std *cli.Streams, machine platform.Platform, cfg config.Config,
	initial *initialConfig, adminPassword string, logger *slog.Logger,
) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	srv, err := server.NewOn(machine, cfg, logger)
	if err != nil {
		return startError(cfg, err)
	}
	if cfg, err = server.WithProtections(machine, cfg); err != nil {
		return startError(cfg, errors.Join(err, srv.Close()))
	}
	if err := storeAdminPassword(cfg.DataDir, adminPassword); err != nil {
		return startError(cfg, errors.Join(err, srv.Close()))
	}
	srv.Version, _ = builtFrom()
	srv.StartWith(initial.Initial)
	fresh := begun(cfg, std.Err, logger)
	if fresh != nil {
		fresh.invite()
	}
	go func() {
		hasMetadata := func() bool { return len(srv.Image().Brokers) > 1 } // one: the node ran alone so far
		if !awaitReady(ctx, srv.Ready(), hasMetadata, cfg, logger) {
			return
		}
		console := consoleURL(cfg, srv.AdminAddr())
		logPlaces(logger, cfg, console)
		if fresh == nil {
			greet(std.Err, cfg, console)
		} else if fresh.awaitAdmin(ctx) {
			fresh.introduce(addressesOf(srv, &cfg))
		}
	}()
	err = srv.Run(ctx)
	return cmp.Or(initial.mistake(err), startError(cfg, err))
}

// load reads the configuration. It reads the file only once, because the file may be a pipe.
func (c *serverCmd) load(flags map[string]any) (config.Config, *initialConfig, *daemon.Sources, error) {
	fromFile, sources, err := c.gather(flags)
	if err != nil {
		return config.Config{}, nil, nil, err
	}
	cfg, err := sources.Merge()
	if err != nil {
		return cfg, nil, nil, err
	}
	initial, err := mergeInitial(fromFile, os.Environ(), cfg)
	return cfg, initial, sources, err
}

// gather returns the settings of the file, and those of all sources.
func (c *serverCmd) gather(flags map[string]any) (map[string]daemon.GivenValue, *daemon.Sources, error) {
	fromFile, err := daemon.ReadSettingsFile(c.Config)
	if err != nil {
		return nil, nil, err
	}
	sources, err := daemon.GatherSources(fromFile, os.Environ(), flags)
	if err == nil && c.InContainer {
		sources.UseContainerDefaults()
	}
	return fromFile, sources, err
}

// slowStart is the time after which a server that does not serve yet logs the reason.
const slowStart = 3 * time.Second

// awaitReady returns true when the broker serves. A node of a cluster serves only when a majority
// of the nodes runs. So it logs the reason for the wait: otherwise the user who starts the first
// node would see nothing. A node that has the metadata has found a majority, and opens its replicas.
func awaitReady(ctx context.Context, ready <-chan struct{}, hasMetadata func() bool, cfg config.Config, logger *slog.Logger) bool {
	timer := time.NewTimer(slowStart)
	defer timer.Stop()
	for {
		select {
		case <-ready:
			daemon.TellSystemd(daemon.ServiceServes, logger)
			return true
		case <-ctx.Done():
			return false
		case <-timer.C:
			if cfg.HasPeers() {
				daemon.TellSystemd(daemon.ServiceWaits, logger)
			}
			if len(cfg.Peers) > 1 && !hasMetadata() {
				logger.Warn("not serving yet: waiting for other nodes", "node", cfg.NodeID, "peers", cfg.Peers,
					"needed", "a majority, or all for a new cluster")
			} else {
				logger.Warn("not serving yet: still recovering", "node", cfg.NodeID, "data-dir", cfg.DataDir)
			}
		}
	}
}

// settingFlags returns the settings that were given as flags. The default of a flag that was not
// given must not override the environment or the file.
func settingFlags(parsed *kong.Context) map[string]any {
	settings := map[string]any{}
	for _, flag := range parsed.Flags() {
		if flag.Group != nil && flag.Group.Key == "Settings" && flag.Set {
			settings[flag.Name] = flag.Target.Interface()
		}
	}
	return settings
}

// printConfig writes the configuration in the format of the file.
func printConfig(w io.Writer, cfg config.Config) error {
	text, err := cli.MarshalYAML(cfg)
	if err != nil {
		return fmt.Errorf("write configuration: %w", err)
	}
	// A file that sets these would overrule the cluster with their defaults.
	for line := range strings.Lines(string(text)) {
		if name, _, _ := strings.Cut(line, ":"); server.Remembers(name) && !cfg.Sets(name) {
			line = "# " + line
		}
		if _, err := io.WriteString(w, line); err != nil {
			return err
		}
	}
	return nil
}

// greet prints the addresses and the first commands to try, if standard error is a terminal.
// Otherwise the log lines are enough. console is the URL of the web console, or empty.
func greet(w io.Writer, cfg config.Config, console string) {
	if !greets(w, cfg) {
		return
	}
	brokers := ""
	if cfg.Advertised() != config.Default().Listen {
		brokers = " -b " + cfg.Advertised()
	}
	fmt.Fprintf(w, "\nbalsa serves Kafka clients on %s, data in %s (Ctrl-C stops). Try:\n"+
		"  echo hello | balsa produce greetings%s\n  balsa consume greetings%s\n\n", cfg.Advertised(), cfg.DataDir, brokers, brokers)
	if console != "" {
		fmt.Fprintf(w, "The web console is at %s, the metrics at /metrics there.\n\n", console)
	}
}

// consoleURL returns the address of the web console for a browser, or "" if there is no admin port.
func consoleURL(cfg config.Config, admin string) string {
	host, port, err := net.SplitHostPort(admin)
	if err != nil {
		return ""
	}
	if net.ParseIP(host).IsUnspecified() {
		host, _, _ = net.SplitHostPort(cfg.Advertised())
	}
	scheme := "http://"
	if cfg.ClientListeners()[0].TLS() {
		scheme = "https://"
	}
	return scheme + net.JoinHostPort(cmp.Or(host, "localhost"), port)
}

// logPlaces logs where the data and the web console are, and the addresses of the other front ends.
func logPlaces(logger *slog.Logger, cfg config.Config, console string) {
	dir, _ := filepath.Abs(cfg.DataDir)
	places := []any{"data-dir", cmp.Or(dir, cfg.DataDir), "console", cmp.Or(console, "none")}
	for _, l := range [][2]string{
		{"sqs-listen", cfg.SQSListen},
		{"amqp-listen", cfg.AMQPListen},
		{"amqp-management-listen", cfg.AMQPManagementListen},
		{"registry-listen", cfg.RegistryListen},
	} {
		if l[1] != "" {
			places = append(places, l[0], l[1])
		}
	}
	logger.Info("started", places...)
}

// greets reports whether a person reads the server's output.
func greets(w io.Writer, cfg config.Config) bool {
	return cfg.LogFormat == "text" && cli.IsTerminal(w)
}

// startError adds hints to common errors of a start.
func startError(cfg config.Config, err error) error {
	if err == nil {
		return nil
	}
	hint := ""
	pathError, _ := errors.AsType[*fs.PathError](err)
	foreign := pathError != nil && pathError.Op == "open" && !strings.HasPrefix(filepath.Clean(pathError.Path), filepath.Clean(cfg.DataDir))
	_, listens := errors.AsType[*net.OpError](err)
	_, unresolved := errors.AsType[*net.DNSError](err)
	switch {
	case errors.Is(err, server.ErrNoAuthority):
		hint = joinHint
	case errors.Is(err, store.ErrSettings):
		hint = "see docs/archive.md"
	case errors.Is(err, syscall.EADDRINUSE):
		hint = "another process listens there, maybe another balsa; choose another address with " +
			"--listen, --peer-listen, --sqs-listen, --amqp-listen, --amqp-management-listen, " +
			"--registry-listen or --admin-listen"
	case listens && unresolved && daemon.InImage(os.Environ()):
		hint = "a listener's host must be a name of this container; without a host, as in :9092, it has all addresses"
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		hint = "this machine does not have that address; use --listen 0.0.0.0:PORT with --advertise HOST:PORT"
	case foreign && errors.Is(err, os.ErrPermission) && daemon.InImage(os.Environ()):
		hint = fmt.Sprintf("the server runs as user %d, who must be able to read %s", os.Getuid(), pathError.Path)
	case foreign && (errors.Is(err, os.ErrPermission) || errors.Is(err, os.ErrNotExist)):
		hint = "check " + pathError.Path + ", which a setting names; a path begins at the directory in which the server starts"
	case listens && errors.Is(err, os.ErrPermission):
		hint = "a port below 1024 needs the right CAP_NET_BIND_SERVICE; choose a higher one"
	case errors.Is(err, os.ErrPermission):
		hint = ownerHint(cfg.DataDir)
	case errors.Is(err, syscall.EROFS):
		hint = cfg.DataDir + " is read-only: mount a writable volume there, or choose another directory with --data-dir"
	case errors.Is(err, syscall.ENOSPC):
		hint = "the disk of " + cfg.DataDir + " is full"
	case errors.Is(err, vfs.ErrLocked):
		hint = "another balsa uses that data directory; stop it, or choose another with --data-dir"
	case pathError != nil:
		hint = "choose another directory with --data-dir"
	}
	return cli.Failf(hint, "%w", err)
}

// ownerHint is the remedy for a data directory that the server may not write to.
func ownerHint(dataDir string) string {
	if daemon.InImage(os.Environ()) {
		return fmt.Sprintf("the server runs as user %d: on the host, run `chown -R %[1]d FOLDER` "+
			"for the folder that is mounted at %s, or mount a new volume", os.Getuid(), dataDir)
	}
	return fmt.Sprintf("check the permissions of %s, which user %d must own, "+
		"or choose another directory with --data-dir", dataDir, os.Getuid())
}
