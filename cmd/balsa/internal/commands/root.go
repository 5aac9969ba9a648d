// Package commands is the command line of balsa: its parser, and the commands that have no package of their
// own. It is not package main, so that the tests of the other packages can run command lines.
package commands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"

	"github.com/alecthomas/kong"

	"balsa/cmd/balsa/internal/backupcmd"
	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/daemon"
	"balsa/cmd/balsa/internal/doctor"
	"balsa/cmd/balsa/internal/exchangecmd"
	"balsa/cmd/balsa/internal/mirrorcmd"
	"balsa/cmd/balsa/internal/queuecmd"
	"balsa/cmd/balsa/internal/recordcmd"
	"balsa/cmd/balsa/internal/schemacmd"
)

// rootCmd is the whole command line. Each command lives in the file or the package that bears its name.
type rootCmd struct {
	Server       serverCmd            `cmd:"" help:"Run a broker."`
	Topic        topicCmd             `cmd:"" help:"Create, list, describe, alter and delete topics."`
	Produce      recordcmd.ProduceCmd `cmd:"" help:"Send lines of standard input or of a file as records."`
	Consume      recordcmd.ConsumeCmd `cmd:"" help:"Print the records of topics."`
	Queue        queuecmd.Cmd         `cmd:"" help:"Send, receive and acknowledge messages; create and watch queues, redrive their dead letters."`
	Schedule     queuecmd.ScheduleCmd `cmd:"" help:"Send messages to queues at the times of cron lines."`
	Exchange     exchangecmd.Cmd      `cmd:"" help:"Create and bind the exchanges that route messages of AMQP."`
	Policy       exchangecmd.Policy   `cmd:"" help:"Give arguments to all queues and exchanges of AMQP that match a pattern."`
	Schema       schemacmd.Cmd        `cmd:"" help:"List, show, register, check and delete schemas."`
	Import       importCmd            `cmd:"" help:"Take over the definitions of a RabbitMQ, or the schemas of a registry."`
	Mirror       mirrorcmd.Cmd        `cmd:"" help:"Copy Kafka or another balsa with the same offsets, to move in or to keep a standby."`
	Group        groupCmd             `cmd:"" help:"List, describe, reset and delete consumer groups."`
	Cluster      clusterCmd           `cmd:"" help:"Show the health of a cluster; add, drain and remove nodes."`
	Backup       backupcmd.Cmd        `cmd:"" help:"List and verify the backup in an archive, or ask for new snapshots."`
	Archive      backupcmd.ArchiveCmd `cmd:"" help:"Copy an archive to another place or key."`
	Restore      backupcmd.RestoreCmd `cmd:"" help:"Make a new cluster from a backup, or bring a deleted topic back."`
	Doctor       doctor.Cmd           `cmd:"" help:"Find faults between this machine and a cluster, and suggest remedies."`
	Top          topCmd               `cmd:"" help:"Watch the traffic of topics, and how far groups are behind."`
	User         userCmd              `cmd:"" help:"Create, list and delete users and their access keys, and change passwords."`
	ACL          aclCmd               `cmd:"" name:"acl" help:"Say who may do what, and find out why something is allowed or refused."`
	Profile      profileCmd           `cmd:"" help:"Keep addresses and credentials of clusters, so that commands find them."`
	ClientConfig clientConfigCmd      `cmd:"" name:"client-config" help:"Print settings with which other clients connect."`
	Bench        recordcmd.BenchCmd   `cmd:"" help:"Measure throughput and latency."`
	Ready        readyCmd             `cmd:"" help:"Say whether the server on this machine serves clients."`
	Version      versionCmd           `cmd:"" help:"Print the version."`

	Help        helpCmd       `cmd:"" help:"Show the help of a command."`
	Completion  completionCmd `cmd:"" help:"Print a script that completes command lines in a shell."`
	Complete    completeCmd   `cmd:"" hidden:"" help:"Print the words that can come next."`
	ShowVersion versionFlag   `name:"version" help:"Print the version."`
}

