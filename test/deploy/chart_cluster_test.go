//go:build chart

package deploy

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// emptyCluster starts a stand-in for a Kubernetes without objects. It returns the flags with which
// `helm template` asks it, as `helm install` would.
func emptyCluster(t *testing.T) []string {
	answers := map[string]string{
		"/version": `{"major": "1", "minor": "35", "gitVersion": "v1.35.0"}`,
		"/api":     `{"kind": "APIVersions", "versions": ["v1"]}`,

		"/api/v1/namespaces/default/secrets": `{"kind": "SecretList", "apiVersion": "v1", "items": []}`,
	}
	var groups []string
	for version, kinds := range map[string]string{
		"v1": "Secret ConfigMap Service Pod", "apps/v1": "StatefulSet", "policy/v1": "PodDisruptionBudget",
	} {
		var resources []string
		for kind := range strings.FieldsSeq(kinds) {
			resources = append(resources,
				fmt.Sprintf(`{"name": "%ss", "kind": %q, "namespaced": true}`, strings.ToLower(kind), kind))
		}
		path := "/api/v1"
		if group, _, ok := strings.Cut(version, "/"); ok {
			path = "/apis/" + version
			groups = append(groups,
				fmt.Sprintf(`{"name": %q, "versions": [{"groupVersion": %q, "version": "v1"}]}`, group, version))
		}
		answers[path] = fmt.Sprintf(`{"kind": "APIResourceList", "groupVersion": %q, "resources": [%s]}`,
			version, strings.Join(resources, ","))
	}
	answers["/apis"] = `{"kind": "APIGroupList", "groups": [` + strings.Join(groups, ",") + `]}`
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if answers[r.URL.Path] == "" {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, answers[r.URL.Path])
	}))
	t.Cleanup(api.Close)
	dir := t.TempDir()
	t.Setenv("KUBECACHEDIR", dir)
	config := `{apiVersion: v1, kind: Config, current-context: a, contexts: [{name: a, context: {cluster: a}}],
  clusters: [{name: a, cluster: {server: "` + api.URL + `"}}]}`
	if err := os.WriteFile(filepath.Join(dir, "config"), []byte("---\n"+config), 0o600); err != nil {
		t.Fatal(err)
	}
	return []string{"--dry-run=server", "--disable-openapi-validation", "--kubeconfig", filepath.Join(dir, "config")}
}
