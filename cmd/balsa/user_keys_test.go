package main

import (
	"context"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Users make access keys for themselves, and an administrator for others. Only the first output has
// the secret.
func TestAccessKeys(t *testing.T) {
	profiles, address := withProfiles(t), freeAddress(t)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var output lockedBuffer
	ended := make(chan exitCode, 1)
	go func() {
		ended <- run(ctx, []string{"server", "--secure", "--listen", address, "--data-dir", t.TempDir()}, &streams{in: strings.NewReader(""), out: &output, err: &output})
	}()
	defer func() { stop(); <-ended }()
	t.Setenv("BALSA_BROKERS", address)
	must := func(args ...string) string {
		t.Helper()
		stdout, stderr, code := balsa(t, "", args...)
		if code != exitOK {
			t.Fatalf("balsa %v: exit code %d, %s\nserver:\n%s", args, code, stderr, output.String())
		}
		return stdout
	}
	for code := exitFailed; code != exitOK; { // until the profile of the first user is there
		_, _, code = balsa(t, "", "cluster", "status", "--wait", "30s")
	}
	must("user", "create", "ada", "bob", "--save")

	variables := must("user", "create-key", "ada")
	for _, want := range []string{
		`AWS_ACCESS_KEY_ID=[A-Z2-7]{20}\n`, `AWS_SECRET_ACCESS_KEY=[\w+/]{40}\n`, `AWS_ENDPOINT_URL_SQS=https://127.0.0.1:9324\n`,
		`AWS_CA_BUNDLE=` + regexp.QuoteMeta(filepath.Join(profiles, "default-ca.pem")) + `\n`,
	} {
		if !regexp.MustCompile(`(?m)^export ` + want).MatchString(variables) {
			t.Errorf("no %s in\n%s", want, variables)
		}
	}
	must("user", "create", "eve\necho injected #")
	if ran := inShell(t, "sh", `eval "$1"`, "sh", must("user", "create-key", "eve\necho injected #")); ran != "" {
		t.Errorf("the name of a user is run: %s", ran)
	}
	var own accessKey
	decode(t, must("user", "create-key", "--as", "ada", "-o", "json"), &own)
	var listed []accessKey
	decode(t, must("user", "list-keys", "--as", "ada", "-o", "json"), &listed)
	if own.User != "ada" || len(own.Secret) != 40 || len(listed) != 2 || listed[0].Secret+listed[1].Secret != "" {
		t.Errorf("ada made %+v and sees %+v", own, listed)
	}
	if others := must("user", "list-keys", "--as", "bob"); others != "" {
		t.Errorf("bob sees %s", others)
	}
	for _, refused := range []struct{ args, want string }{
		{"user create-key eve", "there is no user eve"},
		{"user create-key bob --as ada", "CLUSTER_AUTHORIZATION_FAILED"},
		{"user delete-key --as bob " + own.ID, "only its owner or an administrator"},
		{"user delete-key nobody", "`balsa user list-keys`"},
	} {
		if _, stderr, code := balsa(t, "", strings.Fields(refused.args)...); code != exitFailed || !strings.Contains(stderr, refused.want) {
			t.Errorf("%s: exit code %d, %s", refused.args, code, stderr)
		}
	}
	t.Run("sender", func(t *testing.T) { checkSender(t, must) }) // here, to start no second secure server
	must("user", "delete-key", own.ID)
	if left := must("user", "list-keys", "ada"); strings.Contains(left, own.ID) || strings.Count(left, "ada") != 1 {
		t.Errorf("left are\n%s", left)
	}
}

// checkSender checks that the role --producer suffices to find a queue, to make sure that it exists,
// and to send for later.
func checkSender(t *testing.T, must func(...string) string) {
	t.Helper()
	must("queue", "create", "pay")
	must("acl", "add", "--user", "bob", "--producer", "--topic", "pay")
	must("queue", "send", "pay", "x", "--delay", "1m", "--as", "bob")
	if out := must("queue", "create", "pay", "--if-not-exists", "--as", "bob") + must("queue", "list", "--as", "bob"); strings.Count(out, "pay") != 2 {
		t.Errorf("a sender sees\n%s", out)
	}
	if _, stderr, code := balsa(t, "", "queue", "create", "pay", "--if-not-exists", "--visibility", "1h", "--as", "bob"); code == exitOK {
		t.Errorf("a sender changes the queue: %s", stderr)
	}
}
