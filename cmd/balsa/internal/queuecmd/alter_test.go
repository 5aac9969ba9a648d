package queuecmd

import (
	"slices"
	"testing"

	"github.com/alecthomas/kong"

	"balsa/protocol/rules/queueing"
)

// The parser needs a field for each flag, so those are the one list that the rows cannot make.
func TestEachSettingHasItsFlag(t *testing.T) {
	var got, want []string
	for _, f := range kong.Must(new(settingFlags), kong.NoDefaultHelp()).Model.Flags {
		got = append(got, f.Name)
	}
	for _, s := range queueing.Settings {
		if s.Flag != "" {
			want = append(want, s.Flag)
		}
	}
	slices.Sort(got)
	if slices.Sort(want); !slices.Equal(got, want) {
		t.Errorf("`queue alter` has the flags %q, want %q", got, want)
	}
}
