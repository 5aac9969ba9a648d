package commands

import (
	"github.com/alecthomas/kong"

	"balsa/cmd/balsa/internal/cli"
)

// helpCmd shows what `balsa COMMAND --help` does.
type helpCmd struct {
	Command []string `arg:"" optional:"" help:"Command to explain (default: all in short)."`
	Man     bool     `help:"Print the help of all commands as a page for man."`
}

// Run prints the help of the command.
func (c *helpCmd) Run(running *kong.Context, std *cli.Streams) error {
	if c.Man {
		v, _ := builtFrom()
		return printManPage(cli.Verbatim(std.Out), running.Model, v)
	}
	command, err := kong.Trace(running.Kong, c.Command)
	if err != nil {
		return err
	}
	if command.Error != nil {
		return usageError(command.Error)
	}
	return command.PrintUsage(false)
}
