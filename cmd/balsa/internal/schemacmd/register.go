package schemacmd

import (
	"context"
	"encoding/json/v2"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/sr"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/jsonform"
	"balsa/internal/textfile"
	"balsa/protocol/client/schemas"
	"balsa/protocol/rules/registering"
	"balsa/protocol/rules/schemadef"
)

// schemaFile is the input of register and check.
type schemaFile struct {
	target
	cli.Format
	Subject   string   `arg:"" help:"Name of the subject, such as orders-value for the values of the topic orders."`
	File      string   `arg:"" help:"File with the schema; - is standard input."`
	Type      string   `placeholder:"TYPE" help:"avro, protobuf or json (default: by the file's name and content)."`
	Reference []string `sep:"none" placeholder:"NAME=SUBJECT[@N]" help:"A schema that it uses (default version: latest)."`
}

// read returns the schema of the file. A reference without a version has -1.
func (f *schemaFile) read(ctx context.Context, std *cli.Streams) (s registering.Schema, err error) {
	for _, text := range f.Reference {
		ref := registering.Reference{Version: -1}
		ref.Name, ref.Subject, _ = strings.Cut(text, "=")
		if subject, version, ok := strings.CutLast(ref.Subject, "@"); ok {
			if n, err := strconv.ParseInt(version, 10, 32); err == nil {
				ref.Subject, ref.Version = subject, int32(n)
			}
		}
		if ref.Name == "" || ref.Subject == "" {
			return s, cli.Usagef("for example --reference shop/address.proto=address@2",
				"--reference %s: want the name in the schema, and a subject", text)
		}
		s.References = append(s.References, ref)
	}
	text, err := cli.Interruptible(ctx, func() ([]byte, error) { return f.content(std) })
	switch {
	case err != nil:
		return s, cli.Usagef("", "read the schema: %w", err)
	case len(text) > schemadef.MaxSchemaBytes:
		return s, cli.Usagef("", "%s is larger than %d MiB, the limit of a schema", f.File,
			schemadef.MaxSchemaBytes>>20)
	case !utf8.Valid(text):
		return s, cli.Usagef("save it as UTF-8", "%s is neither UTF-8 nor UTF-16", f.File)
	}
	if s.Schema, s.Type = string(text), strings.ToUpper(f.Type); s.Type == "" {
		s.Type = string(formatOf(f.File, text))
	}
	if !slices.Contains([]string{"AVRO", "PROTOBUF", "JSON"}, s.Type) {
		return s, cli.Usagef("", "--type %s: want avro, protobuf or json", f.Type)
	}
	return s, nil
}

func (f *schemaFile) content(std *cli.Streams) ([]byte, error) {
	input := std.In
	if f.File != "-" {
		file, err := os.Open(cli.WithHome(f.File))
		if err != nil {
			return nil, err
		}
		defer func() { _ = file.Close() }()
		input = file
	}
	return io.ReadAll(io.LimitReader(textfile.NewReader(input), schemadef.MaxSchemaBytes+1))
}

// formatOf tells the format by the extension, or else by the text. Both Avro and JSON Schema come in .json.
func formatOf(name string, text []byte) schemadef.Format {
	switch first := strings.TrimSpace(string(text)); {
	case strings.EqualFold(filepath.Ext(name), ".avsc"):
		return schemadef.Avro
	case strings.EqualFold(filepath.Ext(name), ".proto"), first != "" && !strings.ContainsAny(first[:1], `{["`):
		return schemadef.Protobuf
	}
	var object map[string]any
	if json.Unmarshal(text, &object, jsonform.Lenient) != nil {
		return schemadef.Avro // the registry reports mistakes
	}
	kind, named := object["type"].(string)
	if object["$schema"] != nil || object != nil && !named ||
		slices.Contains([]string{"object", "integer", "number"}, kind) {
		return schemadef.JSON
	}
	return schemadef.Avro
}

type registerCmd struct {
	schemaFile
	ID int32 `name:"id" placeholder:"N" help:"Give a lost id its schema again, as a deleted version."`
}

// Help is shown below the flags.
func (c *registerCmd) Help() string {
	return `The schema must be compatible with the earlier versions. If it is one of them, nothing changes.

Register the schemas that it uses first. The NAME of a reference is the full name of an Avro type, the path of a
Protobuf import, or the $ref of a JSON Schema.`
}

// Run registers the schema.
func (c *registerCmd) Run(ctx context.Context, std *cli.Streams) error {
	schema, err := c.read(ctx, std)
	if err != nil {
		return err
	}
	if c.ID != 0 {
		return c.store(ctx, std, schema)
	}
	return c.with(ctx, func(api *schemas.API) error {
		did := "kept"
		s, err := api.LookUp(ctx, c.Subject, schema)
		if schemas.IsRefusal(err, http.StatusNotFound) || err == nil && s.Deleted {
			if did, err = "registered", api.Register(ctx, c.Subject, schema); err == nil {
				s, err = api.LookUp(ctx, c.Subject, schema) // older registries answer only with the id
			}
		}
		if err != nil {
			return err
		}
		if c.JSON() {
			return cli.PrintJSON(std.Out, s)
		}
		fmt.Fprintln(std.Out, did, describe(&s))
		return nil
	})
}

// store answers --id. The registry would take an invalid text for one of another registry, and the id would
// keep it for ever.
func (c *registerCmd) store(ctx context.Context, std *cli.Streams, schema registering.Schema) error {
	return withBuiltin(ctx, &c.Connection, func(api *schemas.API) error {
		if _, err := api.LookUp(ctx, c.Subject, schema); err != nil && !schemas.IsRefusal(err, http.StatusNotFound) {
			return err
		}
		if err := api.Store(ctx, c.Subject, c.ID, schema); err != nil {
			return err
		}
		s, err := api.ByID(ctx, c.ID)
		if err != nil {
			return err
		}
		if c.JSON() {
			return cli.PrintJSON(std.Out, s)
		}
		fmt.Fprintf(std.Out, "id %d decodes records; the latest version of %s is unchanged\n", c.ID, c.Subject)
		return nil
	})
}

type checkCmd struct{ schemaFile }

// Help is shown below the flags.
func (c *checkCmd) Help() string {
	return "It changes nothing. The exit code is 1 if the schema is invalid or incompatible."
}

// Run compares the schema as a registration would.
func (c *checkCmd) Run(ctx context.Context, std *cli.Streams) error {
	schema, err := c.read(ctx, std)
	if err != nil {
		return err
	}
	return c.with(ctx, func(api *schemas.API) error {
		verdict := schemas.Verdict{Compatible: true, Messages: []string{}}
		says := "compatible with " + c.Subject
		switch known, err := api.LookUp(ctx, c.Subject, schema); {
		case err == nil:
			says = "it is " + describe(&known)
		case schemas.IsRefusal(err, http.StatusNotFound):
			if schemas.IsRefusal(err, sr.ErrSubjectNotFound.Code) { // the name may be misspelt
				says = "valid; it would be the first version of " + c.Subject
			}
			if verdict, err = api.Check(ctx, c.Subject, schema); err != nil {
				return err
			}
		default:
			return err
		}
		switch {
		case c.JSON():
			err = cli.PrintJSON(std.Out, verdict)
		case verdict.Compatible:
			fmt.Fprintln(std.Out, says)
		default:
			for _, message := range verdict.Messages {
				fmt.Fprintln(std.Out, message)
			}
		}
		if !verdict.Compatible {
			return cli.Failf("", "subject %s would refuse the schema", c.Subject)
		}
		return err
	})
}
