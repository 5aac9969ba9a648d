package daemon

import (
	"bytes"
	"testing"

	"balsa/cmd/balsa/internal/cli"
)

func TestMisspeltVariableOfAClient(t *testing.T) {
	var said bytes.Buffer
	WarnOfMisspeltVariables(&cli.Streams{Err: &said}, []string{
		"BALSA_BROKER=x", "BALSA_BROKERS=x", "BALSA_DATA_DIR=d", "BALSA_PORT=tcp://x",
		"BALSA_TLS_KEY=k", "BALSA_PEERS=p",
	})
	if want := "balsa: warning: unknown environment variable BALSA_BROKER; did you mean BALSA_BROKERS?\n"; said.String() != want {
		t.Errorf("got %q", said.String())
	}
}

func TestEmptyVariableErasesNoProtection(t *testing.T) {
	file := map[string]GivenValue{"oauth-issuer": {"https://id", "balsa.yaml, line 1"}}
	c, err := MergeSettings(file, []string{"BALSA_OAUTH_ISSUER="}, nil)
	if err != nil || c.OAuthIssuer != "https://id" {
		t.Errorf("the issuer is %q: %v", c.OAuthIssuer, err)
	}
}
