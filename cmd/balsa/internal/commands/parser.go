package commands

import (
	"errors"
	"os"
	"reflect"
	"regexp"
	"strings"

	"github.com/alecthomas/kong"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/daemon"
	"balsa/cmd/balsa/internal/queuecmd"
)

// onlyNamedCommand leaves the commands that a line does not name out of the parser. To build them all
// takes some 40 ms, which is longer than most commands run.
func onlyNamedCommand(args []string) kong.Option {
	if len(args) > 0 && (args[0] == "help" || args[0] == "complete") { // they describe the others
		return kong.IgnoreFields()
	}
	var ignored []string
	parent := reflect.TypeFor[rootCmd]()
	for _, word := range args {
		var named reflect.Type
		var others []string
		for field := range parent.Fields() {
			if _, isCommand := field.Tag.Lookup("cmd"); !isCommand {
				continue
			}
			if daemon.FlagName(field) == word {
				named = field.Type
			} else {
				others = append(others, field.Name)
			}
		}
		if named == nil {
			break
		}
		if len(others) > 0 {
			ignored = append(ignored, "^"+regexp.QuoteMeta(parent.Name())+`\.(`+strings.Join(others, "|")+")$")
		}
		parent = named
	}
	return kong.IgnoreFields(ignored...)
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
			if element.Flag != nil && element.Flag.Target.Type() == reflect.TypeFor[queuecmd.OptionalName]() {
				optional = element.Flag.Name
			}
		}
		hint = strings.Join(append(words, "--help"), " ")
	}
	text := err.Error()
	if word, ok := strings.CutPrefix(text, "unexpected argument "); ok && optional != "" {
		return &cli.Error{Err: err, Code: cli.ExitUsage, Hint: "did you mean --" + optional + "=" + word + "?"}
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
	if hint == "see `balsa --help`" && daemon.InImage(os.Environ()) {
		hint = "the image runs only balsa, and has no shell: remove another broker's command, " +
			"see docs/containers.md#errors; `balsa --help` lists the commands"
	}
	if strings.HasPrefix(text, "unknown flag") && hint == "see `balsa --help`" {
		hint = "flags follow the command, as in `balsa topic list --brokers localhost:9092`; " + hint
	}
	return &cli.Error{Err: err, Code: cli.ExitUsage, Hint: hint}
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
