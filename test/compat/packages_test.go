//go:build compat

package compat

import (
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"balsa/test/harness"
)

// lost are the names of the first release that 0.2 changed. To undo that would break the
// programs of 0.2. The list is closed, and docs/internals/programs-for-0.1.md has it too.
func lost() []string {
	return []string{
		// Methods that interfaces got.
		"server/coordinator.Group.Replay",
		"server/handler.Controller.DoFor",
		"server/handler.Metadata.InSync",
		"server/handler.OffsetsTopic.ReadOffsetsTopic",
		"server/handler.OffsetsTopic.UnwatchOffsetsTopic",
		"server/handler.OffsetsTopic.WatchOffsetsTopic",
		"server/handler.Partitions.NewWaitingFetch",
		"server/handler.Partitions.ResetWaiter",
		"server/handler.Replica.Changes",
		"server/handler.Replica.Elected",
		"server/handler.Waiter.Wake",
		// Structs that are not comparable.
		"server/cluster.Broker",
		"server/cluster.BrokerRegistered",
		"server/network.ConnectionLimits",
		"server/partition.Produced",
		// A method with a variadic parameter more.
		"server/share.(*Leader).ExpireBelow",
	}
}

// aliased are the names of the first release whose types have moved and left an alias. apidiff takes
// that for a change. testdata/program shows that they still compile.
func aliased() (names []string) {
	for folder, list := range map[string]string{
		"cmd/balsa/sharegroup": "Accept Describe DescribeDecided Gap Kind Member Message New ParseReceipt Place Receipt Reject Release Renew " +
			"Return State States",
		"server/handler": "Broker.ShareMemory ShareAcquiring.Wait SharePartitions.ShareAcknowledge SharePartitions.ShareAcquire Waiter.Offer",
		"server/partition": "(*Partition).ShareAcknowledge (*Partition).ShareAcquire (*Partition).ShareHanded (*Partition).ShareReturn " +
			"(*Partition).ShareState (*Waiter).Offer NewShareMemory ShareAcknowledge ShareAcquire ShareAcquiring ShareChange ShareClaim " +
			"ShareMemory ShareRecords ShareState",
	} {
		for name := range strings.FieldsSeq(list) {
			names = append(names, folder+"."+name)
		}
	}
	return names
}

// Everything that the released packages export is still there, with the same types, and no interface
// has a new method. Only the first release has exceptions.
func TestPackages(t *testing.T) {
	root, err := harness.Root()
	if err != nil {
		t.Fatal(err)
	}
	tool := strings.TrimSpace(run(t, root, "go", "tool", "-modfile=scripts/tools/go.mod", "-n", "apidiff"))
	apidiff := func(t *testing.T, dir string, args ...string) string {
		// With the flags of releases.Build, the compiler finds the packages in its cache.
		flags := "GOFLAGS=" + os.Getenv("GOFLAGS") + " -trimpath -buildvcs=false"
		return run(t, dir, "env", append([]string{"CGO_ENABLED=0", flags, tool, "-m"}, args...)...)
	}
	export := func(t *testing.T, source string) string {
		file := filepath.Join(t.TempDir(), "api")
		apidiff(t, source, "-w", file, ".")
		return file
	}
	now := export(t, root)
	forEachRelease(t, func(t *testing.T, r release) {
		var expected []string
		if r.first(t) {
			expected = slices.Concat(lost(), aliased())
		}
		for line := range strings.Lines(apidiff(t, root, "-incompatible", export(t, r.source), now)) {
			change, isChange := strings.CutPrefix(strings.TrimSpace(line), "- ")
			if !isChange || strings.HasPrefix(change, "./test/") || strings.HasPrefix(change, "package balsa/test/") {
				continue
			}
			name, how, _ := strings.Cut(strings.TrimPrefix(change, "./"), ": ")
			if i := slices.Index(expected, name); i >= 0 && how != "removed" {
				expected = slices.Delete(expected, i, i+1)
			} else {
				t.Errorf("programs no longer compile: %s", change)
			}
		}
		if len(expected) > 0 {
			t.Errorf("these have not changed, so take them off the lists: %v", expected)
		}
	})
}

func TestLostNamesAreDocumented(t *testing.T) {
	page, err := os.ReadFile("../../docs/internals/programs-for-0.1.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range lost() {
		if short := strings.NewReplacer("(*", "", ")", "").Replace(path.Base(name)); !strings.Contains(string(page), "`"+short+"`") {
			t.Errorf("docs/internals/programs-for-0.1.md does not name %s", short)
		}
	}
}
