package connect

import (
	"bytes"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/safetext"
)

// Profile is a file that says how to connect to one cluster. It holds passwords, so nobody but its
// owner may read it.
type Profile struct {
	Brokers    []string          `yaml:"brokers,omitempty"`
	User       string            `yaml:"user,omitempty"`
	Password   string            `yaml:"password,omitempty"`
	OtherUsers map[string]string `yaml:"other-users,omitempty"` // name and password, for --as
	Mechanism  string            `yaml:"mechanism,omitempty"`
	TLS        bool              `yaml:"tls,omitempty"`
	CA         string            `yaml:"ca,omitempty"`        // certificates in PEM format
	CertFile   string            `yaml:"cert-file,omitempty"` // relative to the profile
	KeyFile    string            `yaml:"key-file,omitempty"`
	Registry   ProfileRegistry   `yaml:"schema-registry,omitempty"`

	Name    string `yaml:"-"`
	Path    string `yaml:"-"`
	Foreign bool   `yaml:"-"` // read from a file of Kafka's clients, which is never written
}

// ProfileRegistry says how to reach the cluster's schema registry.
type ProfileRegistry struct {
	URL      string `yaml:"url,omitempty"`
	User     string `yaml:"user,omitempty"`
	Password string `yaml:"password,omitempty"`
	CA       string `yaml:"ca,omitempty"` // certificates in PEM format
}

// DefaultProfile is the profile of a command without --profile and --brokers.
const DefaultProfile = "default"

const (
	noProfile = "none"
	suffix    = ".yaml"
)

// NewProfile returns an empty profile for a file.
func NewProfile(path string) *Profile { return &Profile{Path: path, Name: nameOf(path)} }

func nameOf(path string) string { return strings.TrimSuffix(filepath.Base(path), suffix) }

// PasswordOf returns the password of a user, or an empty string.
func (p *Profile) PasswordOf(user string) string {
	if user == p.User && p.Password != "" {
		return p.Password
	}
	return p.OtherUsers[user]
}

// HasPasswords reports whether the profile holds a secret.
func (p *Profile) HasPasswords() bool {
	return p.Password+p.Registry.Password != "" || len(p.OtherUsers) > 0
}

// SetPassword stores the password of a user. Commands connect as the first user.
func (p *Profile) SetPassword(user, password string) {
	if p.User == "" || p.User == user {
		p.User, p.Password = user, password
		return
	}
	if p.OtherUsers == nil {
		p.OtherUsers = map[string]string{}
	}
	p.OtherUsers[user] = password
}

// Users returns the names of the users. Commands connect as the first one.
func (p *Profile) Users() []string {
	others := slices.Sorted(maps.Keys(p.OtherUsers))
	if p.User == "" {
		return others
	}
	return append([]string{p.User}, others...)
}

// File returns the path of a file that the profile names.
func (p *Profile) File(name string) string {
	if name == "" || filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(filepath.Dir(p.Path), name)
}

// Has reports whether one of the addresses is in the profile.
func (p *Profile) Has(addresses []string) bool {
	return slices.ContainsFunc(addresses, func(address string) bool {
		return slices.ContainsFunc(p.Brokers, func(known string) bool { return sameAddress(address, known) })
	})
}

// sameAddress compares two addresses of brokers. The names of this machine are one.
func sameAddress(a, b string) bool {
	normal := func(address string) string {
		found, err := Addresses([]string{address})
		if err != nil {
			return address
		}
		host, port, err := net.SplitHostPort(found[0])
		if err != nil {
			return address
		}
		if ip := net.ParseIP(host); ip != nil && ip.IsLoopback() {
			host = "localhost"
		}
		return net.JoinHostPort(strings.ToLower(host), port)
	}
	return normal(a) == normal(b)
}

// profileDir is the directory with the profiles of this user.
func profileDir() (string, error) {
	if dir := os.Getenv("XDG_CONFIG_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "balsa"), nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", fmt.Errorf("find the directory of profiles: %w", err)
	}
	return filepath.Join(home, ".config", "balsa"), nil
}

