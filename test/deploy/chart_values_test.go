//go:build chart

package deploy

import (
	"cmp"
	"encoding/base64"
	"os"
	"os/exec"
	"strings"
	"testing"

	"balsa/server/auth/clusterca"
)

// template returns the rendered chart, or helm's error.
func template(t *testing.T, values string) string {
	t.Helper()
	helm := exec.CommandContext(t.Context(), cmp.Or(os.Getenv("HELM"), "helm"),
		"template", "balsa", "../../deploy/helm/balsa", "--values", "-")
	helm.Stdin = strings.NewReader("---\n" + values)
	out, _ := helm.CombinedOutput() // the callers look for the error's text
	return string(out)
}

func TestChartValues(t *testing.T) {
	const (
		open      = "allowAnonymous: true\n"
		own       = "secrets: {admin: a, authority: b}\n"
		sasl      = "ingress: {console: c}\nsettings:\n  sasl-mechanisms: PLAIN\n"
		balancers = open + "external: {type: LoadBalancer, host: 'b-{id}.example', annotations: {name: 'b-{id}'}}"
		placed    = "{imagePullSecrets: [{name: r}], nodeSelector: {a: b}, tolerations: [{key: k}], affinity: {c: d}}"
	)
	for _, c := range []struct {
		values, want string
		times        int
	}{
		{placed, `imagePullSecrets: [{"name":"r"}]`, 2}, // the nodes and the test
		{placed, `nodeSelector: {"a":"b"}`, 2},
		{placed, `tolerations: [{"key":"k"}]`, 2},
		{placed, `affinity: {"c":"d"}`, 1},
		{"zones: true", `zone","whenUnsatisfiable":"DoNotSchedule"`, 1},
		{"zones: true", "BALSA_RACK", 1},
		{"podSecurityContext: {runAsUser: null, runAsGroup: null, fsGroup: null}", "65532", 0},
		{"podSecurityContext: null", "runAsUser: 65532", 2}, // --reuse-values of a chart without it
		{"{extraNames: [a.example], settings: {extra-names: b.example}}", `,a.example,b.example"`, 1},
		{balancers, "advertise=b-$(BALSA_NODE_ID).example:9094", 1},
		{balancers, `{"name":"b-2"}`, 1},
		{balancers, ",b-bootstrap.example", 1},
		{
			open + "external: {type: NodePort, host: localhost, firstNodePort: 30100}",
			"localhost:3010$(BALSA_NODE_ID)", 1,
		},
		{open + "external: {type: NodePort, host: localhost}", "externalTrafficPolicy", 0},
		{open + "external: {type: NodePort}\nsettings: {amqp_listen: ':5672'}", "nodePort: 31087", 1},

		// With the wrong scheme, the liveness probe would restart healthy nodes.
		{"{}", "scheme: HTTP}", 1},
		{"settings: {secure: 'false'}", "scheme: HTTPS}", 0},
		{own + "settings: {secure: 'True'}", "scheme: HTTPS}", 1},
		{"settings: {tls-cert: /c.pem}", "scheme: HTTPS}", 1},
		{"settings: {TLS_cert: /c.pem}", "scheme: HTTPS}", 1},
		{own + "settings: {Secure: 't'}", "scheme: HTTPS}", 1},
		{"env: [{name: BALSA_SECURE, value: 'true'}]", "tcpSocket", 1},

		{"{settings: {secure: true}, secrets: {admin: a, authority: b}}", "kind: Secret", 0},

		{"settings: {secure: true}", "cannot read Secrets back", 1},
		{"{settings: {secure: true}, secrets: {admin: a}}", "cannot read Secrets back", 1},

		{"external: {type: NodePort}", "without logins", 1},
		{"external: {type: LoadBalancer, host: 'b-{id}'}", "without logins", 1},
		{"ingress: {console: c}", "without logins", 1},
		{"{ingress: {sqs: s}, settings: {sqs-listen: ':9324', tls-cert: /c.pem}}", "without logins", 1},
		{"{ingress: {console: c}, env: [{name: BALSA_SECURE, value: 'false'}]}", "without logins", 1},
		{own + "ingress: {console: c}\nsettings: {secure: true}", "kind: Ingress", 1},
		{sasl, "settings.peer-tls: must be set", 1},
		{sasl + "  peer-tls: 'off'", "kind: Ingress", 1},

		{"setting: {secure: true}", "'setting' not allowed", 1},
		{"replicaCount: 5", "'replicaCount' not allowed", 1},
		{"storage: {class: fast}", "'class' not allowed", 1},
		{"allowAnonymous: 'false'", "want null or boolean", 1},
		{"nodes: three", "want null or integer", 1},
		{"external: {type: nodeport}", "must be NodePort or LoadBalancer", 1},
		{"external: {type: LoadBalancer, host: b.example}", "a name for each node", 1},
		{"external: {type: NodePort, firstNodePort: 30001}", "must end in 0", 1},
		{"{nodes: 11, external: {type: NodePort}}", "up to 10 nodes", 1},
		{"{external: {type: NodePort}, env: [{name: BALSA_SECURE, value: 'true'}]}", "must know the protocol", 1},
		{"ingress: {sqs: s.example}", "needs settings.sqs-listen", 1},
		{"restore: {from: /old}", "needs settings.archive", 1},
		{"{restore: {from: /old}, settings: {archive: /old/}}", "is the same as settings.archive", 1},
	} {
		out := template(t, c.values)
		if got := strings.Count(out, c.want); got != c.times || c.times == 0 && strings.HasPrefix(out, "Error") {
			t.Errorf("%s: found %s %d times, want %d, in %.300s", c.values, c.want, got, c.times, out)
		}
	}
}

func TestChartMakesACAThatNodesTake(t *testing.T) {
	secrets := map[string]string{}
	for _, secret := range render(t, "settings: {secure: true}", emptyCluster(t)...)["Secret"] {
		for key, encoded := range secret.Data {
			value, _ := base64.StdEncoding.DecodeString(encoded)
			secrets[key] = string(value)
		}
	}
	ca, err := clusterca.Parse([]byte(secrets["authority.pem"]))
	if err != nil || string(ca.Certificate()) != secrets["ca.crt"] || len(secrets["password"]) < 20 {
		t.Errorf("%v in %v", err, secrets)
	}
}
