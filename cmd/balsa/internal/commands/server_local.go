package commands

import (
	"os"
	"path"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/daemon"
	"balsa/server/config"
)

// This file lets a command find the server beside it. It reads the same settings as that server.

// containerCommand returns the command line of the container's first process. Outside balsa's
// image it returns nil.
func containerCommand() []string {
	if !daemon.InImage(os.Environ()) {
		return nil
	}
	line, _ := os.ReadFile("/proc/1/cmdline") // without it, the environment has to do
	return strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")
}

// serverFlags returns the words after `balsa server` in a command line. Other words may come
// first, as with `docker run --init`. For another program it returns the flags of the image's command.
func serverFlags(line []string) []string {
	if i := slices.Index(line, "server"); i > 0 && path.Base(line[i-1]) == "balsa" {
		return line[i+1:]
	}
	if line != nil {
		return []string{"--in-container"}
	}
	return nil
}

// localConfig returns the configuration of a server that has this process's environment and the
// flags in a command line.
func localConfig(line []string) (config.Config, error) {
	command := &serverCmd{Other: otherSettings()}
	parser, err := kong.New(command, kong.NoDefaultHelp(), cli.Durations())
	if err != nil {
		return config.Config{}, err
	}
	parsed, err := parser.Parse(joinNegative(serverFlags(line)))
	if err != nil {
		return config.Config{}, err
	}
	if info, err := os.Stat(command.Config); err != nil || !info.Mode().IsRegular() {
		command.Config = "" // the server has emptied a pipe
	}
	_, sources, err := command.gather(settingFlags(parsed))
	if err != nil {
		return config.Config{}, err
	}
	return sources.Merge()
}

// useLocalServer points a client command in the image at the server of its container. Without such
// a server, the command keeps its defaults.
func useLocalServer(command *kong.Context) {
	client, ok := command.Selected().Target.Addr().Interface().(interface{ UseLocalServer(*config.Config) })
	if line := containerCommand(); ok && line != nil {
		if server, err := localConfig(line); err == nil {
			client.UseLocalServer(&server)
		}
	}
}
