package registry

import (
	"cmp"
	"context"
	"encoding/json/jsontext"
	"slices"
	"strings"

	"balsa/protocol/rules/schemadef"
	"balsa/server/registry/subjects"
)

// configUpdate is the body of a PUT, and its answer. A GET has another name for the level.
type configUpdate struct {
	subjects.Config

	Compatibility subjects.Level `json:"compatibility,omitempty"`
}

type modeBody struct {
	Mode subjects.Mode `json:"mode"`
}

// settings returns the effective settings. A subject must have its own, unless the query allows the global ones.
func (c *call) settings(ctx context.Context, own func(subjects.Settings) bool, none error) (subjects.Settings, error) {
	return view(ctx, c.log, func(s *subjects.State) (subjects.Settings, error) {
		if c.subject == "" || c.flag("defaultToGlobal") {
			return s.Effective(c.subject), nil
		}
		found := s.Own(c.subject)
		if !own(found) {
			return found, none
		}
		found.Level = cmp.Or(found.Level, s.Effective(c.subject).Level) // clients expect one in each config
		return found, nil
	})
}

func (c *call) getConfig(ctx context.Context) (any, error) {
	found, err := c.settings(ctx, func(s subjects.Settings) bool { return s.Config != subjects.Config{} },
		subjects.NoConfig.With("Subject '%s' does not have subject-level compatibility configured.", c.subject))
	return found.Config, err
}

func (c *call) getMode(ctx context.Context) (any, error) {
	found, err := c.settings(ctx, func(s subjects.Settings) bool { return s.Mode != "" },
		subjects.NoMode.With("Subject '%s' does not have subject-level mode configured.", c.subject))
	return modeBody{found.Mode}, err
}

func (c *call) setConfig(ctx context.Context) (any, error) {
	var body configUpdate
	var members map[string]jsontext.Value
	if err := cmp.Or(c.decode(&body), c.decode(&members)); err != nil {
		return nil, err
	}
	for _, name := range []string{
		"alias", "validateFields", "defaultMetadata", "overrideMetadata", "defaultRuleSet", "overrideRuleSet",
	} {
		if !slices.Contains([]string{"", "null", "false", `""`, "{}"}, string(members[name])) {
			return nil, subjects.InvalidConfig.With("This registry does not support the config %s.", name)
		}
	}
	config := body.Config
	config.Level = subjects.Level(strings.ToUpper(string(cmp.Or(body.Compatibility, body.Level))))
	config.Policy = schemadef.Policy(strings.ToUpper(string(config.Policy)))
	if config == (subjects.Config{}) {
		return nil, subjects.InvalidConfig.With(`The body sets nothing: want one such as {"compatibility": "FULL"}.`)
	}
	answer := configUpdate{config, config.Level}
	answer.Level = ""
	return answer, c.log.change(ctx, c.subject, func(s *subjects.State, e *subjects.Entry) error {
		return s.SetConfig(e, config)
	})
}

func (c *call) deleteConfig(ctx context.Context) (any, error) {
	var before subjects.Config
	err := c.log.change(ctx, c.subject, func(s *subjects.State, e *subjects.Entry) error {
		before = s.Effective(c.subject).Config
		return s.DeleteConfig(e)
	})
	return before, err
}

func (c *call) setMode(ctx context.Context) (any, error) {
	var body modeBody
	if err := c.decode(&body); err != nil {
		return nil, err
	}
	body.Mode = subjects.Mode(strings.ToUpper(string(body.Mode)))
	return body, c.log.change(ctx, c.subject, func(s *subjects.State, e *subjects.Entry) error {
		return s.SetMode(e, body.Mode, c.flag("force"))
	})
}

func (c *call) deleteMode(ctx context.Context) (any, error) {
	var before modeBody
	err := c.log.change(ctx, c.subject, func(s *subjects.State, e *subjects.Entry) error {
		before.Mode = cmp.Or(s.Own(c.subject).Mode, subjects.ReadWrite)
		return s.DeleteMode(e)
	})
	return before, err
}
