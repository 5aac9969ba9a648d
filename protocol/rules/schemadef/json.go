package schemadef

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

const (
	// jsonBase is the base of relative references. Nothing is loaded from there.
	jsonBase = "registry://schemas/"
	// maxSubschemas limits the compiler's time, which grows with the square of their number.
	maxSubschemas = 10_000
)

// Validator checks values against a JSON Schema. The first check compiles the schema. Safe for
// concurrent use.
type Validator struct {
	files []Source

	mu          sync.Mutex // guards all below
	schema      *jsonschema.Schema
	err         error
	patterns    map[string]jsonschema.Regexp
	patternSize int // see chargePattern
	// The running validation has this budget left, and has spent this time in backtracking patterns.
	left     Budget
	matching time.Duration
}

// NewValidator returns the Validator of the last of the files.
func NewValidator(files []Source) *Validator {
	return &Validator{files: files, patterns: map[string]jsonschema.Regexp{}}
}

// Check returns an error unless the schema accepts a JSON text. It panics if the validation takes too
// many steps, so the caller needs Contain.
func (c *Validator) Check(text []byte) error {
	value, err := ParseJSON(text)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.left, c.matching = BudgetFor(text), 0; c.schema == nil && c.err == nil {
		c.schema, c.err = c.compile()
	}
	if c.err != nil {
		return fmt.Errorf("the schema %w: %w", ErrUnusable, c.err)
	}
	err = c.schema.Validate(value)
	if invalid, ok := errors.AsType[*jsonschema.ValidationError](err); ok {
		for len(invalid.Causes) > 0 {
			invalid = invalid.Causes[0]
		}
		err = errors.New(strings.TrimPrefix(invalid.Error(), "at '': "))
	}
	return err
}

// Validate implements jsonschema.SchemaExt. It charges for each subschema that is applied, because
// a few references can describe exponential work. Only a panic ends a validation early; Contain
// recovers from it.
func (c *Validator) Validate(_ *jsonschema.ValidatorContext, value any) {
	cost := ElementCost
	switch value := value.(type) {
	case string:
		cost += len(value) / 4
	case []any:
		cost += len(value)
	case map[string]any:
		cost += len(value)
	}
	if c.left.Spend(cost, 0) != nil {
		panic("the validation takes too many steps")
	}
}

func (c *Validator) compile() (*jsonschema.Schema, error) {
	documents, subschemas, booleans := references{}, 0, 0
	for _, file := range c.files {
		document, err := ParseJSON([]byte(file.Text))
		if err != nil {
			return nil, err
		}
		err = EachObject(document, 0, func(object map[string]any, path int) error {
			subschemas, booleans = subschemas+1, booleans+countBooleans(object)
			if max(subschemas, booleans) > maxSubschemas {
				return fmt.Errorf("more than %d subschemas", maxSubschemas)
			}
			if id, _ := object["$id"].(string); max(path, len(id), len(file.Name)) > MaxName {
				return ErrLongName
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
		documents.add(file.Name, document)
	}
	compiler := jsonschema.NewCompiler()
	compiler.DefaultDraft(jsonschema.Draft7) // as in Confluent's registry
	compiler.UseLoader(documents)
	compiler.UseRegexpEngine(c.compilePattern)
	compiler.RegisterFormat(timeFormat("date-time", "", "2026-01-31T08:30:00Z"))
	compiler.RegisterFormat(timeFormat("time", "2026-01-31T", "08:30:00Z"))
	compiler.AssertVocabs()
	compiler.RegisterVocabulary(&jsonschema.Vocabulary{
		URL:     jsonBase + "budget",
		Compile: func(*jsonschema.CompilerContext, map[string]any) (jsonschema.SchemaExt, error) { return c, nil },
	})
	if err := compiler.AddResource(jsonBase, documents[""]); err != nil {
		return nil, err
	}
	return compiler.Compile(jsonBase)
}

// countBooleans counts the members of an object and of its arrays that may be the schemas true and false.
func countBooleans(object map[string]any) (n int) {
	for _, member := range object {
		elements, ok := member.([]any)
		if !ok {
			elements = []any{member}
		}
		for _, element := range elements {
			if _, ok := element.(bool); ok {
				n++
			}
		}
	}
	return n
}

// references are the only documents that a schema can load, by their names in the registry.
type references map[string]any

// add adds a document. It drops a $schema that could not be loaded, such as Snowplow's.
func (r references) add(name string, document any) {
	object, _ := document.(map[string]any)
	if draft, ok := object["$schema"].(string); ok && !strings.Contains(draft, "://json-schema.org/") {
		if _, err := r.Load(draft); err != nil {
			delete(object, "$schema")
		}
	}
	r[name] = document
}

// Load implements jsonschema.URLLoader. The compiler has resolved a relative name against the $id
// of a schema, so the longest name that ends the URL is meant.
func (r references) Load(location string) (any, error) {
	if plain, err := url.PathUnescape(location); err == nil {
		location = plain
	}
	best := ""
	for name := range r {
		if strings.HasSuffix("/"+location, "/"+strings.Trim(name, "./#")) && len(name) > len(best) {
			best = name
		}
	}
	if best == "" {
		return nil, errNoReference
	}
	return r[best], nil
}

var errNoReference = errors.New("not among the schema's references in the registry")
