// Command balsa is the broker and its tools in one binary: `balsa server` serves the Kafka
// protocol, and the other subcommands are clients that speak that protocol to any Kafka-compatible
// cluster.
//
// Exit codes are part of the interface, see [exitCode].
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/alecthomas/kong"
)

// cli is the whole command line. Each command lives in the file that bears its name.
type cli struct {
	Server       serverCmd       `cmd:"" help:"Run a broker."`
	Topic        topicCmd        `cmd:"" help:"Create, list, describe, alter and delete topics."`
	Produce      produceCmd      `cmd:"" help:"Send lines of standard input or of a file as records."`
	Consume      consumeCmd      `cmd:"" help:"Print the records of topics."`
	Queue        queueCmd        `cmd:"" help:"Send, receive and acknowledge messages; create and watch queues, redrive their dead letters."`
	Group        groupCmd        `cmd:"" help:"List, describe, reset and delete consumer groups."`
	Cluster      clusterCmd      `cmd:"" help:"Show the health of a cluster; add, drain and remove nodes."`
	Doctor       doctorCmd       `cmd:"" help:"Find out what is wrong between this machine and a cluster, and how to mend it."`
	Top          topCmd          `cmd:"" help:"Watch the traffic of topics, and how far groups are behind."`
	User         userCmd         `cmd:"" help:"Create, list and delete users and their access keys, and change passwords."`
	ACL          aclCmd          `cmd:"" name:"acl" help:"Say who may do what, and find out why something is allowed or refused."`
	Profile      profileCmd      `cmd:"" help:"Keep addresses and credentials of clusters, so that commands find them."`
	ClientConfig clientConfigCmd `cmd:"" name:"client-config" help:"Print settings with which other clients connect."`
	Bench        benchCmd        `cmd:"" help:"Measure throughput and latency."`
	Ready        readyCmd        `cmd:"" help:"Say whether the server on this machine serves clients."`
	Version      versionCmd      `cmd:"" help:"Print the version."`

	Help        helpCmd       `cmd:"" help:"Show the help of a command."`
	Completion  completionCmd `cmd:"" help:"Print a script that completes command lines in a shell."`
	Complete    completeCmd   `cmd:"" hidden:"" help:"Print the words that can come next."`
	ShowVersion versionFlag   `name:"version" help:"Print the version."`
}

func main() {
	// The first signal asks for a graceful end through the context. A second one gets the default
	// action, because someone who presses Ctrl-C twice wants the process gone.
	ctx, stop := signal.NotifyContext(context.Background(), interrupts()...)
	context.AfterFunc(ctx, stop)
	os.Exit(int(run(ctx, os.Args[1:], processStreams())))
}

// parsed is the panic with which --help and --version end the parsing. kong would call os.Exit,
// which would end a test as well.
type parsed struct{ code int }

// run executes one command line and returns the exit code of the process.
func run(ctx context.Context, args []string, std *streams) (code exitCode) {
	out := &checkedOutput{w: std.out, interrupted: ctx.Done()}
	defer func() {
		if r := recover(); r != nil {
			p, ok := r.(parsed)
			if !ok {
				panic(r)
			}
			code = exitCode(p.code)
		}
		if err := out.failure(); err != nil && code == exitOK && !errors.Is(err, context.Canceled) {
			code = report(std.err, failf("the command did its work, but its output is lost", "write output: %w", err))
		}
	}()
	parser, err := kong.New(&cli{Server: serverCmd{Other: otherSettings()}},
		kong.Name("balsa"),
		kong.Description("A Kafka-compatible distributed log with Raft replication.\n\n"+
			"Run a broker with `balsa server`; every other command is a client of --brokers."),
		kong.Writers(out, std.err),
		kong.Exit(func(code int) { panic(parsed{code}) }),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, FlagsLast: true, WrapUpperBound: 110}),
		kong.BindTo(ctx, (*context.Context)(nil)),
		kong.Bind(std.guarded(out)),
		durationFlags(),
	)
	if err != nil {
		return report(std.err, fmt.Errorf("build command line: %w", err))
	}
	if len(args) == 0 {
		args = []string{"--help"}
	}
	command, err := parser.Parse(joinNegative(fromKafka(args)))
	if err != nil && out.failure() != nil { // of --help
		return report(std.err, err)
	}
	if err != nil {
		return report(std.err, usageError(err))
	}
	if !slices.Contains([]string{"server", "complete"}, args[0]) { // the server checks all variables itself
		warnOfMisspeltVariables(std.guarded(out), os.Environ())
	}
	return report(std.err, command.Run())
}

