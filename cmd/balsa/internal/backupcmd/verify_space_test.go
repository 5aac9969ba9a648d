package backupcmd

import (
	"fmt"
	"syscall"
	"testing"

	"balsa/cmd/balsa/internal/cli"
)

func TestAFullDiskGetsAHint(t *testing.T) {
	for _, cause := range []error{syscall.ENOSPC, syscall.EDQUOT} {
		if hint, _ := cli.Explain(explainNode(fmt.Errorf("append: %w", cause), "archive")); hint != spaceHint {
			t.Errorf("%v: %q", cause, hint)
		}
	}
}

func TestTheSpaceOfARestoreInWords(t *testing.T) {
	for want, space := range map[string]restoreSpace{
		"a restore needs about 1.0 GiB of disk": {1 << 30, 1 << 30, 1 << 30},
		"a restore needs about 1.0 GiB of disk on the fullest node, or 2.0 GiB on a single node; " +
			"a single node without an archive needs 4.0 GiB": {1 << 30, 2 << 30, 4 << 30},
	} {
		if got := space.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
