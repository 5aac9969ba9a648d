package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"strings"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/safetext"
)

type profileCmd struct {
	Save   profileSaveCmd   `cmd:"" help:"Connect with the given flags, and keep them in a profile."`
	List   profileListCmd   `cmd:"" help:"List the profiles."`
	Remove profileRemoveCmd `cmd:"" help:"Delete profiles."`
}

// Help is shown below the commands.
func (c *profileCmd) Help() string {
	return `A profile is a file with the addresses, the CA and the users of one cluster: ~/.config/balsa/NAME.yaml.
Every command that is a client uses one of them:
  1. the one that --profile or BALSA_PROFILE names, which may also be the path of a file;
  2. otherwise the one that has an address of --brokers or BALSA_BROKERS;
  3. without addresses the profile "default", and without that localhost:9092.
If the profiles of several clusters have the address, the server's certificate chooses among them.
Flags come before the environment, and that before the profile.

The password of a user comes from --password-file, BALSA_PASSWORD, the profile or a prompt, in this order. There is
no flag for the password itself, because others on the machine can read the flags of a process.`
}

type profileSaveCmd struct {
	connect.Connection
	connect.Registry
	Name string `arg:"" optional:"" default:"default" help:"Name of the profile (default: default)."`
}

// Help is shown below the flags.
func (c *profileSaveCmd) Help() string {
	return `Example:
  balsa profile save work -b kafka.example.com:9093 --ca-file ca.pem --as alice
A user who is new to the profile is added to it. Commands take that user with --as.`
}

// Run tries the connection before it saves the profile.
func (c *profileSaveCmd) Run(ctx context.Context, std *cli.Streams) error {
	path, err := connect.ProfilePath(c.Name)
	if err != nil {
		return err
	}
	p, err := connect.ProfileToChange(path)
	if errors.Is(err, fs.ErrNotExist) {
		p, err = &connect.Profile{Path: path, Name: c.Name}, nil
	}
	if err != nil {
		return err
	}
	if c.Profile == "" && p.Has(c.Brokers) {
		c.Profile = path // another profile may have the address, too
	}
	id, err := c.Identity()
	if err != nil {
		return err
	}
	client, err := c.Dial(ctx)
	if err != nil {
		return err
	}
	client.Close()
	before := *p
	before.OtherUsers = maps.Clone(p.OtherUsers)
	if err := c.update(p, id); err != nil {
		return err
	}
	if err := c.checkSameCluster(&before, p, id.User); err != nil {
		return err
	}
	if err := c.updateRegistry(ctx, p); err != nil {
		return err
	}
	if err := p.Write(); err != nil {
		return cli.Failf("", "save profile %s: %w", c.Name, err)
	}
	fmt.Fprintf(std.Out, "saved profile %s: %s\n", p.Name, profileSummary(p))
	return nil
}

// checkSameCluster refuses to turn a profile with passwords into that of another cluster. It may have
// the only copy of them.
func (c *profileSaveCmd) checkSameCluster(before, after *connect.Profile, user string) error {
	from, err := c.ProfileInUse()
	if err != nil || !before.HasPasswords() {
		return err
	}
	elsewhere := len(before.Brokers) > 0 && !before.Has(after.Brokers)
	unused := from == nil || from.Path != before.Path
	password := before.PasswordOf(user)
	replaced := password != "" && password != after.PasswordOf(user)
	if elsewhere && (unused || replaced) || replaced && before.CA != after.CA {
		return cli.Failf("save under another name, or `balsa profile remove` it first. If its cluster has only moved, "+
			"add --profile "+safetext.Word(c.Name),
			"profile %s has the passwords of another cluster (%s)", c.Name, profileSummary(before))
	}
	return nil
}

