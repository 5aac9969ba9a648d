package store

import (
	"cmp"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"gopkg.in/ini.v1"

	"balsa/internal/jsonform"
)

// profile is a profile of the AWS tools. The client reads only its credentials.
type profile struct {
	name   string
	values map[string]string
	broken bool // one of its files cannot be parsed
}

// profileFiles returns the config file, and the credentials file, which overrides it.
func profileFiles() [2]string {
	home, _ := os.UserHomeDir()
	return [2]string{
		cmp.Or(os.Getenv("AWS_CONFIG_FILE"), filepath.Join(home, ".aws", "config")),
		cmp.Or(os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), filepath.Join(home, ".aws", "credentials")),
	}
}

func readProfile(name string) profile {
	p := profile{name: name, values: map[string]string{}}
	options := ini.LoadOptions{AllowNestedValues: true, PreserveSurroundedQuote: true, SpaceBeforeInlineComment: true}
	for _, path := range profileFiles() {
		file, err := ini.LoadSources(options, path)
		if err != nil {
			_, unreadable := errors.AsType[*fs.PathError](err)
			p.broken = p.broken || !unreadable
			continue
		}
		maps.Copy(p.values, file.Section(name).KeysHash())
		maps.Copy(p.values, file.Section("profile "+name).KeysHash())
		for _, line := range file.Section("services " + p.values["services"]).Key("s3").NestedValues() {
			if key, value, _ := strings.Cut(line, "="); strings.TrimSpace(key) == "endpoint_url" {
				p.values["endpoint_url"] = strings.TrimSpace(value)
			}
		}
	}
	return p
}

func (p profile) has(keys ...string) bool {
	return slices.ContainsFunc(keys, func(key string) bool { return p.values[key] != "" })
}

// offersCredentials reports whether the profile is meant to give credentials.
func (p profile) offersCredentials() bool {
	return p.broken || p.has("aws_access_key_id", "aws_secret_access_key", "credential_process",
		"role_arn", "sso_session", "sso_start_url")
}

func (p profile) credentials(c *credentials.CredContext) (credentials.Value, error) {
	if p.has("credential_process") && !p.has("aws_access_key_id", "sso_role_name") {
		return runCredentialProcess(c, p.values["credential_process"])
	}
	return (&credentials.FileAWSCredentials{Profile: p.name}).RetrieveWithCredContext(c)
}

var (
	commandWord = regexp.MustCompile(`(?:"[^"]*"|'[^']*'|\S)+`)
	quotedPart  = regexp.MustCompile(`"([^"]*)"|'([^']*)'`)
)

// runCredentialProcess replaces the client's own, which knows no quotes, needs an argument and has
// no timeout. It uses no shell, because the container image has none.
func runCredentialProcess(c *credentials.CredContext, line string) (credentials.Value, error) {
	words := commandWord.FindAllString(line, -1)
	if len(words) == 0 {
		return credentials.Value{}, errors.New("its credential_process is empty")
	}
	for i, word := range words {
		words[i] = quotedPart.ReplaceAllString(word, "$1$2")
	}
	command := exec.CommandContext(c.Context, words[0], words[1:]...) //nolint:gosec // the operator's own command
	command.WaitDelay = time.Second
	out, err := command.Output()
	if err != nil {
		return credentials.Value{}, fmt.Errorf("run its credential_process: %w", err)
	}
	value := credentials.Value{SignerType: credentials.SignatureV4}
	answer := struct {
		AccessKeyID, SecretAccessKey, SessionToken *string
		Expiration                                 *time.Time
	}{&value.AccessKeyID, &value.SecretAccessKey, &value.SessionToken, &value.Expiration}
	// The parser's error may quote a secret.
	if json.Unmarshal(out, &answer, jsonform.Lenient) != nil || value.AccessKeyID == "" || value.SecretAccessKey == "" {
		return credentials.Value{}, errors.New("its credential_process prints no JSON with an access key")
	}
	return value, nil
}
