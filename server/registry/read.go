package registry

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json/jsontext"
	"slices"
	"strconv"
	"strings"
	"uuid"

	"balsa/protocol/rules/registering"
	"balsa/protocol/rules/schemadef"
	"balsa/server/registry/subjects"
)

// describe returns a version as the API shows it.
func (c *call) describe(v subjects.Version) (registering.Schema, error) {
	s := registering.Schema{
		Subject: v.Subject, Version: v.Number, ID: v.ID, References: v.References, Schema: v.Text,
		// An empty Value that is not nil cannot be written.
		Metadata: append(jsontext.Value(nil), v.Metadata...), RuleSet: append(jsontext.Value(nil), v.RuleSet...),
	}
	if c.modern {
		s.GUID, s.Deleted = uuid.UUID(v.GUID).String(), v.Deleted
	}
	if c.modern || v.Format != schemadef.Avro { // the oldest clients know only Avro, and not this field
		s.Type = string(v.Format)
	}
	if v.Format == schemadef.Protobuf && c.query.Get("format") == "serialized" {
		if v.Serialized == nil {
			return s, subjects.InvalidSchema.With("Schema %d was imported, and does not compile here.", v.ID)
		}
		s.Schema = base64.StdEncoding.EncodeToString(v.Serialized)
	}
	return s, nil
}

// show answers with the version that find returns.
func (c *call) show(ctx context.Context, find func(*subjects.State) (subjects.Version, error)) (any, error) {
	v, err := view(ctx, c.log, find)
	if err != nil {
		return nil, err
	}
	return c.describe(v)
}

// textOf turns a call that answers with a schema into one that answers with its text alone.
func textOf(answer func(*call, context.Context) (any, error)) func(*call, context.Context) (any, error) {
	return func(c *call, ctx context.Context) (any, error) {
		value, err := answer(c, ctx)
		schema, _ := value.(registering.Schema)
		return plainText(schema.Schema), err
	}
}

// id reads the id of the path. No schema has the id 0.
func (c *call) id(*subjects.State) int32 {
	id, _ := strconv.ParseInt(c.operand, 10, 64)
	if int64(int32(id)) != id {
		return 0
	}
	return int32(id)
}

func (c *call) idOfGUID(s *subjects.State) int32 {
	guid, err := uuid.Parse(c.operand)
	if err != nil {
		return 0
	}
	return s.IDOf(guid)
}

// firstUse returns a version with an id that the caller may describe.
func (c *call) firstUse(s *subjects.State, id int32) (subjects.Version, error) {
	hidden := false
	for v := range s.Uses(id) {
		if c.sees(v.Subject) {
			return v, nil
		}
		hidden = true
	}
	if hidden { // the subjects are not the caller's to know
		return subjects.Version{}, denial("DESCRIBE on the topic of a subject that has this schema")
	}
	return subjects.Version{}, subjects.NoSchema.With("Schema %.50s not found.", c.operand)
}

func (c *call) schema(ctx context.Context, id func(*subjects.State) int32) (registering.Schema, error) {
	v, err := peek(ctx, c.log, func(s *subjects.State) (subjects.Version, error) { return c.firstUse(s, id(s)) })
	if err != nil {
		return registering.Schema{}, err
	}
	schema, err := c.describe(v)
	if schema.Subject, schema.Version, schema.Deleted = "", 0, false; !c.modern {
		schema.ID = 0
	}
	return schema, err
}

func (c *call) schemaByID(ctx context.Context) (any, error) { return c.schema(ctx, c.id) }

func (c *call) schemaByGUID(ctx context.Context) (any, error) { return c.schema(ctx, c.idOfGUID) }

func (c *call) idsOfGUID(ctx context.Context) (any, error) {
	v, err := peek(ctx, c.log,
		func(s *subjects.State) (subjects.Version, error) { return c.firstUse(s, c.idOfGUID(s)) })
	if err != nil {
		return nil, err
	}
	return []map[string]any{{"context": ".", "id": v.ID}}, nil
}

