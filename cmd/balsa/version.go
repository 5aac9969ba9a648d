package main

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/alecthomas/kong"

	"balsa/cmd/balsa/internal/exit"
	"balsa/cmd/balsa/internal/show"
	"balsa/cmd/balsa/internal/stdio"
)

// version and commit are set by the linker (see the Makefile). A plain `go build` falls back to what
// Go recorded.
var version, commit string

type versionCmd struct {
	show.Format
}

// Run prints the version of the binary.
func (c *versionCmd) Run(std *stdio.Streams) error {
	v, from := builtFrom()
	if c.JSON() {
		return show.JSON(std.Out, map[string]string{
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
func (versionFlag) BeforeReset(app *kong.Kong, std *stdio.Streams) error {
	err := (&versionCmd{}).Run(std)
	app.Exit(int(exit.Report(std.Err, err)))
	return nil
}
