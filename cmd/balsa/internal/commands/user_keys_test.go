package commands

import (
	"context"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/test/harness"
)

// Users make access keys for themselves, and an administrator for others. Only the first output has
// the secret.
func TestAccessKeys(t *testing.T) {
	profiles, address := clitest.WithProfiles(t), harness.FreeAddress(t)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	output, ended := clitest.Background(ctx, "server", "--secure", "--listen", address, "--data-dir", t.TempDir())
	defer func() { stop(); <-ended }()
	t.Setenv("BALSA_BROKERS", address)
	must := func(args ...string) string {
		t.Helper()
		stdout, stderr, code := clitest.Balsa(t, "", args...)
		if code != cli.ExitOK {
			t.Fatalf("balsa %v: exit code %d, %s\nserver:\n%s", args, code, stderr, output.String())
		}
		return stdout
	}
	must("cluster", "status", "--wait", "30s") // also until the profile of the first user is there
	must("user", "create", "ada", "bob", "--save")

	k := &clitest.Kafka{T: t, Brokers: address}
	stderr, code := k.With(ctx, cli.Streams{Out: clitest.FullAfter(0, syscall.ENOSPC)}, "user", "create-key", "ada")
	if keys := must("user", "list-keys"); code != cli.ExitFailed || keys != "" {
		t.Errorf("a key whose secret is lost: exit code %d: %s%s", code, stderr, keys)
	}
	checkFewRights(k, output)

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
	clitest.Decode(t, must("user", "create-key", "--as", "ada", "-o", "json"), &own)
	var listed []accessKey
	clitest.Decode(t, must("user", "list-keys", "--as", "ada", "-o", "json"), &listed)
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
		clitest.Try(t, "", strings.Fields(refused.args)...).Exits(cli.ExitFailed, refused.want)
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
	clitest.Try(
		t, "", "queue", "create", "pay", "--if-not-exists", "--visibility", "1h", "--as", "bob",
	).Exits(
		cli.ExitFailed,
	)
}

// checkFewRights lets bob write to a secure server whose log is output, and takes his rights again.
func checkFewRights(k *clitest.Kafka, output *clitest.LockedBuffer) {
	k.Helper()
	k.Must("", "acl", "add", "--user", "bob", "--producer", "--topic", "copy*")
	defer k.Must("", "acl", "remove", "--user", "bob")
	k.Must("", "topic", "create", "copy", "-p", "2")
	const old = `{"topic":"secret","partition":1,"timestamp":"8d ago","value":"x"}`
	for _, topic := range []string{"copy", "copy-new"} {
		k.Try(old, "produce", topic, "-i", "json", "--as", "bob").
			Exits(cli.ExitFailed, "the retention of topic "+topic+" cannot be read")
		k.Must(old, "produce", topic, "-i", "json", "--as", "bob", "--drop-expired")
	}
	if strings.Contains(output.String(), `refused="DESCRIBE`) {
		k.Errorf("the audit log has refusals:\n%s", output.String())
	}
	_, stderr, _ := k.Balsa(k.Must("", "topic", "export", "copy"), "topic", "import", "--to", "copy2", "--as", "bob")
	if records := k.Must(
		"", "consume", "copy2", "-e",
	); records != "" ||
		!strings.Contains(stderr, "needs the right read") {
		k.Errorf("an import without the right to read sent %q: %s", records, stderr)
	}
}