// ProfilePath returns the file of a profile. A name with a slash is a path already.
func ProfilePath(name string) (string, error) {
	if strings.ContainsAny(name, `/\`) || strings.HasSuffix(name, suffix) {
		return filepath.Abs(name)
	}
	if name == "" || name == noProfile || strings.HasPrefix(name, "-") {
		return "", cli.Usagef("", "profile %q: choose another name", name)
	}
	dir, err := profileDir()
	return filepath.Join(dir, name+suffix), err
}

// FindProfile returns the profile that a command uses, or nil. Without a name, it looks for a
// profile that contains one of the brokers' addresses. So a password is never sent to a cluster
// that the profile is not for, and a command for another cluster needs no flag to ignore the
// profile.
func FindProfile(name string, brokers []string) (*Profile, error) {
	switch name {
	case noProfile:
		return nil, nil
	case "":
		profiles, err := ListProfiles()
		if err != nil {
			return nil, err
		}
		if len(brokers) == 0 {
			if i := slices.IndexFunc(profiles, func(p *Profile) bool { return p.Name == DefaultProfile }); i >= 0 {
				return profiles[i], nil
			}
			brokers = []string{defaultBroker}
		}
		if i := slices.IndexFunc(profiles, func(p *Profile) bool { return p.Has(brokers) }); i >= 0 {
			return profiles[i], nil
		}
		return nil, nil
	}
	path, err := ProfilePath(name)
	if err != nil {
		return nil, err
	}
	found, err := ReadProfile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, cli.Usagef("`balsa profile list` shows the profiles, `balsa profile save` makes one",
			"there is no profile %s (%s)", name, path)
	}
	return found, err
}

// ListProfiles reads all profiles of this user, sorted by name.
func ListProfiles() ([]*Profile, error) {
	dir, err := profileDir()
	if err != nil {
		return nil, nil //nolint:nilerr // a user without a home, such as a service, has no profiles
	}
	paths, err := filepath.Glob(filepath.Join(dir, "*"+suffix))
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", dir, err)
	}
	var profiles []*Profile
	for _, path := range paths {
		p, err := ReadProfile(path)
		if err != nil {
			return nil, err
		}
		profiles = append(profiles, p)
	}
	return profiles, nil
}

// ReadProfile reads one file. It refuses passwords that others can read.
func ReadProfile(path string) (*Profile, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	p, err := parseProfile(path)
	if err == nil && p.HasPasswords() && readableByOthers(info) {
		return nil, cli.Usagef("chmod 600 "+safetext.Word(path), "others can read the passwords in profile %s", path)
	}
	return p, err
}

func parseProfile(path string) (*Profile, error) {
	text, err := cli.ReadTextFile(path)
	if err != nil {
		return nil, cli.Usagef("", "profile: %w", err)
	}
	p := &Profile{}
	if err := yaml.UnmarshalWithOptions(text, p, yaml.Strict()); err != nil && len(text) > 0 {
		return nil, cli.Usagef("`balsa profile save` writes one", "profile %s, %w", path, cli.YAMLProblem(err))
	}
	p.Path, p.Name = path, nameOf(path)
	return p, nil
}

// ProfileToChange reads a profile that is about to be replaced or deleted. Other files can parse as
// a profile too. So outside the directory of profiles, a file must name brokers or be empty.
func ProfileToChange(path string) (*Profile, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if info.Mode().IsRegular() {
		dir, _ := profileDir()
		listed := filepath.Dir(path) == dir && strings.HasSuffix(path, suffix)
		if p, err := parseProfile(path); err == nil && (listed || len(p.Brokers) > 0 || info.Size() == 0) {
			return p, nil
		}
	}
	return nil, cli.Usagef("`balsa profile list` shows the profiles", "%s is not a profile, so it stays as it is", path)
}

// Remove deletes the profile, and the copy of its CA that a command may have written beside it.
func (p *Profile) Remove() error {
	if err := os.Remove(p.Path); err != nil {
		return err
	}
	if file, exists := p.caFile(); exists {
		return os.Remove(file)
	}
	return nil
}

// UnusedProfilePath returns path, or a numbered name beside it if that file exists.
func UnusedProfilePath(path string) string {
	return numberedPath(strings.TrimSuffix(path, suffix), suffix, cli.FileExists)
}

// numberedPath returns the first of stem, stem-2, stem-3 and so on, with an ending, that is not taken.
func numberedPath(stem, ending string, taken func(path string) bool) string {
	path := stem + ending
	for n := 2; taken(path); n++ {
		path = fmt.Sprintf("%s-%d%s", stem, n, ending)
	}
	return path
}

// KeepCopy copies the profile to a file beside it, which commands use only if --profile names it.
func (p *Profile) KeepCopy() (path string, err error) {
	copied := *p
	copied.Path = numberedPath(p.Path+".old", "", cli.FileExists)
	return copied.Path, copied.Write()
}

// readableByOthers reports whether other users of this machine can read or change a file. Windows
// has no such bits.
func readableByOthers(info fs.FileInfo) bool {
	return runtime.GOOS != "windows" && info.Mode().IsRegular() && info.Mode().Perm()&0o077 != 0
}

// Write replaces the file of the profile.
func (p *Profile) Write() error {
	text, err := cli.MarshalYAML(p, yaml.UseLiteralStyleIfMultiline(true))
	if err != nil {
		return fmt.Errorf("write profile: %w", err)
	}
	// A file that cannot be read would stop every command, and lose the other passwords.
	var read Profile
	if yaml.Unmarshal(text, &read) != nil || read.User != p.User || read.Password != p.Password ||
		!maps.Equal(read.OtherUsers, p.OtherUsers) || read.Registry.Password != p.Registry.Password {
		return fmt.Errorf("profile %s cannot keep this user and password: use UTF-8 without control characters", p.Path)
	}
	return writePrivate(p.Path, text)
}

// writePrivate replaces a file by one that only its owner can read. A crash leaves the old one.
func writePrivate(path string, text []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return cli.ReplaceFile(path, func(w io.Writer) error {
		_, err := w.Write(text)
		return err
	})
}

// WriteCA writes the certificates of the CA beside the profile, for clients that want them in a file.
// It replaces no other file.
func (p *Profile) WriteCA() (file string, err error) {
	file, exists := p.caFile()
	if exists {
		return file, nil
	}
	return file, os.WriteFile(file, p.certificates(), 0o644) //nolint:gosec // a certificate is no secret
}

// caFile returns the file that has the profile's CA, or else an unused name for it.
func (p *Profile) caFile() (file string, exists bool) {
	file = numberedPath(strings.TrimSuffix(p.Path, suffix)+"-ca", ".pem", func(path string) bool {
		text, err := os.ReadFile(path)
		exists = err == nil && p.CA != "" && bytes.Equal(text, p.certificates())
		return !exists && cli.FileExists(path)
	})
	return file, exists
}

// certificates returns the CA without any key or text that its file had.
func (p *Profile) certificates() (text []byte) {
	for block, rest := pem.Decode([]byte(p.CA)); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: block.Type, Bytes: block.Bytes})...)
		}
	}
	return text
}
