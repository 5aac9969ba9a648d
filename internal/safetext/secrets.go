package safetext

import "regexp"

// hidden stands for a secret, as in url.URL.Redacted.
const hidden = "xxxxx"

// secrets are the forms in which a message can repeat a secret. Each keeps its first group. They
// also match malformed URLs, because those are the ones that errors repeat.
var secrets = []struct {
	pattern *regexp.Regexp
	with    string
}{
	{regexp.MustCompile(`(://)(?:[^\s/:@"]*:(?:\\"|[^\s"])*|[^\s/"]+)@`), hidden + "@"},                     // user and password
	{regexp.MustCompile(`("https?://)[^\s/:@"]*:[^"]*@`), hidden + "@"},                                     // the same in quotes, with a space
	{regexp.MustCompile(`(?i)(https?://[^\s"?]*\?)[^\s"]*[^\s":,]`), hidden},                                // a query can have a key
	{regexp.MustCompile(`(balsa-join-)[\w-]{16,}`), hidden},                                                 // a join token
	{regexp.MustCompile(`(?s)(-----BEGIN [A-Z ]*PRIVATE KEY-----).*?(?:-----END [A-Z ]*-----|$)`), hidden},  // in place of its file
	{regexp.MustCompile(`(?i)((?:password|secret)=)(?:\\"[^"]*"|"[^"]*"|'[^']*'|(?:\\"|[^\s"])+)`), hidden}, // a property, or JAAS
}

// WithoutSecrets hides the secrets in a message that their form gives away: credentials and queries
// of URLs, join tokens, private keys, and the values of password= and secret=.
func WithoutSecrets(message string) string {
	for _, secret := range secrets {
		message = secret.pattern.ReplaceAllString(message, "${1}"+secret.with)
	}
	return message
}
