package console

import (
	"net/url"
	"strconv"
	"strings"
)

const pageRows = 100 // of a list

// pages says which part of a list a page shows, and links the others.
type pages struct {
	First, Last, All int
	Before, Next     string // URLs; empty: there is none
}

// pageOf returns the part of a list that the query page=N asks for, and its links. It returns no
// links if one page is enough.
func pageOf[T any](list []T, u *url.URL) ([]T, *pages) {
	if len(list) <= pageRows {
		return list, nil
	}
	last := (len(list) - 1) / pageRows
	n, _ := strconv.Atoi(u.Query().Get("page"))
	n = max(0, min(n, last))
	link := func(n int) string {
		query := u.Query()
		query.Set("page", strconv.Itoa(n))
		return u.Path + "?" + query.Encode()
	}
	first, end := n*pageRows, min(len(list), (n+1)*pageRows)
	p := &pages{First: first + 1, Last: end, All: len(list)}
	if n > 0 {
		p.Before = link(n - 1)
	}
	if n < last {
		p.Next = link(n + 1)
	}
	return list[first:end], p
}

// hasText says whether a name has a text in it, in any case.
func hasText(name, text string) bool {
	return strings.Contains(strings.ToLower(name), strings.ToLower(text))
}