// update takes over what the flags, the environment and the profile in use say.
func (c *profileSaveCmd) update(p *connect.Profile, id *connect.Identity) error {
	from, err := c.ProfileInUse()
	if err != nil {
		return err
	}
	if from != nil && from.Path != p.Path {
		p.TLS, p.CA, p.CertFile, p.KeyFile = from.TLS, from.CA, from.File(from.CertFile), from.File(from.KeyFile)
	}
	p.Brokers, p.Mechanism, p.TLS = id.Brokers, id.Mechanism, p.TLS || c.TLS
	if c.CAFile != "" {
		text, err := cli.ReadTextFile(c.CAFile)
		if err != nil {
			return err
		}
		p.CA = string(text)
	}
	if c.CertFile != "" {
		if p.CertFile, err = filepath.Abs(c.CertFile); err != nil {
			return err
		}
		if p.KeyFile, err = filepath.Abs(cmp.Or(c.KeyFile, c.CertFile)); err != nil {
			return err
		}
	}
	if id.User != "" || id.Password != "" {
		p.SetPassword(id.User, id.Password)
	}
	return nil
}

// updateRegistry tries a new schema registry before it takes it over.
func (c *profileSaveCmd) updateRegistry(ctx context.Context, p *connect.Profile) error {
	use, err := c.RegistryInUse(&c.Connection)
	if err != nil || use == p.Registry || use.URL == "" && c.SchemaRegistry != connect.NoRegistry {
		return err
	}
	p.Registry = use
	registry, err := connect.OpenRegistry(use)
	if registry == nil {
		return err
	}
	if err := registry.Check(ctx); err != nil {
		return cli.Failf("", "profile %s is not saved: %w", c.Name, err)
	}
	return nil
}

// profileSummary describes the profile in one line, without its secrets.
func profileSummary(p *connect.Profile) string {
	text := strings.Join(p.Brokers, ",")
	if p.TLS || p.CA != "" || p.CertFile != "" {
		text += " with TLS"
	}
	if users := p.Users(); len(users) > 0 {
		text += " as " + strings.Join(users, ", ")
	}
	if p.Registry.URL != "" {
		text += ", with a schema registry"
	}
	return text
}

type profileListCmd struct{ cli.Format }

type listedProfile struct {
	Name    string   `json:"name"`
	Brokers []string `json:"brokers"`
	TLS     bool     `json:"tls"`
	Users   []string `json:"users"`
	File    string   `json:"file"`
}

// Run lists the profiles, without their passwords.
func (c *profileListCmd) Run(std *cli.Streams) error {
	profiles, err := connect.ListProfiles()
	if err != nil {
		return err
	}
	listed := []listedProfile{}
	for _, p := range profiles {
		listed = append(listed, listedProfile{p.Name, p.Brokers, p.TLS || p.CA != "" || p.CertFile != "", p.Users(), p.Path})
	}
	if c.JSON() {
		return cli.PrintJSON(std.Out, listed)
	}
	if len(listed) == 0 {
		fmt.Fprintln(std.Err, "no profiles; `balsa profile save` makes one")
		return nil
	}
	g := cli.NewGrid("name", "brokers", "tls", "users")
	for _, p := range listed {
		encrypted := "no"
		if p.TLS {
			encrypted = "yes"
		}
		g.Add(p.Name, strings.Join(p.Brokers, ","), encrypted, cmp.Or(strings.Join(p.Users, ","), "-"))
	}
	g.Print(std.Out)
	return nil
}

type profileRemoveCmd struct {
	Names []string `arg:"" name:"profile" help:"Profiles to delete."`
}

// Run deletes the files. It checks all names before it deletes the first.
func (c *profileRemoveCmd) Run(std *cli.Streams) error {
	profiles := make([]*connect.Profile, len(c.Names))
	for i, name := range c.Names {
		path, err := connect.ProfilePath(name)
		if err != nil {
			return err
		}
		if profiles[i], err = connect.ProfileToChange(path); errors.Is(err, fs.ErrNotExist) {
			return cli.Failf("`balsa profile list` shows the profiles", "there is no profile %s (%s)", name, path)
		} else if err != nil {
			return err
		}
	}
	for i, p := range profiles {
		if err := p.Remove(); err != nil && !errors.Is(err, fs.ErrNotExist) { // it may be named twice
			return cli.Failf("", "remove profile %s: %w", c.Names[i], err)
		}
		fmt.Fprintf(std.Out, "removed profile %s\n", c.Names[i])
	}
	return nil
}
