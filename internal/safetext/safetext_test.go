package safetext

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"balsa/internal/testenv"
)

func TestLine(t *testing.T) {
	for text, want := range map[string]string{
		`orders "é" \n 注文`:        `orders "é" \n 注文`,
		"👩\u200d💻 \ufffd":         "👩\u200d💻 \ufffd",
		"a\x1b[31m\r\n\tb\x7f":    `a\x1b[31m\r\n\tb\x7f`,
		"\u009b\u0085\u2028\x9b":  `\u009b\u0085\u2028\x9b`,
		"\u202egpj\u2066\u061c\a": `\u202egpj\u2066\u061c\a`,
	} {
		if got := Line(text); got != want {
			t.Errorf("Line(%q) = %s, want %s", text, got, want)
		}
	}
}

func FuzzWriters(f *testing.F) {
	f.Add("a\x1b[31m\nrow\n")
	f.Add("\u009b\x7f\u202e\xff é")
	f.Fuzz(func(t *testing.T, text string) {
		var line, document bytes.Buffer
		fmt.Fprintf(LineWriter{&line}, "name %s\n", text)
		if err := json.NewEncoder(JSONWriter{&document}).Encode(text); err != nil {
			t.Fatal(err)
		}
		for _, out := range []string{line.String(), document.String(), Word(text) + "\n"} {
			if body, ends := strings.CutSuffix(out, "\n"); !ends || !Plain(body) {
				t.Errorf("%q is written as %q", text, out)
			}
		}
		var read string
		if err := json.Unmarshal(document.Bytes(), &read); err != nil || read != string([]rune(text)) {
			t.Errorf("%q is read as %q: %v", text, read, err)
		}
	})
}

func TestError(t *testing.T) {
	one, other := fmt.Errorf("group %s: %w", "a\nrow", errors.New("said\x1b")), errors.New("b\n")
	got := Error(fmt.Errorf("delete\n: %w", errors.Join(one, other)))
	if want := `delete\n: group a\nrow: said\x1b` + "\n" + `b\n`; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestWithoutSecrets(t *testing.T) {
	for message, want := range map[string]string{
		`Get "https://me:hunter2@idp/keys": refused`:   `Get "https://xxxxx@idp/keys": refused`,
		`"htp://me:hun/t@r2@idp": must be`:             `"htp://xxxxx@idp": must be`,
		`"http://me:hun ter2@idp": must be`:            `"http://xxxxx@idp": must be`,
		`https://hunter2@idp answers 404`:              `https://xxxxx@idp answers 404`,
		`https://idp/keys?key=hunter2: refused`:        `https://idp/keys?xxxxx: refused`,
		`--join "balsa-join-AWsqEKkB3SyWOZBw-_Mb": no`: `--join "balsa-join-xxxxx": no`,
		`Module required password="hun ter2";`:         `Module required password=xxxxx;`,
		`"ssl.key.password=hunter2" is unknown`:        `"ssl.key.password=xxxxx" is unknown`,

		"open -----BEGIN EC PRIVATE KEY-----\nMHc\n-----END EC PRIVATE KEY-----: no such file": "open -----BEGIN EC PRIVATE KEY-----xxxxx: no such file",
	} {
		if got := WithoutSecrets(message); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	for _, message := range []string{
		"peers 1@a:1,2@b:2", "A://a:1 or 1@b:2", "User:ada@example.com", "https://idp/users/ada@example.com", "--password-file=x",
		"a join token begins with balsa-join-", "did you mean http://localhost:4318?",
	} {
		if got := WithoutSecrets(message); got != message {
			t.Errorf("got %s, want %s", got, message)
		}
	}
}

// A shell reads each name as one argument, and runs nothing of it.
func TestArguments(t *testing.T) {
	if got := Arguments("orders", "Zürich") + " " + Flag("--group", "a") + " " + Flag("--user", "-b"); got != "orders Zürich --group a --user=-b" {
		t.Errorf("ordinary names: %s", got)
	}
	testenv.Tool(t, "bash")
	names := []string{"--brokers=x", "", "a b", "it's", "$(echo x);y", "`echo x`", `\'; echo x; '`, "a\nb\x1b1", "\xffé\u202e", "*", "~", "!!"}
	out, err := exec.CommandContext(t.Context(), "bash", "-c", `printf '%s\0' `+Arguments(names...)).Output()
	if want := "--\x00" + strings.Join(names, "\x00") + "\x00"; err != nil || string(out) != want {
		t.Errorf("got %q, want %q: %v", out, want, err)
	}
}
