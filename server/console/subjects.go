package console

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/aymanbagabas/go-udiff"

	"balsa/internal/safetext"
	"balsa/protocol/client/schemas"
	"balsa/protocol/rules/registering"
)

// subjectsPage is the list of the built-in registry's subjects.
type subjectsPage struct {
	Off      bool // the cluster has no registry
	Find     string
	Deleted  bool // the list includes deleted subjects
	Subjects []registering.Schema
	Pages    *pages
}

// subjectPage shows one version of a subject, and how it differs from another.
type subjectPage struct {
	registering.Schema

	Level    string
	Versions []int32 // the nearest ones
	Against  int32   // the other version; 0: there is none
	Lines    []diffLine
	Same     bool // the two versions have the same lines
	Omitted  int  // lines after the last one
}

// diffLine is a line of a schema. Kind is "added", "removed" or empty.
type diffLine struct{ Kind, Text string }

const (
	maxSchemaLines = 20_000
	nearVersions   = 15 // are linked on each side of the shown one
)

func (v *visit) hasOwnRegistry() bool { return v.config.OwnRegistry != nil && v.config.OwnRegistry() }

func (v *visit) subjects() error {
	query, ctx := v.r.URL.Query(), v.r.Context()
	page := &subjectsPage{Off: !v.hasOwnRegistry(), Find: typed(query, "find"), Deleted: query.Has("deleted")}
	if !page.Off {
		api := schemas.Builtin(v.cluster).API(registryPageTime)
		names, err := api.Subjects(ctx, page.Deleted)
		if err == nil {
			names = slices.DeleteFunc(names, func(name string) bool { return !hasText(name, page.Find) })
			names, page.Pages = pageOf(names, v.r.URL)
			page.Subjects, err = api.Latest(ctx, names, page.Deleted)
		}
		if err != nil {
			return registryError(err)
		}
	}
	v.show(http.StatusOK, "subjects", "topics", "Schemas", page)
	return nil
}

// registryPageTime leaves time for the page of an error.
const registryPageTime = pageTime / 2

func registryError(err error) error {
	if refusal, ok := errors.AsType[*schemas.Refusal](err); ok {
		return &plainError{refusal.Status, "The schema registry refuses this", safetext.Line(refusal.Message)}
	}
	return err
}

func (v *visit) describeSubject() error {
	if !v.hasOwnRegistry() {
		return v.subjects()
	}
	page, err := v.subjectPage(schemas.Builtin(v.cluster).API(registryPageTime))
	if err != nil {
		return registryError(err)
	}
	v.show(http.StatusOK, "subject", "topics", "Schema "+safetext.Line(page.Subject), page)
	return nil
}

func (v *visit) subjectPage(api *schemas.API) (_ *subjectPage, err error) {
	query, ctx := v.r.URL.Query(), v.r.Context()
	number := func(name string) int32 {
		n, _ := strconv.ParseInt(query.Get(name), 10, 32) // 0 is the default
		return int32(max(n, 0))
	}
	page := &subjectPage{Against: number("against")}
	if page.Schema, err = api.Version(ctx, query.Get("subject"), number("version"), true); err != nil {
		return nil, err
	}
	if page.Level, err = api.Level(ctx, page.Subject); err != nil {
		return nil, err
	}
	all, err := api.Versions(ctx, page.Subject, true)
	if err != nil {
		return nil, err
	}
	at, _ := slices.BinarySearch(all, page.Version)
	page.Versions = all[max(at-nearVersions, 0):min(at+nearVersions+1, len(all))]
	if page.Against == 0 && at > 0 {
		page.Against = all[at-1]
	}
	before := page.Schema
	if page.Against != 0 {
		if before, err = api.Version(ctx, page.Subject, page.Against, true); err != nil {
			return nil, err
		}
	}
	old, text := comparedText(&before), comparedText(&page.Schema)
	page.Lines, page.Same = diff(old, text), old == text
	if page.Omitted = max(len(page.Lines)-maxSchemaLines, 0); page.Omitted > 0 {
		page.Lines = page.Lines[:maxSchemaLines]
	}
	return page, nil
}

// comparedText is a schema's text with all else in which two versions can differ.
func comparedText(s *registering.Schema) string {
	var text strings.Builder
	for _, ref := range s.References {
		fmt.Fprintf(&text, "// reference %q: version %d of %q\n", ref.Name, ref.Version, ref.Subject)
	}
	if len(s.Metadata) > 0 {
		fmt.Fprintf(&text, "// metadata: %s\n", s.Metadata)
	}
	if len(s.RuleSet) > 0 {
		fmt.Fprintf(&text, "// rules: %s\n", s.RuleSet)
	}
	for line := range strings.Lines(schemas.Indented(s)) {
		text.WriteString(strings.ReplaceAll(strings.TrimRight(line, "\r\n"), "\t", "  ") + "\n")
	}
	return text.String()
}

// diff returns all lines of two texts, each of which ends with a line end.
func diff(before, after string) (all []diffLine) {
	add := func(kind, text string) {
		for line := range strings.Lines(text) {
			all = append(all, diffLine{kind, strings.TrimSuffix(line, "\n")})
		}
	}
	at := 0
	for _, edit := range udiff.Lines(before, after) {
		add("", before[at:edit.Start])
		add("removed", before[edit.Start:edit.End])
		add("added", edit.New)
		at = edit.End
	}
	add("", before[at:])
	return all
}
