package commands

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/alecthomas/kong"

	"balsa/cmd/balsa/internal/cli"
)

// version and commit are set by the linker (see the Makefile). A plain `go build` falls back to what
// Go recorded.
var version, commit string

type versionCmd struct {
	cli.Format
}

// Run prints the version of the binary.
func (c *versionCmd) Run(std *cli.Streams) error {
	v, from := builtFrom()
	if c.JSON() {
		return cli.PrintJSON(std.Out, map[string]string{
			"version": v, "commit": from, "go": runtime.Version(), "os": runtime.GOOS, "arch": runtime.GOARCH,
		})
	}
	fmt.Fprintf(std.Out, "balsa %s (commit %s, %s, %s/%s)\n", v, from, runtime.Version(), runtime.GOOS, runtime.GOARCH)
	return nil
}

// builtFrom returns the version of the binary and the commit of its source.
func builtFrom() (v, from string) {
	v, from = version, commit
	if info, ok := debug.ReadBuildInfo(); ok {
		if info.Main.Version != "(devel)" {
			v = cmp.Or(v, info.Main.Version)
		}
		for _, setting := range info.Settings {
			if setting.Key == "vcs.revision" {
				from = cmp.Or(from, setting.Value)
			}
		}
	}
	return cmp.Or(v, "dev"), cmp.Or(from, "unknown")
}

// versionFlag is --version, which ends the command line like --help.
type versionFlag bool

// BeforeReset runs before the rest of the command line is checked.
func (versionFlag) BeforeReset(app *kong.Kong, std *cli.Streams) error {
	err := (&versionCmd{}).Run(std)
	app.Exit(int(cli.Report(std.Err, err)))
	return nil
}
