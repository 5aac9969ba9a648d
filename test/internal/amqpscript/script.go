package amqpscript

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// The names of the brokers in a transcript.
const (
	Balsa    = "balsa"
	RabbitMQ = "rabbitmq"
)

// A Situation is a named sequence of steps with their answers.
type Situation struct {
	Name        string
	Differences []string // the ids of its deliberate differences

	lines []line
}

type line struct {
	number int
	mark   string // ">", "<", "#" or "differs"
	broker string // empty: both
	text   string
}

func (l line) is(mark, broker string) bool {
	return l.mark == mark && (l.broker == "" || l.broker == broker)
}

var linePattern = regexp.MustCompile(`^(===|#|differs|<|>)(balsa|rabbitmq)? (\S.*)$`)

// Parse reads the situations of a file.
func Parse(text string) ([]*Situation, error) {
	var all []*Situation
	for i, row := range strings.Split(text, "\n") {
		switch m := linePattern.FindStringSubmatch(row); {
		case row == "":
		case m != nil && m[1] == "===":
			all = append(all, &Situation{Name: m[3]})
		case m == nil || all == nil:
			return nil, fmt.Errorf("line %d: %q is no line of a situation", i+1, row)
		default:
			s := all[len(all)-1]
			s.lines = append(s.lines, line{i + 1, m[1], m[2], m[3]})
			if m[1] == "differs" {
				s.Differences = append(s.Differences, m[3])
			}
		}
	}
	for _, s := range all {
		if slices.ContainsFunc(s.lines, func(l line) bool { return l.broker != "" }) != (s.Differences != nil) {
			return nil, fmt.Errorf(`%s: want both "differs ID" and lines for one broker, or neither`, s.Name)
		}
	}
	return all, nil
}

// Format is the inverse of Parse.
func Format(all []*Situation) string {
	var b strings.Builder
	for _, s := range all {
		fmt.Fprintf(&b, "\n=== %s\n", s.Name)
		for _, l := range s.lines {
			fmt.Fprintf(&b, "%s%s %s\n", l.mark, l.broker, l.text)
		}
	}
	return strings.TrimPrefix(b.String(), "\n")
}

// A step is a line to send, and the lines up to the next step.
type step []line

// steps returns the lines before the first step, and the steps. The answers to a step for one broker
// are for that broker only.
func (s *Situation) steps() (head []line, steps []step) {
	for _, l := range s.lines {
		switch {
		case l.mark == ">":
			steps = append(steps, step{l})
		case steps == nil:
			head = append(head, l)
		default:
			steps[len(steps)-1] = append(steps[len(steps)-1], l)
		}
	}
	return head, steps
}

func (s step) answers(broker string) (texts []string) {
	for _, l := range s {
		if l.is("<", broker) {
			texts = append(texts, l.text)
		}
	}
	return texts
}

// withAnswers replaces one broker's answers. If the brokers differ in this step, the other broker
// keeps its answers.
func (s step) withAnswers(broker string, answers []string) step {
	if slices.Equal(s.answers(broker), answers) {
		return s
	}
	differs := slices.ContainsFunc(s[1:], func(l line) bool { return l.broker != "" })
	other := map[string]string{Balsa: RabbitMQ, RabbitMQ: Balsa}[broker]
	if !differs {
		broker = ""
	}
	out := step{s[0]}
	for _, text := range answers {
		out = append(out, line{mark: "<", broker: broker, text: text})
	}
	for _, l := range s[1:] {
		if l.mark != "<" {
			out = append(out, l)
		} else if differs && l.is("<", other) {
			out = append(out, line{mark: "<", broker: other, text: l.text})
		}
	}
	return out
}

// compare returns an error with the step and the answers, unless they are the expected ones.
func (s step) compare(broker string, got []string) error {
	want := s.answers(broker)
	if slices.Equal(got, want) {
		return nil
	}
	for len(got) > 0 && len(want) > 0 && got[0] == want[0] {
		got, want = got[1:], want[1:]
	}
	show := func(lines []string) string {
		if len(lines) == 0 {
			return "nothing more"
		}
		return strings.Join(lines[:min(len(lines), 4)], "\n      ")
	}
	return fmt.Errorf("line %d: > %s\nwant: %.2000s\n got: %.2000s", s[0].number, s[0].text, show(want), show(got))
}
