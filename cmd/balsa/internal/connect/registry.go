package connect

import (
	"cmp"
	"context"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/client/schemas"
)

// Registry is embedded by the commands that use a schema registry.
type Registry struct {
	SchemaRegistry             string `group:"Schema registry" env:"BALSA_SCHEMA_REGISTRY" placeholder:"URL" help:"Schema registry (default: the profile's, or else the cluster's own; none: raw bytes)."`
	SchemaRegistryUser         string `group:"Schema registry" env:"BALSA_SCHEMA_REGISTRY_USER" placeholder:"USER" help:"User at the registry."`
	SchemaRegistryPasswordFile string `group:"Schema registry" env:"BALSA_SCHEMA_REGISTRY_PASSWORD_FILE" placeholder:"FILE" help:"File with that user's password."`
	SchemaRegistryCAFile       string `group:"Schema registry" env:"BALSA_SCHEMA_REGISTRY_CA_FILE" placeholder:"FILE" help:"Certificate of the registry's CA (default: the system's)."`
}

// NoRegistry is the value of --schema-registry that overrides the environment and the profile.
const NoRegistry = "none"

// RegistryInUse merges flags, environment and profile. Without a registry the result is empty.
// The credentials of a profile go only to the registry of that profile.
func (r *Registry) RegistryInUse(c *Connection) (use ProfileRegistry, err error) {
	p, err := c.ProfileInUse()
	if err != nil || r.SchemaRegistry == NoRegistry {
		return use, err
	}
	use.URL = strings.TrimRight(r.SchemaRegistry, "/")
	if p != nil && (use.URL == "" || use.URL == strings.TrimRight(p.Registry.URL, "/")) {
		use = p.Registry
	}
	if use.URL == "" {
		return ProfileRegistry{}, nil
	}
	if user := r.SchemaRegistryUser; user != "" && user != use.User {
		use.User, use.Password = user, ""
	}
	use.Password = cmp.Or(os.Getenv(schemas.PasswordVariable), use.Password)
	if r.SchemaRegistryPasswordFile != "" {
		if use.Password, err = ReadPassword(cli.WithHome(r.SchemaRegistryPasswordFile)); err != nil {
			return use, err
		}
	}
	if (use.User == "") != (use.Password == "") {
		return use, cli.Usagef(registryLoginHint, "the schema registry needs both a user and a password, or neither")
	}
	if r.SchemaRegistryCAFile != "" {
		text, err := cli.ReadTextFile(cli.WithHome(r.SchemaRegistryCAFile))
		if err != nil {
			return use, cli.Usagef("", "--schema-registry-ca-file: %w", err)
		}
		use.CA = string(text)
	}
	return use, nil
}

const registryLoginHint = "log in with --schema-registry-user, and --schema-registry-password-file or " +
	schemas.PasswordVariable

// OpenRegistry returns the client of a registry, or nil if use is empty. It sends no request.
func OpenRegistry(use ProfileRegistry) (*schemas.Registry, error) {
	if use.URL == "" {
		return nil, nil
	}
	registry, err := schemas.New(schemas.Config{URL: use.URL, User: use.User, Password: use.Password, CA: use.CA})
	if err == nil {
		return registry, nil
	}
	hint := ""
	if strings.Contains(use.URL, "@") {
		hint = registryLoginHint
	}
	return nil, cli.Usagef(hint, "--schema-registry: %w", err)
}

// Schemas returns the command's session with its registry: that of the flags or the profile, or else the
// one of the client's cluster. It is nil if there is none.
func (r *Registry) Schemas(ctx context.Context, c *Connection, client kmsg.Requestor) (*schemas.Session, error) {
	use, err := r.RegistryInUse(c)
	if err != nil {
		return nil, err
	}
	registry, err := OpenRegistry(use)
	if err == nil && registry == nil && r.SchemaRegistry != NoRegistry {
		ctx, cancel := context.WithTimeout(ctx, c.Timeout)
		defer cancel()
		registry, err = schemas.FindBuiltin(ctx, client)
	}
	return registry.NewSession(), err
}
