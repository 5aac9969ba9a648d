package main

import (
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

	"balsa/internal/safetext"
)

// profile is a file that says how to connect to one cluster. It holds passwords, so nobody but its
// owner may read it.
type profile struct {
	Brokers    []string          `yaml:"brokers,omitempty"`
	User       string            `yaml:"user,omitempty"`
	Password   string            `yaml:"password,omitempty"`
	OtherUsers map[string]string `yaml:"other-users,omitempty"` // name and password, for --as
	Mechanism  string            `yaml:"mechanism,omitempty"`
	TLS        bool              `yaml:"tls,omitempty"`
	CA         string            `yaml:"ca,omitempty"`        // certificates in PEM format
	CertFile   string            `yaml:"cert-file,omitempty"` // relative to the profile
	KeyFile    string            `yaml:"key-file,omitempty"`

	name    string
	path    string
	foreign bool // read from a file of Kafka's clients, which is never written
}

const (
	defaultProfile = "default" // used without --profile and --brokers
	noProfile      = "none"
	profileSuffix  = ".yaml"
)

// passwordOf returns the password of a user, or an empty string.
func (p *profile) passwordOf(user string) string {
	if user == p.User && p.Password != "" {
		return p.Password
	}
	return p.OtherUsers[user]
}

// setPassword stores the password of a user. Commands connect as the first user.
func (p *profile) setPassword(user, password string) {
	if p.User == "" || p.User == user {
		p.User, p.Password = user, password
		return
	}
	if p.OtherUsers == nil {
		p.OtherUsers = map[string]string{}
	}
	p.OtherUsers[user] = password
}

// users returns the names of the users. Commands connect as the first one.
func (p *profile) users() []string {
	others := slices.Sorted(maps.Keys(p.OtherUsers))
	if p.User == "" {
		return others
	}
	return append([]string{p.User}, others...)
}

// file returns the path of a file that the profile names.
func (p *profile) file(name string) string {
	if name == "" || filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(filepath.Dir(p.path), name)
}

// has reports whether one of the addresses is in the profile.
func (p *profile) has(addresses []string) bool {
	return slices.ContainsFunc(addresses, func(address string) bool {
		return slices.ContainsFunc(p.Brokers, func(known string) bool { return sameAddress(address, known) })
	})
}

// sameAddress compares two addresses of brokers. The names of this machine are one.
func sameAddress(a, b string) bool {
	normal := func(address string) string {
		found, err := brokerAddresses([]string{address})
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

// withHome expands a leading ~, which no shell does in a file, a variable or --flag=~/x.
func withHome(path string) string {
	home, err := os.UserHomeDir()
	if err != nil || path != "~" && !strings.HasPrefix(path, "~/") {
		return path
	}
	return filepath.Join(home, path[1:])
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

// profilePath returns the file of a profile. A name with a slash is a path already.
func profilePath(name string) (string, error) {
	if strings.ContainsAny(name, `/\`) || strings.HasSuffix(name, profileSuffix) {
		return filepath.Abs(name)
	}
	if name == "" || name == noProfile || strings.HasPrefix(name, "-") {
		return "", usagef("", "profile %q: choose another name", name)
	}
	dir, err := profileDir()
	return filepath.Join(dir, name+profileSuffix), err
}

// findProfile returns the profile that a command uses, or nil. Without a name, it looks for a
// profile that contains one of the brokers' addresses. So a password is never sent to a cluster
// that the profile is not for, and a command for another cluster needs no flag to ignore the
// profile.
func findProfile(name string, brokers []string) (*profile, error) {
	switch name {
	case noProfile:
		return nil, nil
	case "":
		profiles, err := listProfiles()
		if err != nil {
			return nil, err
		}
		if len(brokers) == 0 {
			if i := slices.IndexFunc(profiles, func(p *profile) bool { return p.name == defaultProfile }); i >= 0 {
				return profiles[i], nil
			}
			brokers = []string{defaultBroker}
		}
		if i := slices.IndexFunc(profiles, func(p *profile) bool { return p.has(brokers) }); i >= 0 {
			return profiles[i], nil
		}
		return nil, nil
	}
	path, err := profilePath(name)
	if err != nil {
		return nil, err
	}
	found, err := readProfile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, usagef("`balsa profile list` shows the profiles, `balsa profile save` makes one", "there is no profile %s (%s)", name, path)
	}
	return found, err
}

// listProfiles reads all profiles of this user, sorted by name.
func listProfiles() ([]*profile, error) {
	dir, err := profileDir()
	if err != nil {
		return nil, nil //nolint:nilerr // a user without a home, such as a service, has no profiles
	}
	paths, err := filepath.Glob(filepath.Join(dir, "*"+profileSuffix))
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", dir, err)
	}
	var profiles []*profile
	for _, path := range paths {
		p, err := readProfile(path)
		if err != nil {
			return nil, err
		}
		profiles = append(profiles, p)
	}
	return profiles, nil
}

// readProfile reads one file.
func readProfile(path string) (*profile, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	text, err := readTextFile(path)
	if err != nil {
		return nil, usagef("", "profile: %w", err)
	}
	p := &profile{}
	if err := yaml.UnmarshalWithOptions(text, p, yaml.Strict()); err != nil && len(text) > 0 {
		return nil, usagef("`balsa profile save` writes one", "profile %s, %w", path, yamlProblem(err))
	}
	p.path, p.name = path, strings.TrimSuffix(filepath.Base(path), profileSuffix)
	if secret := p.Password != "" || len(p.OtherUsers) > 0; secret && readableByOthers(info) {
		return nil, usagef("chmod 600 "+safetext.Word(path), "others can read the passwords in profile %s", path)
	}
	return p, nil
}

// readableByOthers reports whether other users of this machine can read or change a file. Windows
// has no such bits.
func readableByOthers(info fs.FileInfo) bool {
	return runtime.GOOS != "windows" && info.Mode().IsRegular() && info.Mode().Perm()&0o077 != 0
}

// write replaces the file of the profile.
func (p *profile) write() error {
	text, err := marshalYAML(p, yaml.UseLiteralStyleIfMultiline(true))
	if err != nil {
		return fmt.Errorf("write profile: %w", err)
	}
	// A file that cannot be read would stop every command, and lose the other passwords.
	var read profile
	if yaml.Unmarshal(text, &read) != nil || read.User != p.User || read.Password != p.Password || !maps.Equal(read.OtherUsers, p.OtherUsers) {
		return fmt.Errorf("profile %s cannot keep this user and password: use UTF-8 without control characters", p.path)
	}
	return writePrivate(p.path, text)
}

// writePrivate replaces a file by one that only its owner can read. A crash leaves the old one.
func writePrivate(path string, text []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return replaceFile(path, func(w io.Writer) error {
		_, err := w.Write(text)
		return err
	})
}
