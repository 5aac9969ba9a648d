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

	"github.com/alecthomas/kong"

	"balsa/cmd/balsa/internal/clientconfig"
	"balsa/cmd/balsa/internal/completion"
	"balsa/cmd/balsa/internal/consume"
	"balsa/cmd/balsa/internal/exit"
	"balsa/cmd/balsa/internal/flagvalue"
	"balsa/cmd/balsa/internal/settings"
	"balsa/cmd/balsa/internal/stdio"
)

// cli is the whole command line. Each command lives in the file that bears its name.
type cli struct {
	Server       serverCmd        `cmd:"" help:"Run a broker."`
	Topic        topicCmd         `cmd:"" help:"Create, list, describe, alter and delete topics."`
	Produce      produceCmd       `cmd:"" help:"Send lines of standard input or of a file as records."`
	Consume      consume.Cmd      `cmd:"" help:"Print the records of topics."`
	Queue        queueCmd         `cmd:"" help:"Send, receive and acknowledge messages; create and watch queues, redrive their dead letters."`
	Group        groupCmd         `cmd:"" help:"List, describe, reset and delete consumer groups."`
	Cluster      clusterCmd       `cmd:"" help:"Show the health of a cluster; add, drain and remove nodes."`
	Doctor       doctorCmd        `cmd:"" help:"Find out what is wrong between this machine and a cluster, and how to mend it."`
	Top          topCmd           `cmd:"" help:"Watch the traffic of topics, and how far groups are behind."`
	User         userCmd          `cmd:"" help:"Create, list and delete users and their access keys, and change passwords."`
	ACL          aclCmd           `cmd:"" name:"acl" help:"Say who may do what, and find out why something is allowed or refused."`
	Profile      profileCmd       `cmd:"" help:"Keep addresses and credentials of clusters, so that commands find them."`
	ClientConfig clientconfig.Cmd `cmd:"" name:"client-config" help:"Print settings with which other clients connect."`
	Bench        benchCmd         `cmd:"" help:"Measure throughput and latency."`
	Ready        readyCmd         `cmd:"" help:"Say whether the server on this machine serves clients."`
	Version      versionCmd       `cmd:"" help:"Print the version."`

	Help        helpCmd              `cmd:"" help:"Show the help of a command."`
	Completion  completion.ScriptCmd `cmd:"" help:"Print a script that completes command lines in a shell."`
	Complete    completion.WordsCmd  `cmd:"" hidden:"" help:"Print the words that can come next."`
	ShowVersion versionFlag          `name:"version" help:"Print the version."`
}

func main() {
	// The first signal asks for a graceful end through the context. A second one gets the default
	// action, because someone who presses Ctrl-C twice wants the process gone.
	ctx, stop := signal.NotifyContext(context.Background(), stdio.Interrupts()...)
	context.AfterFunc(ctx, stop)
	os.Exit(int(run(ctx, os.Args[1:], stdio.OfProcess())))
}

// parsed is the panic with which --help and --version end the parsing. kong would call os.Exit,
// which would end a test as well.
type parsed struct{ code int }

// run executes one command line and returns the exit code of the process.
func run(ctx context.Context, args []string, std *stdio.Streams) (code exit.Code) {
	out := &stdio.CheckedOutput{W: std.Out, Interrupted: ctx.Done()}
	defer func() {
		if r := recover(); r != nil {
			p, ok := r.(parsed)
			if !ok {
				panic(r)
			}
			code = exit.Code(p.code)
		}
		if err := out.Failure(); err != nil && code == exit.OK && !errors.Is(err, context.Canceled) {
			code = exit.Report(std.Err, exit.Failf("the command did its work, but its output is lost", "write output: %w", err))
		}
	}()
	parser, err := kong.New(&cli{Server: serverCmd{Other: otherSettings()}},
		kong.Name("balsa"),
		kong.Description("A Kafka-compatible distributed log with Raft replication.\n\n"+
			"Run a broker with `balsa server`; every other command is a client of --brokers."),
		kong.Writers(out, std.Err),
		kong.Exit(func(code int) { panic(parsed{code}) }),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, FlagsLast: true, WrapUpperBound: 110}),
		kong.BindTo(ctx, (*context.Context)(nil)),
		kong.Bind(std.Guarded(out)),
		flagvalue.Durations(),
	)
	if err != nil {
		return exit.Report(std.Err, fmt.Errorf("build command line: %w", err))
	}
	if len(args) == 0 {
		args = []string{"--help"}
	}
	command, err := parser.Parse(joinNegative(fromKafka(args)))
	if err != nil && out.Failure() != nil { // of --help
		return exit.Report(std.Err, err)
	}
	if err != nil {
		return exit.Report(std.Err, usageError(err))
	}
	if !slices.Contains([]string{"server", "complete"}, args[0]) { // the server checks all variables itself
		settings.WarnOfMisspeltVariables(std.Guarded(out), os.Environ())
	}
	return exit.Report(std.Err, command.Run())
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
		return &exit.Error{Err: err, Code: exit.Usage, Hint: "did you mean --" + optional + "=" + word + "?"}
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
	return &exit.Error{Err: err, Code: exit.Usage, Hint: hint}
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
