package queuecmd

import (
	"slices"

	"github.com/alecthomas/kong"

	"balsa/cmd/balsa/internal/cli"
)

// zeroNotes returns a note for each of the named flags that was given as 0. Package queue reads 0 as
// "not set".
func zeroNotes(command *kong.Context, names ...string) (notes []string) {
	for _, element := range command.Path {
		if f := element.Flag; f != nil && slices.Contains(names, f.Name) && f.Target.IsZero() {
			notes = append(notes, "--"+f.Name+" 0 has no effect: it is the same as leaving the flag out")
		}
	}
	return notes
}

// warnOfZeroVisibility warns of --visibility 0 for received messages, which means "at once" in SQS.
func warnOfZeroVisibility(std *cli.Streams, command *kong.Context) {
	for _, note := range zeroNotes(command, "visibility") {
		cli.Warnf(std, "%s; `balsa queue nack` makes a message visible at once", note)
	}
}
