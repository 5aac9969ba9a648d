package connect

import (
	"bytes"
	"cmp"
	"path/filepath"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/magiconair/properties"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/safetext"
)

// jaasOption matches name="value" in sasl.jaas.config. Single quotes and none are allowed, too.
var jaasOption = regexp.MustCompile(`(\w+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|([^\s;]+))`)

// ReadProperties reads the connection settings of a Java client or of librdkafka as a profile. It
// ignores all other settings in the file.
func ReadProperties(path string) (*Profile, error) {
	text, err := cli.ReadTextFile(path)
	if err != nil {
		return nil, cli.Usagef("", "--command-config: %w", err)
	}
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")) // the library continues no line after \r\n
	file, err := (&properties.Loader{Encoding: properties.UTF8, DisableExpansion: true}).LoadBytes(text)
	if err != nil {
		return nil, cli.Usagef("", "--command-config %s: %w", path, err)
	}
	file.DisableExpansion = true
	get := func(name string) string { return strings.TrimSpace(file.GetString(name, "")) }
	p := &Profile{Path: path, Foreign: true}
	if brokers := get("bootstrap.servers"); brokers != "" {
		p.Brokers = strings.Split(brokers, ",")
	}
	switch protocol := strings.ToUpper(cmp.Or(get("security.protocol"), "PLAINTEXT")); protocol {
	case "PLAINTEXT":
	case "SASL_PLAINTEXT":
		p.takeLogin(get)
	case "SASL_SSL":
		p.takeLogin(get)
		fallthrough
	case "SSL":
		err = p.takeCertificates(get)
	default:
		err = cli.Usagef("", "security.protocol %q: want PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", protocol)
	}
	// The library reads ISO 8859-1, and each half of a surrogate pair, as U+FFFD.
	if strings.ContainsRune(p.User+p.Password, utf8.RuneError) {
		return nil, cli.Usagef("save the file as UTF-8, and write the character itself in place of \\u escapes",
			"--command-config %s: the login has a character in ISO 8859-1, or one that takes two escapes", path)
	}
	return p, err
}

func (p *Profile) takeLogin(get func(string) string) {
	p.Mechanism = cmp.Or(get("sasl.mechanism"), get("sasl.mechanisms"))
	p.User, p.Password = get("sasl.username"), get("sasl.password")
	unquote := strings.NewReplacer(`\\`, `\`, `\"`, `"`, `\'`, `'`, `\n`, "\n", `\r`, "\r")
	for _, option := range jaasOption.FindAllStringSubmatch(get("sasl.jaas.config"), -1) {
		switch value := unquote.Replace(option[2]+option[3]) + option[4]; option[1] {
		case "username":
			p.User = value
		case "password":
			p.Password = value
		}
	}
}

// takeCertificates takes certificates in PEM format. Paths begin at the working directory, as they do
// for Kafka's tools.
func (p *Profile) takeCertificates(get func(string) string) error {
	for _, store := range []string{"ssl.truststore", "ssl.keystore"} {
		if location := get(store + ".location"); location != "" && !strings.EqualFold(get(store+".type"), "PEM") {
			return cli.Usagef("write the certificates in PEM format, "+
				"for example with `keytool -list -rfc -keystore "+safetext.Word(location)+
				"`, and set "+store+".type=PEM", "%s.location %s is a Java key store, which balsa cannot read", store, location)
		}
	}
	if get("ssl.keystore.key") != "" {
		return cli.Usagef("put the key and its certificates into the file of ssl.keystore.location",
			"balsa cannot read ssl.keystore.key")
	}
	p.TLS, p.CA = true, get("ssl.truststore.certificates")
	if location := cmp.Or(get("ssl.truststore.location"), get("ssl.ca.location")); location != "" {
		text, err := cli.ReadTextFile(location)
		if err != nil {
			return cli.Usagef("", "--command-config: %w", err)
		}
		p.CA = string(text)
	}
	absolute := func(path string) string {
		if path != "" {
			path, _ = filepath.Abs(path)
		}
		return path
	}
	p.CertFile = absolute(cmp.Or(get("ssl.keystore.location"), get("ssl.certificate.location")))
	p.KeyFile = absolute(get("ssl.key.location"))
	return nil
}