// uses returns the subject and the number of each version with the id of the path, in order.
func (c *call) uses(ctx context.Context) ([]registering.Schema, error) {
	return view(ctx, c.log, func(s *subjects.State) (all []registering.Schema, err error) {
		id, deleted := c.id(s), c.flag("deleted")
		if _, err := c.firstUse(s, id); err != nil {
			return nil, err
		}
		for v := range s.Uses(id) {
			if (deleted || !v.Deleted) && c.sees(v.Subject) {
				all = append(all, registering.Schema{Subject: v.Subject, Version: v.Number})
			}
		}
		slices.SortFunc(all, func(a, b registering.Schema) int {
			return cmp.Or(strings.Compare(a.Subject, b.Subject), cmp.Compare(a.Version, b.Version))
		})
		return all, nil
	})
}

func (c *call) versionsOfID(ctx context.Context) (any, error) {
	all, err := c.uses(ctx)
	return page(c, all), err
}

func (c *call) subjectsOfID(ctx context.Context) (any, error) {
	all, err := c.uses(ctx)
	var names []string
	for _, use := range all {
		names = append(names, use.Subject)
	}
	return page(c, slices.Compact(names)), err
}

// names returns the subjects that the query selects and the caller may describe.
func (c *call) names(s *subjects.State, want subjects.Selection) []string {
	prefix := strings.TrimPrefix(strings.TrimPrefix(c.query.Get("subjectPrefix"), ":*:"), defaultContext)
	return slices.DeleteFunc(s.Subjects(prefix, want), func(name string) bool { return !c.sees(name) })
}

func (c *call) listSubjects(ctx context.Context) (any, error) {
	return view(ctx, c.log,
		func(s *subjects.State) ([]string, error) { return page(c, c.names(s, c.selection())), nil })
}

// maxListBytes bounds the texts in one answer.
const maxListBytes = 32 << 20

func (c *call) listSchemas(ctx context.Context) (any, error) {
	want := subjects.Selection{Live: true, Deleted: c.flag("deleted")}
	found, err := view(ctx, c.log, func(s *subjects.State) (all []subjects.Version, err error) {
		for _, name := range c.names(s, want) {
			versions, _ := s.Versions(name, want) // the subject exists
			if c.flag("latestOnly") {
				versions = versions[len(versions)-1:]
			}
			all = append(all, versions...)
		}
		return page(c, all), nil
	})
	all, size := make([]registering.Schema, len(found)), 0
	for i := 0; i < len(found) && err == nil; i++ {
		all[i], err = c.describe(found[i])
		if size += len(all[i].Schema) + len(all[i].Metadata) + len(all[i].RuleSet); size > maxListBytes {
			err = subjects.BadRequest.With("These schemas have more than %d MiB. Ask with offset and limit.",
				maxListBytes>>20)
		}
	}
	return all, err
}

func (c *call) listVersions(ctx context.Context) (any, error) {
	all, err := view(ctx, c.log, func(s *subjects.State) ([]subjects.Version, error) {
		return s.Versions(c.subject, c.selection())
	})
	var numbers []int32
	for _, v := range page(c, all) {
		numbers = append(numbers, v.Number)
	}
	return append([]int32{}, numbers...), err
}

func (c *call) version(ctx context.Context) (any, error) {
	number, err := c.number()
	if err != nil {
		return nil, err
	}
	return c.show(ctx, func(s *subjects.State) (subjects.Version, error) {
		return s.Version(c.subject, number, c.flag("deleted"))
	})
}

func (c *call) versionByMetadata(ctx context.Context) (any, error) {
	want := map[string]string{}
	for i, key := range c.query["key"] {
		if values := c.query["value"]; i < len(values) {
			want[key] = values[i]
		}
	}
	return c.show(ctx, func(s *subjects.State) (subjects.Version, error) {
		return s.WithProperties(c.subject, want, c.flag("deleted"))
	})
}

// referrers lists ids, which reveal nothing of the subjects that have them.
func (c *call) referrers(ctx context.Context) (any, error) {
	number, err := c.number()
	if err != nil {
		return nil, err
	}
	all, err := view(ctx, c.log,
		func(s *subjects.State) ([]subjects.Version, error) { return s.Referrers(c.subject, number) })
	var ids []int32
	for _, v := range all {
		ids = append(ids, v.ID)
	}
	slices.Sort(ids)
	return page(c, slices.Compact(ids)), err
}

func (c *call) clusterID(context.Context) (any, error) {
	clusters := map[string]string{
		"kafka-cluster": c.config.Image().ClusterID, "schema-registry-cluster": "schema-registry",
	}
	return map[string]any{"scope": map[string]any{"path": []string{}, "clusters": clusters}}, nil
}
