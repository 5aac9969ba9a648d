package management

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dlclark/regexp2/v2"
)

const (
	// The sizes of a page are RabbitMQ's.
	defaultPageSize, maxPageSize = 100, 500
	maxPatternBytes              = 1024
	maxColumns                   = 100
	// matchTimeout bounds one match, and all matches of a request. Lookahead needs backtracking.
	matchTimeout = time.Second
)

// listing has the parameters that every list takes. As in RabbitMQ, only a page is filtered.
type listing struct {
	page, size int    // page 0: a plain array
	name       string // a part of the name, or a regular expression
	useRegex   bool
	sort       []string // the path of a field
	reverse    bool
	columns    [][]string
}

func parseListing(q url.Values) (l listing, _ *refusal) {
	l.reverse = q.Get("sort_reverse") == "true"
	if field := q.Get("sort"); field != "" {
		l.sort = strings.Split(field, ".")
	}
	for column := range strings.FieldsFuncSeq(q.Get("columns"), func(r rune) bool { return r == ',' }) {
		if l.columns = append(l.columns, strings.Split(column, ".")); len(l.columns) > maxColumns {
			return l, refuse(http.StatusBadRequest, "columns: want at most %d", maxColumns)
		}
	}
	if !q.Has("page") {
		return l, nil
	}
	l.name, l.useRegex = q.Get("name"), q.Get("use_regex") == "true"
	page, _ := strconv.ParseInt(q.Get("page"), 10, 32)
	l.size, _ = strconv.Atoi(cmp.Or(q.Get("page_size"), strconv.Itoa(defaultPageSize)))
	if l.page = int(page); l.page < 1 || l.size < 1 || l.size > maxPageSize {
		return l, refuse(http.StatusBadRequest,
			"page %.20q, page_size %.20q: want a page from 1, and a size from 1 to %d",
			q.Get("page"), q.Get("page_size"), maxPageSize)
	}
	if len(l.name) > maxPatternBytes {
		return l, refuse(http.StatusBadRequest, "name has %d bytes: want at most %d", len(l.name), maxPatternBytes)
	}
	return l, nil
}

// filter returns the things whose names the listing asks for. Case does not matter.
func filter[T any](l listing, all []T, nameOf func(T) string) (kept []T, _ *refusal) {
	if l.name == "" {
		return all, nil
	}
	part := strings.ToLower(l.name)
	matches := func(name string) (bool, error) { return strings.Contains(strings.ToLower(name), part), nil }
	if l.useRegex {
		pattern, err := regexp2.Compile(l.name, regexp2.RE2|regexp2.IgnoreCase)
		if err != nil {
			return nil, refuse(http.StatusBadRequest, "name: %v", err)
		}
		pattern.MatchTimeout, matches = matchTimeout, pattern.MatchString
	}
	began := time.Now()
	for _, one := range all {
		found, err := matches(nameOf(one))
		if err != nil || time.Since(began) > matchTimeout {
			return nil, refuse(http.StatusBadRequest, "name takes more than %v to match: simplify it", matchTimeout)
		}
		if found {
			kept = append(kept, one)
		}
	}
	return kept, nil
}

// list answers with rows that are in their default order.
func (r *request) list(rows []object) (any, *refusal) {
	l, refused := parseListing(r.query)
	if refused != nil {
		return nil, refused
	}
	kept, refused := filter(l, rows, func(row object) string { return fmt.Sprint(row["name"]) })
	if refused != nil {
		return nil, refused
	}
	return l.answer(kept, len(rows)), nil
}

// single answers with the wanted columns of one row.
func (r *request) single(row object) (any, *refusal) {
	l, refused := parseListing(r.query)
	return l.project(row), refused
}

// answer sorts, cuts and projects the rows that have passed the filter.
func (l listing) answer(rows []object, unfiltered int) any {
	if l.sort != nil {
		slices.SortStableFunc(rows, func(a, b object) int { return compare(field(a, l.sort), field(b, l.sort)) })
	}
	return l.answerPage(pageOf(l, rows), len(rows), unfiltered)
}

// pageOf returns the wanted page of sorted things, in the wanted direction. It does not change them.
func pageOf[T any](l listing, all []T) []T {
	from, to := 0, len(all)
	if l.page > 0 {
		from, to = min(to, (l.page-1)*l.size), min(to, l.page*l.size)
	}
	if !l.reverse {
		return all[from:to]
	}
	page := slices.Clone(all[len(all)-to : len(all)-from])
	slices.Reverse(page)
	return page
}

// answerPage projects the rows of a page.
func (l listing) answerPage(rows []object, filtered, unfiltered int) any {
	items := make([]object, len(rows))
	for i, row := range rows {
		items[i] = l.project(row)
	}
	if l.page == 0 {
		return items
	}
	return object{
		"items": items, "item_count": len(items), "filtered_count": filtered, "total_count": unfiltered,
		"page": l.page, "page_size": l.size, "page_count": (filtered + l.size - 1) / l.size,
	}
}

// field returns the value at a path of nested objects, or nil.
func field(value any, path []string) any {
	for _, name := range path {
		inner, ok := value.(object)
		if !ok {
			return nil
		}
		value = inner[name]
	}
	return value
}

// compare orders numbers by their value, and others by their text. A missing value comes first.
func compare(a, b any) int {
	split := func(value any) (present int, number float64, text string) {
		switch v := value.(type) {
		case nil:
			return 0, 0, ""
		case int64:
			return 1, float64(v), ""
		case float64:
			return 1, v, ""
		}
		return 1, 0, fmt.Sprint(value)
	}
	presentA, numberA, textA := split(a)
	presentB, numberB, textB := split(b)
	return cmp.Or(cmp.Compare(presentA, presentB), cmp.Compare(numberA, numberB), cmp.Compare(textA, textB))
}

func (l listing) project(row object) object {
	if l.columns == nil {
		return row
	}
	kept := object{}
	for _, path := range l.columns {
		value := field(row, path)
		if value == nil {
			continue
		}
		parent := kept
		for _, name := range path[:len(path)-1] {
			if parent[name] == nil {
				parent[name] = object{}
			}
			parent = parent[name].(object)
		}
		parent[path[len(path)-1]] = value
	}
	return kept
}
