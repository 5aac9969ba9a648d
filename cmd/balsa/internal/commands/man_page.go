package commands

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

// manual writes the help of all commands as one page for man(1), see man(7) for its format.
type manual struct {
	strings.Builder
	commands []*kong.Node
	shared   map[string]bool // flags that many commands have, by their help; they are described once
}

// sharedFrom is the number of commands from which on a flag is described once for all.
const sharedFrom = 10

const exitStatus = "0: done. 1: failed, or the cluster is unhealthy. 2: wrong usage. 3: no broker answered. " +
	"4: no message came.\n130: interrupted before the work was done. 141: the reader of the output has ended."

func newManual(app *kong.Application) *manual {
	m := &manual{commands: app.Leaves(true), shared: map[string]bool{}}
	count := map[string]int{}
	for _, command := range m.commands {
		for _, flag := range command.Flags {
			count[flag.Help]++
			m.shared[flag.Help] = count[flag.Help] >= sharedFrom
		}
	}
	return m
}

// printManPage writes the help of all commands as a page for man.
func printManPage(w io.Writer, app *kong.Application, version string) error {
	m := newManual(app)
	fmt.Fprintf(m, ".TH BALSA 1 \"\" \"balsa %s\" \"balsa\"\n", escaped(version))
	m.section("NAME", `balsa \- distributed log and message queue for clients of Kafka, SQS and RabbitMQ`)
	m.section("SYNOPSIS", ".B balsa\n.I command\n[flags]")
	m.section("DESCRIPTION", "")
	m.text(app.Help)
	m.section("COMMANDS", "")
	for _, command := range m.commands {
		m.command(command)
	}
	m.section("COMMON FLAGS", "Most commands have these flags.")
	m.flags(m.commonFlags(app))
	m.section("EXIT STATUS", exitStatus)
	_, err := io.WriteString(w, m.String())
	return err
}

func (m *manual) section(name, text string) {
	fmt.Fprintf(m, ".SH %s\n", name)
	if text != "" {
		fmt.Fprintln(m, text)
	}
}

func (m *manual) command(command *kong.Node) {
	fmt.Fprintf(m, ".SS balsa %s\n", escaped(command.Summary()))
	m.text(command.Help)
	if command.Detail != "" {
		m.text("\n" + command.Detail)
	}
	for _, argument := range command.Positional {
		m.item(argument.Summary(), argument.Help)
	}
	m.flags(m.ownFlags(command))
}

func (m *manual) flags(flags []*kong.Flag) {
	for _, flag := range flags {
		m.item(flag.String(), flag.Help)
	}
}

// ownFlags returns the flags of a command that are not common.
func (m *manual) ownFlags(command *kong.Node) []*kong.Flag {
	notOwn := func(f *kong.Flag) bool { return f.Hidden || m.shared[f.Help] }
	return slices.DeleteFunc(slices.Clone(command.Flags), notOwn)
}

// commonFlags returns each shared flag as the first command has it.
func (m *manual) commonFlags(app *kong.Application) (flags []*kong.Flag) {
	seen := map[string]bool{}
	for _, command := range append([]*kong.Node{app.Node}, m.commands...) {
		for _, flag := range command.Flags {
			if (m.shared[flag.Help] || command == app.Node) && !flag.Hidden && !seen[flag.Help] {
				flags, seen[flag.Help] = append(flags, flag), true
			}
		}
	}
	return flags
}

func (m *manual) item(name, text string) {
	fmt.Fprintf(m, ".TP\n.B %s\n%s\n", escaped(name), escaped(text))
}

// text writes paragraphs. Indented lines are examples and stay as they are, as in the help.
func (m *manual) text(text string) {
	example := false
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		indented := strings.HasPrefix(line, " ")
		switch {
		case line == "":
			line = ".PP"
		case indented && !example:
			line = ".nf\n" + escaped(line)
		case !indented && example:
			line = ".fi\n" + escaped(line)
		default:
			line = escaped(line)
		}
		if line != ".PP" {
			example = indented
		}
		fmt.Fprintln(m, line)
	}
	if example {
		fmt.Fprintln(m, ".fi")
	}
}

// escaped protects the characters that have a meaning in the format: backslashes, hyphens, and a
// dot or a quote at the beginning of a line.
func escaped(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`).Replace(text)
	if strings.HasPrefix(text, ".") || strings.HasPrefix(text, "'") {
		text = `\&` + text
	}
	return text
}