// usageError turns a parse error into one that names the help of the command that was meant.
func usageError(err error) error {
	hint, optional := "balsa --help", ""
	if parse, ok := errors.AsType[*kong.ParseError](err); ok && parse.Context != nil {
		words := []string{"balsa"}
		for _, element := range parse.Context.Path {
			if element.Command != nil {
				words = append(words, element.Command.Name)
			}
			if element.Flag != nil && element.Flag.Target.Type() == reflect.TypeFor[optionalName]() {
				optional = element.Flag.Name
			}
		}
		hint = strings.Join(append(words, "--help"), " ")
	}
	text := err.Error()
	if word, ok := strings.CutPrefix(text, "unexpected argument "); ok && optional != "" {
		return &commandError{err: err, code: exitUsage, hint: "did you mean --" + optional + "=" + word + "?"}
	}
	if argument, ok := strings.CutPrefix(text, `expected "<`); ok {
		err = errors.New("missing argument <" + strings.TrimSuffix(argument, `"`))
	}
	// kong suggests the nearest flag, but any short flag is near to any other.
	if flag, _, ok := strings.Cut(text, `, did you mean "-h"?`); ok {
		err = errors.New(flag)
	}
	hint = "see `" + hint + "`"
	if strings.HasPrefix(text, "unknown flag --password,") {
		err = errors.New("unknown flag --password: others can read the flags of a process")
		hint = "set BALSA_PASSWORD, name a file with --password-file, or wait for the prompt"
	}
	if flag, ok := strings.CutPrefix(text, "unknown flag "); ok {
		if flag, _, _ = strings.Cut(flag, ","); kafkaHint(flag) != "" {
			err, hint = errors.New("unknown flag "+flag), kafkaHint(flag)+"; "+hint
		}
	}
	if strings.HasPrefix(text, "unknown flag") && hint == "see `balsa --help`" {
		hint = "flags follow the command, as in `balsa topic list --brokers localhost:9092`; " + hint
	}
	return &commandError{err: err, code: exitUsage, hint: hint}
}

// negative matches a number or duration below zero, such as -1 or -1h.
var negative = regexp.MustCompile(`^-\d`)

// joinNegative rewrites `--from -1h` as `--from=-1h`, and `-n -1` as `-n-1`, because the parser
// takes every word that starts with a dash for a flag. No flag is a digit. Words after `--` stay.
func joinNegative(args []string) []string {
	joined := make([]string, 0, len(args))
	for i, arg := range args {
		if arg == "--" {
			return append(joined, args[i:]...)
		}
		last := len(joined) - 1
		switch {
		case last < 0 || !negative.MatchString(arg) || strings.Contains(joined[last], "="):
			joined = append(joined, arg)
		case strings.HasPrefix(joined[last], "--"):
			joined[last] += "=" + arg
		case len(joined[last]) == 2 && joined[last][0] == '-':
			joined[last] += arg
		default:
			joined = append(joined, arg)
		}
	}
	return joined
}

// interrupts returns the signals that end a command gracefully. SIGHUP is one of them, unless nohup
// has made the process ignore it.
func interrupts() []os.Signal {
	signals := []os.Signal{syscall.SIGINT, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) {
		signals = append(signals, syscall.SIGHUP)
	}
	return signals
}
