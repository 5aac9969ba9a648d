//go:build kubernetes

package kubernetes

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"
)

// patience only ends a test that hangs.
const patience = 10 * time.Minute

// packaged returns the file in dist that matches a pattern.
func packaged(pattern string) (string, error) {
	files, _ := filepath.Glob(filepath.Join("..", "..", "dist", pattern))
	if len(files) != 1 {
		return "", fmt.Errorf("dist has %d files like %s: run make packages", len(files), pattern)
	}
	return files[0], nil
}

// prepare loads the image into the cluster, and returns the chart.
var prepare = sync.OnceValues(func() (string, error) {
	name, load := os.Getenv("CONTEXT"), strings.Fields(os.Getenv("LOAD"))
	if kind, ok := strings.CutPrefix(name, "kind-"); ok && len(load) == 0 {
		load = []string{"kind", "load", "image-archive", "--name", kind}
	}
	if name == "" || len(load) == 0 {
		return "", errors.New("set CONTEXT to a context of kubectl, and LOAD unless that is a cluster of kind")
	}
	image, err := packaged("balsa-*-image-" + runtime.GOARCH + ".tar")
	if err == nil {
		_, err = output(context.Background(), "", append(load, image)...)
	}
	if err != nil {
		return "", err
	}
	return packaged("balsa-*-chart.tgz")
})

func output(ctx context.Context, input string, command ...string) (string, error) {
	var errs strings.Builder
	c := exec.CommandContext(ctx, command[0], command[1:]...)
	c.Stdin, c.Stderr = strings.NewReader(input), &errs
	out, err := c.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", strings.Join(command, " "), err, out, errs.String())
	}
	return string(out), err
}

// release is the release "balsa" in a namespace of its own, which enforces the level "restricted".
type release struct {
	*testing.T
	namespace, chart string
}

func newRelease(t *testing.T) *release {
	t.Helper()
	r := &release{T: t, namespace: "balsa-test-" + strings.ToLower(rand.Text()[:6])}
	r.chart = r.must(prepare())
	r.must(r.kubectl("create namespace " + r.namespace))
	t.Cleanup(func() {
		if t.Failed() {
			for _, command := range []string{
				"get pods", "events", "logs -l app.kubernetes.io/name=balsa --all-containers --prefix --tail 30",
			} {
				t.Log(r.kubectl(command))
			}
		}
		r.must(r.kubectl("delete namespace " + r.namespace))
	})
	r.must(r.kubectl("label namespace " + r.namespace + " pod-security.kubernetes.io/enforce=restricted"))
	return r
}

func (r *release) must(out string, err error) string {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
	return out
}

// says requires a text in the output or the error of a command.
func (r *release) says(want string) func(string, error) {
	return func(out string, err error) {
		r.Helper()
		if got := fmt.Sprint(out, err); !strings.Contains(got, want) {
			r.Fatalf("want %q in: %s", want, got)
		}
	}
}

// await repeats a command until it prints a text. It polls, because a real cluster has no injected clock.
func (r *release) await(want string, command func() (string, error)) {
	r.Helper()
	for end := time.Now().Add(patience); ; time.Sleep(time.Second) {
		out, err := command()
		if strings.Contains(fmt.Sprint(out, err), want) {
			return
		}
		if time.Now().After(end) {
			r.Fatalf("still no %q in: %s%v", want, out, err)
		}
	}
}

func (r *release) run(input string, program []string, args string) (string, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), patience) // also for the clean-up
	defer cancel()
	program = append(program, os.Getenv("CONTEXT"), "--namespace", r.namespace)
	return output(ctx, input, append(program, strings.Fields(args)...)...)
}

func (r *release) kubectl(args string) (string, error) { return r.kubectlWith("", args) }

func (r *release) kubectlWith(input, args string) (string, error) {
	return r.run(input, []string{"kubectl", "--context"}, args)
}

func (r *release) helm(input, args string) (string, error) {
	return r.run(input, []string{cmp.Or(os.Getenv("HELM"), "helm"), "--kube-context"}, args)
}

// small lets five nodes fit on a machine with two cores.
const small = " --set resources.requests.cpu=20m,resources.requests.memory=64Mi,storage.size=1Gi "

const wait = " --wait --timeout 9m "

func (r *release) install(values, flags string) (string, error) {
	return r.helm(values, "install balsa "+r.chart+" --values -"+small+flags)
}

func (r *release) upgrade(flags string) (string, error) {
	return r.helm("", "upgrade balsa "+r.chart+" --reset-then-reuse-values "+flags)
}

// balsa runs a command in a pod.
func (r *release) balsa(pod, args string) (string, error) {
	return r.kubectl("exec " + pod + " -- balsa " + args)
}

// healthy requires that the chart's own test passes, and that a command in the pod finds all nodes.
func (r *release) healthy(pod string, nodes int) {
	r.Helper()
	r.must(r.kubectl("rollout status statefulset/balsa"))
	r.must(r.helm("", "test balsa"))
	r.must(r.balsa(pod, fmt.Sprint("cluster status --wait 5m --nodes ", nodes)))
}

func (r *release) secret(name, key string) string {
	r.Helper()
	text := r.must(r.kubectl("get secret " + name + " -o jsonpath={.data." + key + "}"))
	value, err := base64.StdEncoding.DecodeString(text)
	return r.must(string(value), err)
}

// loseVolume deletes a pod with its volume.
func (r *release) loseVolume(pod string) {
	r.Helper()
	r.must(r.kubectl("delete pvc data-" + pod + " --wait=false"))
	r.must(r.kubectl("delete pod " + pod))
	r.await("true", func() (string, error) {
		return r.kubectl("get pod " + pod + " -o jsonpath={.status.containerStatuses[0].ready}")
	})
}

// removeFile deletes a file of a pod's volume. The image has no rm, so that happens on the pod's machine: a
// container of kind, or this one.
func (r *release) removeFile(pod, name string) {
	r.Helper()
	volume := r.must(r.kubectl("get pvc data-" + pod + " -o jsonpath={.spec.volumeName}"))
	folder := r.must(r.kubectl("get pv " + volume + " -o jsonpath={.spec.local.path}{.spec.hostPath.path}"))
	command := []string{"rm", filepath.Join(folder, name)}
	if strings.HasPrefix(os.Getenv("CONTEXT"), "kind-") {
		machine := r.must(r.kubectl("get pod " + pod + " -o jsonpath={.spec.nodeName}"))
		command = append([]string{"docker", "exec", machine}, command...)
	}
	r.must(output(r.Context(), "", command...))
}

// uninstall deletes the release and the volumes of its nodes.
func (r *release) uninstall() {
	r.Helper()
	r.must(r.helm("", "uninstall balsa"))
	r.must(r.kubectl("delete pvc -l app.kubernetes.io/instance=balsa"))
}
