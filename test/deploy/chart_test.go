//go:build chart

package deploy

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"balsa/test/harness"
)

// object has the fields of Kubernetes' objects that the tests look at.
type object struct {
	Kind     string
	Metadata struct {
		Name        string
		Annotations map[string]string
	}
	Data map[string]string
	Spec struct {
		Replicas       int
		Ports          []port
		UpdateStrategy struct {
			RollingUpdate struct{ Partition int } `yaml:"rollingUpdate"`
		} `yaml:"updateStrategy"`
		Template struct {
			Metadata any
			Spec     struct {
				Containers     []container
				InitContainers []container `yaml:"initContainers"`
				ServiceAccount string      `yaml:"serviceAccountName"`
				Volumes        []struct{ Name string }
			}
		}
	}
}

type container struct {
	Name         string
	Args         []string
	VolumeMounts []struct{ Name string } `yaml:"volumeMounts"`
	Env          any
	Ports        []port
	StartupProbe struct{ Exec struct{ Command []string } } `yaml:"startupProbe"`
}

type port struct {
	Name          string
	Port          int
	TargetPort    string `yaml:"targetPort"`
	ContainerPort int    `yaml:"containerPort"`
}

func run(t *testing.T, input, program string, args ...string) string {
	t.Helper()
	var errs strings.Builder
	command := exec.CommandContext(t.Context(), program, args...)
	command.Stdin, command.Stderr = strings.NewReader(input), &errs
	out, err := command.Output()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", program, strings.Join(args, " "), err, errs.String())
	}
	return string(out)
}

func balsa(t *testing.T, args ...string) string {
	t.Helper()
	binary, err := harness.Build(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return run(t, "", binary, args...)
}

// render returns the objects of the chart with these values, by their kind.
func render(t *testing.T, values string, flags ...string) map[string][]object {
	t.Helper()
	flags = append([]string{"template", "balsa", "../../deploy/helm/balsa", "--values", "-"}, flags...)
	text := run(t, values, cmp.Or(os.Getenv("HELM"), "helm"), flags...)
	objects := map[string][]object{}
	for document := range strings.SplitSeq(text, "\n---\n") {
		var o object
		if err := yaml.Unmarshal([]byte(document), &o); err != nil {
			t.Fatalf("%v\n%s", err, document)
		}
		objects[o.Kind] = append(objects[o.Kind], o)
	}
	return objects
}

func TestChartRebuildsOnlyALostVolume(t *testing.T) {
	for values, want := range map[string]bool{
		"{}": true, "{env: null}": true, "{settings: {data-dir: /data}}": false,
		"{env: [{name: BALSA_DATA_DIR, value: /data}]}": false, "{settings: {join-if-empty: false}}": false,
	} {
		env := fmt.Sprint(render(t, values)["StatefulSet"][0].Spec.Template.Spec.Containers[0].Env)
		if strings.Contains(env, "BALSA_JOIN_IF_EMPTY") != want {
			t.Errorf("%s: the variables are %s", values, env)
		}
	}
}

func TestChartRestartsOneSet(t *testing.T) {
	for values, want := range map[string]string{
		"{}":                           "[balsa]",
		"{restart: joined}":            "[balsa]",
		"{joined: 2}":                  "[balsa]",
		"{joined: 2, restart: null}":   "[balsa]", // --reuse-values of a chart without it
		"{joined: 2, restart: joined}": "[balsa-joined]",
	} {
		var restarted []string
		for _, set := range render(t, values)["StatefulSet"] {
			if held := set.Spec.UpdateStrategy.RollingUpdate.Partition; held == 0 {
				restarted = append(restarted, set.Metadata.Name)
			} else if held < set.Spec.Replicas {
				t.Errorf("%s: %s holds only %d pods back", values, set.Metadata.Name, held)
			}
		}
		if fmt.Sprint(restarted) != want {
			t.Errorf("%s: an upgrade restarts %v, want %s", values, restarted, want)
		}
	}
}

// A release with a token has nodes that have made their own CA, so it gets no other Secret.
func TestChartTokenRestartsNothing(t *testing.T) {
	before := render(t, "{settings: {secure: true}, joinToken: old}")
	after := render(t, "{settings: {secure: true}, joinToken: abc}")
	if !reflect.DeepEqual(before["StatefulSet"], after["StatefulSet"]) {
		t.Errorf("a token changes the pods to %+v", after["StatefulSet"])
	}
	if secrets := after["Secret"]; len(secrets) != 1 || secrets[0].Data["token"] != "YWJj" {
		t.Errorf("the secrets are %+v", secrets)
	}
}

// The server reads the chart's settings as it reads the same text in a file.
func TestChartSettings(t *testing.T) {
	const settings = `{secure: true, super-users: ["User:ops", "User:CN=ada,O=b"], log-retention-bytes: 10737418240, log-retention-ms: 3d, ` +
		`rack: "007", topics: {clicks: {partitions: 2}, orders: {partitions: 12}}, queues: [jobs]}`
	read := func(text string) string {
		file := filepath.Join(t.TempDir(), "balsa.conf")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return balsa(t, "server", "--config", file, "--print-config")
	}
	rendered := render(t, "secrets: {admin: a, authority: b}\nsettings: "+settings)["ConfigMap"][0].Data["balsa.conf"]
	if got, want := read(rendered), read(settings); got != want {
		t.Errorf("the server reads\n%s\nas\n%s\nwant\n%s", rendered, got, want)
	}
}

func TestChartPorts(t *testing.T) {
	for values, want := range map[string]string{
		"{}": "[9092 9292] [9092 9292 9192]",
		"{settings: {sqs-listen: '0.0.0.0:9324'}}": "[9092 9292 9324] [9092 9292 9324 9192]",
		"{settings: {amqp-listen: ':5672'}}":       "[9092 9292 5672] [9092 9292 5672 9192]",

		"{settings: {registry-listen: ':8081'}}":         "[9092 9292 8081] [9092 9292 8081 9192]",
		"{settings: {amqp-management-listen: ':15672'}}": "[9092 9292 15672] [9092 9292 15672 9192]",
	} {
		objects := render(t, values)
		offered := objects["StatefulSet"][0].Spec.Template.Spec.Containers[0].Ports
		services := map[string][]int{}
		for _, service := range objects["Service"] {
			for _, p := range service.Spec.Ports {
				services[service.Metadata.Name] = append(services[service.Metadata.Name], p.Port)
				if !slices.Contains(offered, port{Name: p.TargetPort, ContainerPort: p.Port}) {
					t.Errorf("%s: no pod has the port %+v", values, p)
				}
			}
		}
		if got := fmt.Sprint(services["balsa"], services["balsa-nodes"]); got != want {
			t.Errorf("%s: the services have the ports %s, want %s", values, got, want)
		}
	}
}

func TestChartAwaitsReplicas(t *testing.T) {
	for _, set := range render(t, "{joined: 1}")["StatefulSet"] {
		probe := set.Spec.Template.Spec.Containers[0].StartupProbe.Exec.Command
		if !slices.Contains(probe, "--caught-up") {
			t.Fatalf("%s has the start probe %q", set.Metadata.Name, probe)
		}
		balsa(t, append(probe[1:], "--help")...) // the command has these flags
	}
}
