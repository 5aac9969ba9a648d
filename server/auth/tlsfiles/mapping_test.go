package tlsfiles

import (
	"crypto/x509"
	"encoding/pem"
	"os"
	"strings"
	"testing"
)

// TestSubjects compares with names.txt, which Java's X500Principal.getName wrote for the same
// certificates.
func TestSubjects(t *testing.T) {
	text, err := os.ReadFile("testdata/names.txt")
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")
	certificates, err := readCertificates("testdata/names.pem")
	if err != nil || len(certificates) != len(want) {
		t.Fatalf("%d certificates, want %d, %v", len(certificates), len(want), err)
	}
	for i, c := range certificates {
		if got := Subject(c); got != want[i] {
			t.Errorf("%q, want %q", got, want[i])
		}
	}
}

func FuzzSubject(f *testing.F) {
	text, err := os.ReadFile("testdata/names.pem")
	if err != nil {
		f.Fatal(err)
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(c.RawSubject)
	}
	f.Fuzz(func(t *testing.T, subject []byte) {
		if name := Subject(&x509.Certificate{RawSubject: subject}); strings.ContainsRune(name, 0) {
			t.Errorf("%q", name)
		}
	})
}

// TestMapping: the results are those of Kafka 4.3.1, except where noted.
func TestMapping(t *testing.T) {
	for _, c := range []struct{ rules, subject, want string }{
		{"DEFAULT", "CN=a,O=b", "CN=a,O=b"},
		{",,DEFAULT", "CN=a", "CN=a"},
		{`RULE:^CN=(.*?),OU=staff.*$/$1/L,DEFAULT`, "CN=Alice,OU=staff,O=Example", "alice"},
		{`RULE:^CN=(.*?),OU=staff.*$/$1/L,DEFAULT`, "CN=Alice,OU=other", "CN=Alice,OU=other"},
		{`RULE:^CN=(.*?),OU=staff.*$/$1/`, "CN=Alice,OU=other", "none"},
		{`RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/U`, "CN=alice.x,O=b", "ALICE.X"},
		{` RULE:^CN=(.*),O=(.*)$/$2-$1-$3-$12/ , DEFAULT `, "CN=a,O=b", "b-a-$3-a2"},
		{`RULE:^CN=(.*?)$/x\$1y/`, "CN=a", "x$1y"},
		{`RULE:^CN=([^\/]*)\/(.*)$/$1\/$2/`, "CN=a/b", "a/b"},
		{`RULE:CN=/x/`, "CN=a", "none"},
		{
			`RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/,RULE:^CN=(.*?),OU=(.*?),O=(.*?),L=(.*?),ST=(.*?),C=(.*?)$/$1@$2/L,DEFAULT`,
			"CN=Duke,OU=JavaSoft,O=Sun,L=P,ST=CA,C=US", "duke@javasoft",
		},
		{`RULE:^CN=(.*?)$/$0/`, "CN=a", "CN=a"},
		{`RULE:^CN=(.*?)$/$1/,`, "CN=a", "a"},
		{"", "CN=a", "CN=a"},                        // Kafka refuses everybody
		{`RULE:(.*)/User-$1/`, "CN=a", "User-CN=a"}, // Kafka: User-CN=aUser-, as .* also matches the end
		{`RULE:^CN=(.*?)$/a$b/`, "CN=a", "a$b"},     // Kafka refuses the client
	} {
		m, err := ParseMapping(c.rules)
		if err != nil {
			t.Errorf("%s: %v", c.rules, err)
			continue
		}
		got, ok := m.Name(c.subject)
		if !ok {
			got = "none"
		}
		if got != c.want {
			t.Errorf("%s: %s became %q, want %q", c.rules, c.subject, got, c.want)
		}
	}
	for rules, want := range map[string]string{
		`RULE:^(.*)$/$1/X`:          "must be DEFAULT or RULE:pattern/replacement/",
		`rule:a/b/`:                 "must be DEFAULT or RULE:pattern/replacement/",
		`DEFAULT,RULE:a`:            `"RULE:a": must be`,
		`RULE:^CN=((.*?)$/$1/`:      "the pattern has a mistake",
		`RULE:^CN=(?!x)(.*?)$/$1/L`: "something that Go's regular expressions lack",
	} {
		if _, err := ParseMapping(rules); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", rules, err, want)
		}
	}
}

func FuzzMapping(f *testing.F) {
	f.Add(`RULE:^CN=(.*?),OU=staff.*$/$1-$12\$/L,DEFAULT`, "CN=Alice,OU=staff")
	f.Fuzz(func(_ *testing.T, rules, subject string) {
		if m, err := ParseMapping(rules); err == nil {
			m.Name(subject)
		}
	})
}
