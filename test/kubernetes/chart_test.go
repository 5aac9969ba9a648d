//go:build kubernetes

package kubernetes

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// All pods share this volume, which a cluster of one machine allows.
const archiveClaim = `{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: archive},
  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}`

const secureValues = `
settings: {secure: true, sqs-listen: ":9324", archive: /archive/first, backup: true}
external: {type: NodePort}
ingress: {console: console.example.com, sqs: sqs.example.com}
extraNames: ["*.apps.example.com"]
volumes: [{name: archive, persistentVolumeClaim: {claimName: archive}}]
volumeMounts: [{name: archive, mountPath: /archive}]
`

// TestSecureCluster follows one cluster through its life. A client outside keeps its first credentials.
func TestSecureCluster(t *testing.T) {
	t.Parallel()
	r := newRelease(t)
	r.must(r.kubectlWith("---\n"+archiveClaim, "apply -f -"))
	r.must(r.install(secureValues, wait))
	r.healthy("balsa-2", 3)
	r.says("0 0 0")(r.kubectl("get pods -l balsa/set -o jsonpath={..containerStatuses[0].restartCount}"))
	console, o := r.exposeConsole(), r.outside()
	for _, name := range []string{
		"balsa", "balsa." + r.namespace + ".svc.cluster.local", "sqs.example.com", "a.apps.example.com",
	} {
		r.says("status 200")(get(t.Context(), console, "https://"+name+"/readyz", o.roots))
	}
	r.must(r.balsa("balsa-1", "topic create orders --partitions 6"))

	t.Log("a node withdraws, because a file of its volume is gone; then the volume is lost")
	o.writing(func() {
		r.removeFile("balsa-0", "stable.db")
		r.await("failed liveness probe", func() (string, error) { return r.kubectl("events --for pod/balsa-0") })
		r.loseVolume("balsa-0")
		r.healthy("balsa-0", 3)
	})
	o.readAll()

	t.Log("the cluster grows")
	o.writing(func() {
		r.says("cluster add 3 4")(r.upgrade("--set nodes=5" + wait))
		r.must(r.balsa("balsa-4", "cluster add 3 4"))
		r.healthy("balsa-3", 5)
	})
	o.readAll()
	r.says("would stop node 3")(r.upgrade("--set nodes=3"))

	t.Log("the cluster is lost and restored")
	r.awaitBackup("/archive/first")
	r.uninstall()
	restore := "--set restore.from=/archive/first,settings.archive=/archive/"
	r.must(r.install(secureValues, restore+"second"+wait))
	r.healthy("balsa-0", 3)
	o.readAll()
	r.says("status")(get(t.Context(), o.machine+":31088", "https://sqs.example.com/", o.roots))

	t.Log("a second attempt has the archive of the first by mistake")
	r.uninstall()
	r.must(r.install(secureValues, restore+"second"))
	r.await("another, empty archive", func() (string, error) { return r.kubectl("logs balsa-0") })
	r.must(r.helm("", "uninstall balsa"+wait+"--cascade foreground"))
	r.must(r.install(secureValues, restore+"third"+wait))
	o.readAll()

	t.Log("the restored cluster grows, and shrinks again")
	o.writing(func() {
		r.must(r.upgrade("--set nodes=4" + wait))
		r.must(r.balsa("balsa-0", "cluster add 3"))
		r.must(r.balsa("balsa-0", "cluster drain 3"))
		r.must(r.balsa("balsa-0", "cluster remove 3"))
		r.must(r.upgrade("--set nodes=3,removed={3}" + wait))
		r.healthy("balsa-0", 3)
	})
	o.readAll()
}

// awaitBackup returns when a backup has all that was written so far.
func (r *release) awaitBackup(archive string) {
	r.Helper()
	now := time.Now().UTC().Format(time.RFC3339Nano)
	r.await(`"complete": true`, func() (string, error) {
		return r.balsa("balsa-0", "backup verify -o json --from "+archive+" --at "+now)
	})
}

// TestOpenCluster begins with one node, which must not be outvoted by two new ones.
func TestOpenCluster(t *testing.T) {
	t.Parallel()
	r := newRelease(t)
	r.must(r.install("{nodes: 1, allowAnonymous: true, ingress: {console: console.example.com}}", wait))
	r.must(r.kubectlWith("a\nb\n", "exec -i balsa-0 -- balsa produce orders"))
	console := r.exposeConsole()
	for name, want := range map[string]string{
		"balsa." + r.namespace + ":9292": "200", "console.example.com": "200", "other.example.com": "421",
	} {
		r.says("status " + want)(get(t.Context(), console, "http://"+name+"/topics", nil))
	}
	r.must(r.upgrade("--set nodes=3" + wait))
	r.must(r.balsa("balsa-2", "cluster add 1 2"))
	r.healthy("balsa-1", 3)

	t.Log("the running cluster is secured")
	r.says("peer-tls=optional")(r.upgrade("--set settings.secure=true"))
	r.must(r.upgrade("--set settings.secure=true,settings.peer-tls=optional" + wait))
	r.must(r.upgrade("--set settings.peer-tls=required" + wait))
	r.healthy("balsa-2", 3)
	r.says("a\nb\n")(r.balsa("balsa-2", "consume orders --exit"))
}

// chartOf returns the folder with the chart of a release.
func (r *release) chartOf(version string) string {
	r.Helper()
	text, err := os.ReadFile("../compat/releases")
	words := strings.Fields(r.must(string(text), err))
	commit, dir := words[slices.Index(words, version)-1], r.TempDir()
	files := r.must(output(r.Context(), "", "git", "-C", "../..", "archive", commit, "deploy/helm"))
	r.must(output(r.Context(), files, "tar", "-x", "-C", dir))
	return filepath.Join(dir, "deploy/helm/balsa")
}

// TestValuesOfEarlierReleases upgrades from the chart of 0.5, whose nodes have made their own CA. Then others join.
func TestValuesOfEarlierReleases(t *testing.T) {
	t.Parallel()
	r := newRelease(t)
	current := r.chart
	version := strings.TrimSuffix(strings.TrimPrefix(filepath.Base(current), "balsa-"), "-chart.tgz")

	r.chart = r.chartOf("0.5")
	r.must(r.install("{nodes: 1, settings: {secure: true}}", "--set image.tag="+version+wait))
	r.must(r.kubectlWith("a\nb\n", "exec -i balsa-0 -- balsa produce orders"))
	r.chart = r.chartOf("0.6")
	r.must(r.upgrade(wait))
	r.chart = current
	r.says("CA is in no Secret")(r.upgrade(wait))
	r.says("NotFound")(r.kubectl("get secret balsa-admin"))
	token := strings.TrimSpace(r.must(r.balsa("balsa-0", "cluster invite")))
	r.must(r.upgrade("--set joined=2,joinToken=" + token + wait))
	r.must(r.balsa("balsa-0", "cluster add 1 2"))
	r.healthy("balsa-0", 3)
	r.says("0 0 0")(r.kubectl("get pods -l balsa/set -o jsonpath={..containerStatuses[0].restartCount}"))
	r.says("change joined instead")(r.upgrade("--set nodes=3"))
	r.says("a\nb\n")(r.balsa("balsa-0", "consume orders --exit"))
}
