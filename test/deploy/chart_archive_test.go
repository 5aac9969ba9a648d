//go:build chart

package deploy

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"balsa/test/fixture"
	"balsa/test/harness"
)

func TestChartServiceAccount(t *testing.T) {
	for values, want := range map[string]string{
		"{}": " []", "{serviceAccount: null, restore: null}": " []", "{serviceAccount: {name: own}}": "own []",
		"{serviceAccount: {create: true, annotations: {role: r}}}": "balsa [{balsa map[role:r]}]",
	} {
		objects := render(t, values)
		var created []any
		for _, account := range objects["ServiceAccount"] {
			created = append(created, account.Metadata)
		}
		if got := fmt.Sprint(objects["StatefulSet"][0].Spec.Template.Spec.ServiceAccount, " ", created); got != want {
			t.Errorf("%s: got %q, want %q", values, got, want)
		}
	}
}

func TestChartVolumesAndRestore(t *testing.T) {
	sets := render(t, `{joined: 1, volumes: [{name: keys, emptyDir: {}}], volumeMounts: [{name: keys, mountPath: /keys}],
  initContainers: [{name: own}], env: [{name: A, value: b}], settings: {archive: /new},
  restore: {from: /old, at: 2026-01-31T08:00:00Z, args: [--partial]}}`)["StatefulSet"]
	for i, want := range []string{"[own restore]", "[own]"} {
		pod := sets[i].Spec.Template.Spec
		var names []string
		for _, c := range pod.InitContainers {
			names = append(names, c.Name)
		}
		if got := fmt.Sprint(names, pod.Volumes, pod.Containers[0].VolumeMounts); got != want+" [{config} {keys}] [{data} {config} {keys}]" {
			t.Fatalf("%s has %s", sets[i].Metadata.Name, got)
		}
	}
	pod := sets[0].Spec.Template.Spec
	server, restore := pod.Containers[0], pod.InitContainers[1]
	if !reflect.DeepEqual(server.Env, restore.Env) || !slices.Equal(server.VolumeMounts, restore.VolumeMounts) ||
		!strings.HasSuffix(fmt.Sprint(restore.Args), "--from=/old --at=2026-01-31T08:00:00Z --partial]") {
		t.Errorf("the restore is %+v", restore)
	}
}

const waitTimeout = 2 * time.Minute

// pods runs the chart's containers as processes, with local addresses and paths.
type pods struct {
	*fixture.Fixture
	binary string
	init   []string // the arguments of the restore
}

func (p *pods) install(name, values string) {
	objects, dir := render(p.T, values), filepath.Join(p.Dir, name)
	c, err := harness.New(harness.Options{Binary: p.binary, Dir: dir, Nodes: 3})
	p.Must(err)
	fixture.Own(p.T, c)
	p.Use(strings.Join(c.Addresses(), ","), harness.Options{})
	p.Cluster = c
	config := filepath.Join(dir, "balsa.conf")
	p.Must(os.WriteFile(config, []byte(objects["ConfigMap"][0].Data["balsa.conf"]), 0o600))
	pairs, peers := []string{"/etc/balsa/balsa.conf", config}, strings.Split(c.Seeds(), ",")
	for i, peer := range peers {
		pairs = append(pairs, fmt.Sprintf("balsa-%d.balsa-nodes.default.svc:9192", i), peer)
	}
	local := func(args []string) []string {
		return strings.Fields(strings.NewReplacer(pairs...).Replace(strings.Join(args, " ")))
	}
	pod := objects["StatefulSet"][0].Spec.Template.Spec
	for _, container := range pod.InitContainers {
		p.init = local(container.Args)
	}
	for i, n := range c.Nodes {
		n.Env = []string{fmt.Sprint("BALSA_NODE_ID=", i), "BALSA_DATA_DIR=" + n.DataDir}
		n.Argv = slices.Concat([]string{p.binary}, local(pod.Containers[0].Args), []string{ // the last flag counts
			"--listen=" + n.Address, "--advertise=" + n.Address, "--peer-listen=" + peers[i], "--admin-listen=none",
		})
	}
}

// start starts a pod, whose restore must print want.
func (p *pods) start(n *harness.Node, want string) {
	p.Helper()
	restore := exec.CommandContext(p.Within(waitTimeout), p.binary, p.init...)
	restore.Env = append(os.Environ(), n.Env...)
	if out, err := restore.CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
		p.Fatalf("the restore of %s: got %v and %s, want %q", n.Name, err, out, want)
	}
	p.Must(n.Start())
}

func (p *pods) balsa(input string, args ...string) string {
	p.Helper()
	return run(p.T, input, p.binary, append(args, "--profile", "none", "--brokers", strings.Join(p.Brokers, ","))...)
}

// TestChartRestores has a pod that is too late for the restore, one that restarts, and one that loses
// its volume.
func TestChartRestores(t *testing.T) {
	t.Parallel()
	p := &pods{Fixture: fixture.New(t, fixture.Options{Name: "chart"})}
	var err error
	p.binary, err = harness.Build(p.Dir)
	p.Must(err)
	from, to := filepath.Join(p.Dir, "archive"), filepath.Join(p.Dir, "archive-2")
	p.install("old", fmt.Sprintf("{settings: {archive: %s, backup: true}}", from))
	p.Must(p.Cluster.Start(p.Within(waitTimeout)))
	p.balsa("a\nb\n", "produce", "orders")
	p.Eventually("the backup has the records", waitTimeout, func(ctx context.Context) error {
		return exec.CommandContext(ctx, p.binary, "backup", "verify", "--from", from, "--topics", "orders").Run()
	})
	p.balsa("", "topic", "create", "later")
	p.Eventually("the backup has gone on", waitTimeout, func(ctx context.Context) error {
		return exec.CommandContext(ctx, p.binary, "backup", "verify", "--from", from, "--topics", "later").Run()
	})
	p.Must(p.Cluster.Close())

	p.install("new", fmt.Sprintf("{settings: {archive: %s, backup: true}, restore: {from: %s}}", to, from))
	nodes := p.Cluster.Nodes
	p.start(nodes[0], "restored node 0")
	p.start(nodes[1], "restored node 1")
	p.Eventually("two nodes use the new archive", waitTimeout, func(context.Context) error {
		_, err := os.Stat(filepath.Join(to, "started"))
		return err
	})
	p.Must(errors.Join(os.RemoveAll(from), os.MkdirAll(nodes[2].DataDir, 0o700),
		os.WriteFile(filepath.Join(nodes[2].DataDir, "restore-unfinished"), nil, 0o600)))
	p.start(nodes[2], "will join")
	p.balsa("", "cluster", "status", "--wait", waitTimeout.String())
	p.balsa("c\n", "produce", "orders")
	p.Must(nodes[1].Stop(waitTimeout))
	p.start(nodes[1], "has the data of a node")
	p.balsa("", "cluster", "status", "--wait", waitTimeout.String())
	p.Must(errors.Join(nodes[0].Kill(), os.RemoveAll(nodes[0].DataDir)))
	p.start(nodes[0], "will join")
	p.Must(p.Cluster.WaitServing(p.Within(waitTimeout)))
	p.balsa("", "cluster", "status", "--wait", waitTimeout.String())
	if got := slices.Sorted(slices.Values(strings.Fields(p.balsa("", "consume", "orders", "--exit")))); fmt.Sprint(got) != "[a b c]" {
		t.Errorf("got the records %q", got)
	}
}