// importCmd is `balsa import`.
type importCmd struct {
	RabbitMQ exchangecmd.ImportCmd `cmd:"" name:"rabbitmq" help:"Take over the definitions of a RabbitMQ."`
	Registry schemacmd.ImportCmd   `cmd:"" help:"Copy another schema registry, with the same ids and versions."`
}

// Main runs the command line of the process, and ends the process.
func Main() {
	// The first signal asks for a graceful end through the context. A second one gets the default
	// action, because someone who presses Ctrl-C twice wants the process gone.
	ctx, stop := signal.NotifyContext(context.Background(), cli.Interrupts()...)
	context.AfterFunc(ctx, stop)
	if len(os.Args) > 1 && slices.Contains([]string{"restore", "backup", "archive"}, os.Args[1]) {
		_ = daemon.LimitMemory() // they run in a node's container; outside one there is no limit
	}
	os.Exit(int(Run(ctx, os.Args[1:], cli.ProcessStreams())))
}

// parsed is the panic with which --help and --version end the parsing. kong would call os.Exit,
// which would end a test as well.
type parsed struct{ code int }

// Run executes one command line and returns the exit code of the process.
func Run(ctx context.Context, args []string, std *cli.Streams) (code cli.ExitCode) {
	guarded, outputError := std.Guarded(ctx)
	defer func() {
		if r := recover(); r != nil {
			p, ok := r.(parsed)
			if !ok {
				panic(r)
			}
			code = cli.ExitCode(p.code)
		}
		if err := outputError(); err != nil && code == cli.ExitOK && !errors.Is(err, context.Canceled) {
			code = cli.Report(std.Err,
				cli.Failf("the command did its work, but its output is lost", "write output: %w", err))
		}
	}()
	if len(args) == 0 {
		args = []string{"--help"}
	}
	args = joinNegative(fromKafka(args))
	parser, err := kong.New(&rootCmd{Server: serverCmd{Other: otherSettings()}},
		kong.Name("balsa"),
		kong.Description("A distributed log and message queue for clients of Kafka, SQS and RabbitMQ (AMQP).\n\n"+
			"Run a broker with `balsa server`; every other command is a client of --brokers."),
		kong.Writers(cli.Verbatim(guarded.Out), std.Err),
		kong.Exit(func(code int) { panic(parsed{code}) }),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, FlagsLast: true, WrapUpperBound: 110}),
		kong.BindTo(ctx, (*context.Context)(nil)),
		kong.Bind(guarded),
		cli.Durations(),
		onlyNamedCommand(args),
	)
	if err != nil {
		return cli.Report(std.Err, fmt.Errorf("build command line: %w", err))
	}
	command, err := parser.Parse(args)
	if err != nil && outputError() != nil { // of --help
		return cli.Report(std.Err, err)
	}
	if err != nil {
		return cli.Report(std.Err, usageError(err))
	}
	if err := refuseLongValues(command); err != nil {
		return cli.Report(std.Err, err)
	}
	if !slices.Contains([]string{"server", "complete"}, args[0]) { // the server checks all variables itself
		daemon.WarnOfMisspeltVariables(guarded, os.Environ())
	}
	useLocalServer(command)
	if ctx, err = queuecmd.ResolveNames(ctx, command); err != nil {
		return cli.Report(std.Err, err)
	}
	return execute(ctx, command, std.Err)
}

// execute runs a command, and reports its error.
func execute(ctx context.Context, command *kong.Context, stderr io.Writer) cli.ExitCode {
	ctx, changes := connect.WatchChanges(ctx)
	command.BindTo(ctx, (*context.Context)(nil))
	err := command.Run()
	if err != nil && changes.Unanswered() {
		fmt.Fprintln(stderr, "unknown: the cluster has not answered a change, so that change may be made or not")
	}
	return cli.Report(stderr, err)
}
