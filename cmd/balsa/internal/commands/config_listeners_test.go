package commands

import (
	"reflect"
	"strings"
	"testing"

	"balsa/server/config"
)

// Listeners may be written as in Kafka, as one text each, or with a line for each option.
func TestConfigListeners(t *testing.T) {
	t.Parallel()
	want := []config.Listener{
		{Name: "IN", Address: "0.0.0.0:1", Advertise: "a:1", Protocol: config.Plaintext},
		{Name: "SASL_SSL", Address: "b:2", Mechanisms: []string{config.Plain, config.SCRAMSHA256}, Cert: "my, cert.pem", Key: "k"},
	}
	for name, file := range map[string]string{
		"one text":  "listeners: 'IN://0.0.0.0:1,advertise=a:1,protocol=PLAINTEXT,SASL_SSL://b:2,mechanisms=PLAIN,SCRAM-SHA-256,tls-cert=\"my, cert.pem\",tls-key=k'",
		"text each": "listeners:\n- IN://0.0.0.0:1 advertise=a:1 protocol=PLAINTEXT\n- SASL_SSL://b:2 mechanisms=PLAIN,SCRAM-SHA-256 tls-cert=\"my, cert.pem\" tls-key=k",
		"lines": `
listeners:
  - address: 0.0.0.0:1
    name: in
    advertise: a:1
    protocol: plaintext
    mechanisms:
  - name: SASL_SSL
    address: b:2
    mechanisms: [plain, SCRAM-SHA-256]
    tls-cert: my, cert.pem
    tls-key: k`,
	} {
		got, err := loadConfig(write(t, file), nil, nil)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if !reflect.DeepEqual(got.Listeners, want) {
			t.Errorf("%s: %+v\nwant %+v", name, got.Listeners, want)
		}
		var printed strings.Builder
		if err := printConfig(&printed, got); err != nil {
			t.Fatal(err)
		}
		if again, err := loadConfig(write(t, printed.String()), nil, nil); err != nil || !reflect.DeepEqual(again, got) {
			t.Errorf("%s: printed as %s, which is %+v, %v", name, printed.String(), again, err)
		}
	}
}

func TestConfigLists(t *testing.T) {
	for _, file := range []string{
		"super-users: User:CN=a,O=b;User:c\nsasl-mechanisms: plain, scram-sha-256",
		"super.users: ['User:CN=a,O=b', User:c]\nsasl-mechanisms:\n- PLAIN\n- SCRAM-SHA-256",
	} {
		got, err := loadConfig(write(t, file), nil, nil)
		if err != nil || !reflect.DeepEqual(got.SuperUsers, []string{"User:CN=a,O=b", "User:c"}) ||
			!reflect.DeepEqual(got.SASLMechanisms, []string{config.Plain, config.SCRAMSHA256}) {
			t.Errorf("%s: %v %v, %v", file, got.SuperUsers, got.SASLMechanisms, err)
		}
	}
}

func TestConfigListenerMistakes(t *testing.T) {
	for file, want := range map[string]string{
		"listeners:\n- name: A\n  address: a:1\n  mechanism: PLAIN": `listeners: listener A: unknown option "mechanism": did you mean mechanisms?`,
		"rack: a\nlisteners: A://a:1":                               "listeners: A: needs a protocol, such as protocol=SASL_SSL: must be one of PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL (balsa.yaml, line 2)",
	} {
		if _, err := loadConfig(write(t, file), nil, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v\nwant %s", file, err, want)
		}
	}
}
