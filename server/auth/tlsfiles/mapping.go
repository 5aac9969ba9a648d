package tlsfiles

import (
	"fmt"
	"regexp"
	"strings"
)

// Mapping is Kafka's ssl.principal.mapping.rules: it makes a user's name of the subject of a client
// certificate. The first rule whose pattern matches the whole subject decides:
//
//	RULE:^CN=(.*?),OU=staff.*$/$1/L,DEFAULT
//
// gives alice for CN=Alice,OU=staff,O=Example, and the subject itself for all others. After the
// last slash, L makes the name lower case and U upper case.
type Mapping struct{ rules []mappingRule }

type mappingRule struct {
	pattern     *regexp.Regexp // nil: DEFAULT
	replacement string
	change      func(string) string
}

// The syntax is Kafka's. Within pattern and replacement a slash is written as \/.
var (
	mappingItem  = regexp.MustCompile(`^\s*(?:(DEFAULT)|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?))\s*(?:,\s*|$)`)
	escapedSlash = strings.NewReplacer(`\/`, `/`)
)

// ParseMapping parses rules. Without any, the name is the subject.
func ParseMapping(rules string) (*Mapping, error) {
	m := &Mapping{}
	for rest := strings.TrimLeft(rules, ", \t\r\n"); rest != ""; {
		found := mappingItem.FindStringSubmatch(rest)
		if found == nil {
			return nil, fmt.Errorf("%q: must be DEFAULT or RULE:pattern/replacement/, with L or U after the last slash for lower or upper case", shorten(rest))
		}
		rest = rest[len(found[0]):]
		if found[1] != "" {
			m.rules = append(m.rules, mappingRule{})
			continue
		}
		pattern, err := regexp.Compile(`\A(?:` + escapedSlash.Replace(found[2]) + `)\z`)
		if err != nil {
			return nil, fmt.Errorf("%q: the pattern has a mistake, or uses something that Go's regular expressions lack: %w", shorten(found[0]), err)
		}
		rule := mappingRule{pattern: pattern, replacement: found[3], change: strings.Clone}
		switch found[4] {
		case "L":
			rule.change = strings.ToLower
		case "U":
			rule.change = strings.ToUpper
		}
		m.rules = append(m.rules, rule)
	}
	if len(m.rules) == 0 {
		m.rules = []mappingRule{{}}
	}
	return m, nil
}

func shorten(s string) string {
	const longest = 200
	if len(s) > longest {
		return s[:longest] + "..."
	}
	return s
}

// Name returns the user's name for a subject. ok is false if no rule matches: Kafka refuses that
// client.
func (m *Mapping) Name(subject string) (name string, ok bool) {
	name, _, ok = m.Match(subject)
	return name, ok
}

// Match is Name. literal says that the rule spells the name out, and takes none of it from the
// subject.
func (m *Mapping) Match(subject string) (name string, literal, ok bool) {
	for _, r := range m.rules {
		if r.pattern == nil {
			return subject, false, true
		}
		if groups := r.pattern.FindStringSubmatch(subject); groups != nil {
			name = expand(r.replacement, groups)
			return r.change(name), name == r.replacement, true
		}
	}
	return "", false, false
}

// expand puts groups into a replacement as Java does: $1 is the first group, $12 the twelfth or, if
// there are fewer, the first and a 2. A number without a group stays as it is, and a backslash makes
// the next character an ordinary one.
func expand(replacement string, groups []string) string {
	var b strings.Builder
	for i := 0; i < len(replacement); i++ {
		c := replacement[i]
		switch {
		case c == '\\' && i+1 < len(replacement):
			i++
			b.WriteByte(replacement[i])
		case c == '$' && i+1 < len(replacement) && digit(replacement[i+1]) < len(groups):
			i++
			n := digit(replacement[i])
			for i+1 < len(replacement) && digit(replacement[i+1]) < 10 && n*10+digit(replacement[i+1]) < len(groups) {
				i++
				n = n*10 + digit(replacement[i])
			}
			b.WriteString(groups[n])
		default:
			b.WriteByte(c)
		}
	}
	return b.String()
}

// digit returns the value of a digit, and a large number for other characters.
func digit(c byte) int {
	if c < '0' || c > '9' {
		return 1 << 20
	}
	return int(c - '0')
}
