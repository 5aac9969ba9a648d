package server

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"balsa/internal/client/schemas"
	"balsa/server/config"
)

// openRegistry returns the console's schema registry, or nil. It sends no request.
//
//nolint:forbidigo // these files are settings, not data
func openRegistry(c config.Schemas) (*schemas.Registry, error) {
	if c.SchemaRegistry == "" || c.SchemaRegistry == config.NoAddress {
		return nil, nil
	}
	use := schemas.Config{URL: c.SchemaRegistry, User: c.SchemaRegistryUser}
	if use.Password = os.Getenv(schemas.PasswordVariable); c.SchemaRegistryPasswordFile != "" {
		text, err := os.ReadFile(c.SchemaRegistryPasswordFile)
		if err != nil {
			return nil, fmt.Errorf("schema-registry-password-file: %w", err)
		}
		use.Password = strings.TrimRight(string(text), "\r\n")
	}
	if (use.User == "") != (use.Password == "") {
		return nil, errors.New("schema-registry-user and schema-registry-password-file: set both, or neither")
	}
	if c.SchemaRegistryCAFile != "" {
		text, err := os.ReadFile(c.SchemaRegistryCAFile)
		if err != nil {
			return nil, fmt.Errorf("schema-registry-ca-file: %w", err)
		}
		use.CA = string(text)
	}
	registry, err := schemas.New(use)
	if err != nil {
		return nil, fmt.Errorf("schema-registry: %w", err)
	}
	return registry, nil
}
