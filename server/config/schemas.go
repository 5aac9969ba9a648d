package config

import (
	"net/url"
	"strings"
)

// Schemas name a schema registry that the console uses in place of the built-in one.
type Schemas struct {
	SchemaRegistry             string `yaml:"schema-registry" help:"URL of another schema registry, with which the console reads and writes records."`
	SchemaRegistryUser         string `yaml:"schema-registry-user" help:"User at the schema registry."`
	SchemaRegistryPasswordFile string `yaml:"schema-registry-password-file" help:"File with the password of schema-registry-user."`
	SchemaRegistryCAFile       string `yaml:"schema-registry-ca-file" help:"Certificate of the schema registry's CA; without it, the system's."`
}

// validateRegistry leaves the URL out of its errors, because it may contain a password.
func (s *Schemas) validateRegistry(v *validation) {
	if s.SchemaRegistry == "" || s.SchemaRegistry == NoAddress {
		return
	}
	u, err := url.Parse(s.SchemaRegistry)
	v.check(err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "",
		"schema-registry: must be a URL such as http://localhost:8081")
	v.check(!strings.ContainsAny(s.SchemaRegistry, "@?#"),
		"schema-registry: must have no password or query; use schema-registry-user and schema-registry-password-file")
}
