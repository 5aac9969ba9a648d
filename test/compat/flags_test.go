//go:build compat

package compat

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Every setting of the last release is there, with its default. Settings are also flags and
// environment variables.
func TestSettings(t *testing.T) {
	binary := current(t)
	withLastRelease(t, func(t *testing.T, r release) {
		now := settings(run(t, "", binary, "server", "--print-config"))
		before := settings(run(t, "", r.binary, "server", "--print-config"))
		for _, name := range slices.Sorted(maps.Keys(before)) {
			if value, ok := now[name]; !ok || value != before[name] {
				t.Errorf("%s: %s, was %s", name, value, before[name])
			}
			// The flag accepts its old default. With --help the server does not start.
			if out, err := attempt(t, "", binary, "server", "--"+name+"="+before[name], "--help"); err != nil {
				t.Errorf("--%s: %v\n%s", name, err, out)
			}
		}
		if len(before) < 30 {
			t.Errorf("found only %d settings", len(before))
		}
	})
}

// settings reads lines of `name: value`. A default that the cluster may replace stands in a comment.
func settings(text string) map[string]string {
	found := map[string]string{}
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(strings.Trim(line, "# \n"), ":"); ok {
			found[name] = strings.Trim(strings.TrimSpace(value), `"`)
		}
	}
	return found
}

// Every command of the last release is there, with its arguments and flags, and their defaults.
func TestCommands(t *testing.T) {
	binary := current(t)
	withLastRelease(t, func(t *testing.T, r release) {
		commands := commandsOf(run(t, "", r.binary, "--help"))
		if len(commands) < 30 {
			t.Errorf("found only the commands %q", commands)
		}
		for _, command := range commands {
			help := append(strings.Fields(command), "--help")
			now, before := run(t, "", binary, help...), run(t, "", r.binary, help...)
			offered := options(now)
			for _, option := range options(before) {
				if !slices.Contains(offered, option) {
					t.Errorf("balsa %s: %s is gone", command, option)
				}
			}
			if required(now) > required(before) {
				t.Errorf("balsa %s needs more arguments than it did", command)
			}
		}
	})
}

// commandLine is a command in the list of `balsa --help`: its words, then its help.
var commandLine = regexp.MustCompile(`(?m)^  ([a-z][a-z-]*(?: [a-z][a-z-]*)*)  `)

func commandsOf(help string) []string {
	var commands []string
	for _, match := range commandLine.FindAllStringSubmatch(help, -1) {
		commands = append(commands, match[1])
	}
	return commands
}

// flagInHelp is a flag at the beginning of a line, with its default unless a placeholder (in
// capitals) stands there.
var flagInHelp = regexp.MustCompile(`(?m)^  (?:(-\w), |    )--(?:\[no-\])?([a-z-]+)(?:=([^\sA-Z]\S*))?`)

// options lists the flags of a help text, each by its long and short name and its default.
func options(help string) []string {
	var found []string
	for _, match := range flagInHelp.FindAllStringSubmatch(help, -1) {
		found = append(found, "--"+match[2])
		if match[1] != "" {
			found = append(found, match[1]+" for --"+match[2])
		}
		if match[3] != "" {
			found = append(found, "--"+match[2]+"="+match[3])
		}
	}
	return found
}

// required counts the arguments that have to be given: <name>, and not [<name>].
func required(help string) int {
	usage, _, _ := strings.Cut(help, "\n")
	return strings.Count(usage, " <")
}
