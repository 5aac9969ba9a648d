package deploy

import (
	"os/exec"
	"path/filepath"
	"testing"

	"balsa/internal/testenv"
)

func TestVersionCountsFromTheLastRelease(t *testing.T) {
	testenv.Tool(t, "git")
	testenv.Tool(t, "make")
	makefile, err := filepath.Abs("../../Makefile")
	if err != nil {
		t.Fatal(err)
	}
	testenv.DependOn(t, makefile)
	const history = `
		unset MAKEFLAGS $(git rev-parse --local-env-vars)
		export GIT_CONFIG_GLOBAL=/dev/null
		commit() { git add . && git -c user.name=t -c user.email=t@example.com commit -q --allow-empty -m change; }
		release() { echo "$(git rev-parse --short HEAD) $1" >> test/compat/releases; }
		git init -q -b main && mkdir -p test/compat
		commit; release 0.9; commit; release 0.10; commit; commit
	`
	const show = `; echo 'show: ; @printf %s $(VERSION)' | make -s -f "$0" -f - show`
	for _, c := range []struct{ name, prepare, want string }{
		{"clone", "true", "0.10.0+2"},
		{"next release", "release 1.0; commit", "1.0.0+1"},
		{"blank line and comment", `printf '\n# a note\n' >> test/compat/releases`, "0.10.0+2"},
		{"shallow clone", `git clone -q --depth 1 "file://$PWD" shallow; cd shallow`, "0.10.0+0"},
		{"no repository", "rm -rf .git", "0.10.0+0"},
	} {
		shell := exec.CommandContext(t.Context(), "sh", "-ec", history+c.prepare+show, makefile)
		shell.Dir = t.TempDir()
		if out, err := shell.CombinedOutput(); err != nil || string(out) != c.want {
			t.Errorf("%s: got %q, %v; want %s", c.name, out, err, c.want)
		}
	}
}
