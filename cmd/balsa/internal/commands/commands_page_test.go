package commands

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/testenv"
)

// TestCommandsPage makes docs/commands.md from the help of the commands; -update rewrites it.
func TestCommandsPage(t *testing.T) {
	t.Parallel()
	parser, err := kong.New(&rootCmd{}, kong.Name("balsa"), cli.Durations())
	if err != nil {
		t.Fatal(err)
	}
	m := newManual(parser.Model)
	var page strings.Builder
	page.WriteString("# Commands\n\n<!-- TestCommandsPage in cmd/balsa/internal/commands generates this page. -->\n\n" +
		"This page has the same text as `balsa COMMAND --help` and `man balsa`. " +
		"Most commands also take the [common flags](#common-flags).\n\n| command | what it does |\n| -- | -- |\n")
	for _, c := range m.commands {
		fmt.Fprintf(&page, "| [%s](#%s) | %s |\n", pathOf(c), strings.ReplaceAll(pathOf(c), " ", "-"), markdown(c.Help))
	}
	page.WriteString("\n## Exit status\n\n" + exitStatus + "\n\n## Common flags\n")
	page.WriteString(flagTable(nil, m.commonFlags(parser.Model)))
	for _, c := range m.commands {
		fmt.Fprintf(&page, "\n## %s\n\n`balsa %s`\n\n%s\n", pathOf(c), c.Summary(), markdown(c.Help))
		page.WriteString(details(c.Detail) + flagTable(c.Positional, m.ownFlags(c)))
	}
	testenv.Golden(t, "../../../../docs/commands.md", page.String())
}

// pathOf returns the words of a command, without its aliases.
func pathOf(c *kong.Node) string {
	if c.Parent.Parent == nil {
		return c.Name
	}
	return pathOf(c.Parent) + " " + c.Name
}

func flagTable(arguments []*kong.Positional, flags []*kong.Flag) string {
	var rows strings.Builder
	add := func(name, help string) {
		fmt.Fprintf(&rows, "| `%s` | %s |\n", strings.ReplaceAll(name, "|", `\|`), markdown(help))
	}
	for _, a := range arguments {
		add(a.Summary(), a.Help)
	}
	for _, f := range flags {
		add(f.String(), f.Help)
	}
	if rows.Len() == 0 {
		return ""
	}
	return "\n| argument or flag | meaning |\n| -- | -- |\n" + rows.String()
}

// details returns the paragraphs of a command's help. Indented lines are examples.
func details(help string) string {
	var text strings.Builder
	kind := ""
	for line := range strings.Lines(help + "\n\n") {
		next := "prose"
		if line == "\n" {
			next = ""
		} else if line[0] == ' ' {
			next = "example"
		}
		if kind == "example" && next != kind {
			text.WriteString("```\n")
		}
		if next != kind {
			text.WriteString(map[string]string{"prose": "\n", "example": "\n```text\n"}[next])
		}
		if kind = next; kind == "example" {
			text.WriteString(strings.TrimLeft(line, " "))
		} else if kind == "prose" {
			text.WriteString(markdown(line))
		}
	}
	return text.String()
}

var codeOrMarkup = regexp.MustCompile("`[^`]*`|[*<|\\\\\\[]")

// markdown escapes the characters of plain text that Markdown would take for markup.
func markdown(text string) string {
	return codeOrMarkup.ReplaceAllStringFunc(text, func(match string) string {
		if match[0] == '`' {
			return strings.ReplaceAll(match, "|", `\|`)
		}
		return `\` + match
	})
}
