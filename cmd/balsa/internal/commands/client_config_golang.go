package commands

import (
	"fmt"
	"strconv"
	"strings"

	"balsa/cmd/balsa/internal/connect"
)

// golang writes a program, because franz-go has options and no settings.
func (s *clientSettings) golang() string {
	imports := []string{"github.com/twmb/franz-go/pkg/kgo"}
	var before, options strings.Builder
	fmt.Fprintf(&options, "\t\tkgo.SeedBrokers(%s),\n", quotedList(s.brokers))
	if s.TLS != nil {
		imports = append(imports, "crypto/tls")
		before.WriteString("\tsecure := &tls.Config{MinVersion: tls.VersionTLS12}\n")
		options.WriteString("\t\tkgo.DialTLSConfig(secure),\n")
	}
	if s.ca != "" {
		imports = append(imports, "crypto/x509")
		fmt.Fprintf(&before, "\tsecure.RootCAs = x509.NewCertPool()\n\tsecure.RootCAs.AppendCertsFromPEM([]byte(`%s`))\n", strings.TrimSpace(s.ca))
	}
	if s.certFile != "" {
		fmt.Fprintf(&before, "\tcertificate, err := tls.LoadX509KeyPair(%q, %q)\n\tif err != nil {\n\t\treturn nil, err\n\t}\n"+
			"\tsecure.Certificates = []tls.Certificate{certificate}\n", s.certFile, s.keyFile)
	}
	login := ""
	switch s.Mechanism {
	case "":
	case connect.Plain:
		imports = append(imports, "github.com/twmb/franz-go/pkg/sasl/plain")
		login = fmt.Sprintf("plain.Auth{User: %s, Pass: %s}.AsMechanism()", strconv.Quote(s.User), strconv.Quote(s.Password))
	case connect.OAuthBearer:
		imports = append(imports, "github.com/twmb/franz-go/pkg/sasl/oauth")
		login = fmt.Sprintf("oauth.Auth{Token: %s}.AsMechanism()", strconv.Quote(s.Password))
	default:
		imports = append(imports, "github.com/twmb/franz-go/pkg/sasl/scram")
		hash := strings.TrimPrefix(s.Mechanism, "SCRAM-SHA-")
		login = fmt.Sprintf("scram.Auth{User: %s, Pass: %s}.AsSha%sMechanism()", strconv.Quote(s.User), strconv.Quote(s.Password), hash)
	}
	if login != "" {
		fmt.Fprintf(&options, "\t\tkgo.SASL(%s),\n", login)
	}
	var b strings.Builder
	b.WriteString("import (\n")
	for _, path := range imports {
		fmt.Fprintf(&b, "\t%q\n", path)
	}
	fmt.Fprintf(&b, ")\n\nfunc connect() (*kgo.Client, error) {\n%s\treturn kgo.NewClient(\n%s\t)\n}\n", before.String(), options.String())
	return b.String()
}
