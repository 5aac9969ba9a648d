package console

import (
	"encoding/json/v2"
	"fmt"
	"html"
	"html/template"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"balsa/internal/jsonform"
	"balsa/internal/safetext"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
)

// functions are those of the templates.
func functions() template.FuncMap {
	version := assetVersion()
	return template.FuncMap{
		"asset":   func(name string) string { return "/assets/" + name + "?v=" + version },
		"count":   func(n any) string { return count(integer(n)) },
		"size":    func(n any) string { return size(integer(n)) },
		"plural":  func(n any, thing string) string { return plural(integer(n), thing) },
		"join":    strings.Join,
		"ids":     ids,
		"clock":   clock,
		"isToday": isToday,
		"span":    span,
		"words":   func(s queue.MessageState) string { return strings.ReplaceAll(string(s), "-", " ") },
		"rate": func(perSecond float64) string {
			return humanize.Commaf(math.Round(perSecond*10)/10) + "/s"
		},
		"signed": func(n int64) string {
			if n > 0 {
				return "+" + count(n)
			}
			return humanize.Comma(n)
		},
		"json": func(value any) (string, error) {
			text, err := json.Marshal(value, jsonform.Stable)
			return string(text), err
		},
		"text":          safetext.Line,
		"arguments":     operator.Arguments,
		"exchangeURL":   exchangeURL,
		"exchangeLabel": exchangeLabel,
		"unbindURL":     unbindURL,
		"name":          markName,
		"names":         markNames,
		"advice":        advice,
		"remediesOnce":  remediesOnce,
		"holder":        holder,
		"sum":           func(a, b int) int { return a + b },
		"title":         capital,
		// sections are those of the navigation.
		"sections": func() []string { return []string{"topics", "groups", "queues", "cluster", "connections", "users"} },
	}
}

// integer returns a number of a template, which can have any type.
func integer(n any) int64 { return reflect.ValueOf(n).Int() }

// count writes a number with separators between the thousands; unknown numbers are negative.
func count[N int | int32 | int64](n N) string {
	if n < 0 {
		return "–"
	}
	return humanize.Comma(int64(n))
}

func plural[N int | int32 | int64](n N, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	if stem, ok := strings.CutSuffix(thing, "y"); ok {
		return count(n) + " " + stem + "ies"
	}
	if strings.HasSuffix(thing, "ch") {
		thing += "e"
	}
	return count(n) + " " + thing + "s"
}

// size writes a number of bytes.
func size(n int64) string {
	if n < 0 {
		return "–"
	}
	return humanize.IBytes(uint64(n))
}

// clock writes a time with milliseconds, which order messages, and without the date if it is that
// of now.
func clock(at, now time.Time) string {
	at = at.In(now.Location())
	if isToday(at, now) {
		return at.Format("15:04:05.000")
	}
	return at.Format("2006-01-02 15:04:05.000")
}

// span writes a duration with its two largest units, such as 3 h 20 min.
func span(d time.Duration) string {
	switch {
	case d < 0:
		return "–"
	case d < time.Second:
		return "under 1 s"
	case d < 2*time.Minute:
		return fmt.Sprintf("%d s", int(d.Seconds()))
	case d < 2*time.Hour:
		return fmt.Sprintf("%d min", int(d.Minutes()))
	case d < 48*time.Hour:
		if minutes := int(d.Minutes()) % 60; minutes > 0 {
			return fmt.Sprintf("%d h %d min", int(d.Hours()), minutes)
		}
		return fmt.Sprintf("%d h", int(d.Hours()))
	case d < 365*24*time.Hour:
		return fmt.Sprintf("%d days", int(d.Hours()/24))
	}
	return "over a year"
}

func isToday(at, now time.Time) bool {
	return at.In(now.Location()).Format(time.DateOnly) == now.Format(time.DateOnly)
}

// ids writes a list of nodes.
func ids(nodes []int32) string {
	words := make([]string, len(nodes))
	for i, id := range nodes {
		words[i] = strconv.Itoa(int(id))
	}
	return strings.Join(words, ", ")
}

// plainWord matches a text that begins with a word, and not with a path or a name.
var plainWord = regexp.MustCompile(`^[a-z]+([ ;,:.]|$)`)

// capital begins a text with a capital letter.
func capital(text string) string {
	if !plainWord.MatchString(text) || strings.HasPrefix(text, "balsa ") {
		return text
	}
	return strings.ToUpper(text[:1]) + text[1:]
}

// remediesOnce leaves out a remedy that the next finding has too.
func remediesOnce(findings []operator.Finding) []operator.Finding {
	shown := slices.Clone(findings)
	for i := 1; i < len(findings); i++ {
		if findings[i].Remedy == findings[i-1].Remedy {
			shown[i-1].Remedy = ""
		}
	}
	return shown
}

var quotedCommand = regexp.MustCompile("`([^`]+)`")

// advice writes a finding or a remedy of the commands as a sentence, with its commands as code.
func advice(text string) template.HTML {
	text = html.EscapeString(capital(strings.TrimSuffix(safetext.Line(text), ".")) + ".")
	return template.HTML(quotedCommand.ReplaceAllString(text, "<code>$1</code>")) //nolint:gosec // it is escaped
}

// holder names the worker that holds a message, without the piece of its member id at the end.
func holder(worker string) string {
	if i := strings.LastIndex(worker, " ("); i > 0 && strings.HasSuffix(worker, ")") {
		return worker[:i]
	}
	return worker
}
