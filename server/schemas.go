package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"balsa/protocol/client/schemas"
	"balsa/server/config"
)

// outsideRegistry returns the schema registry of the settings, or nil. It sends no request.
//
//nolint:forbidigo // these files are settings, not data
func outsideRegistry(c config.Schemas) (*schemas.Registry, error) {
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

// warnOfPlainSchedules warns of each schedule of StartWith whose queue has schemas. Clients do not wait
// for it, because the registry may keep its own data in this cluster.
func (s *Server) warnOfPlainSchedules(ctx context.Context) {
	if len(s.stage.initial.Schedules) == 0 {
		return
	}
	registry, err := outsideRegistry(s.config.Schemas)
	if err != nil {
		s.logger.Warn("cannot look for the schemas of the configuration's schedules", "err", err)
		return
	}
	session := registry.NewSession()
	for _, wanted := range s.stage.initial.Schedules {
		warning := session.PlainWarning(ctx, wanted.Queue, "the message is plain text")
		if warning != "" && ctx.Err() == nil {
			s.logger.Warn("a schedule of the configuration uses no schema", "schedule", wanted.Name, "reason", warning)
		}
	}
}
