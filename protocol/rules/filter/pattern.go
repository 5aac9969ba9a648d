package filter

import (
	"bytes"
	"slices"
	"strings"
)

// MaxPattern is the length of the longest pattern in bytes, as in RabbitMQ.
const MaxPattern = 255

// topicPattern is a pattern of RabbitMQ's topic exchanges, split into words at the dots. The word *
// stands for any one word, and # for any number of words, also for none. Matching looks at each word
// of a value once at most.
type topicPattern struct {
	head   []string // the words before the first #
	open   bool     // there is a #
	middle []phrase // the words between each # and the next
	tail   []string // the words after the last #
}

func pattern(text string) *topicPattern {
	p := &topicPattern{}
	if text == "" {
		return p // an empty text has no words
	}
	rest := strings.Split(text, ".")
	for hash := slices.Index(rest, "#"); hash >= 0; hash = slices.Index(rest, "#") {
		switch {
		case !p.open:
			p.head, p.open = rest[:hash], true
		case hash > 0:
			p.middle = append(p.middle, newPhrase(rest[:hash]))
		}
		rest = rest[hash+1:]
	}
	if p.open {
		p.tail = rest
	} else {
		p.head = rest
	}
	return p
}

// matches compares both ends of a value, and finds the phrases of the middle in the words between
// them. The first place of a phrase leaves most room for the next.
func (p *topicPattern) matches(value []byte) bool {
	rest := words{text: value, more: len(value) > 0}
	for _, want := range p.head {
		if !rest.more || !fits(want, rest.first()) {
			return false
		}
	}
	for _, want := range slices.Backward(p.tail) {
		if !rest.more || !fits(want, rest.last()) {
			return false
		}
	}
	for i := range p.middle {
		if !p.middle[i].skip(&rest) {
			return false
		}
	}
	return p.open || !rest.more
}

func fits(want string, word []byte) bool { return want == "*" || want == string(word) }

// phrase is a run of words without #, prepared for the search of Baeza-Yates and Gonnet (shift-and).
type phrase struct {
	length int
	any    positions             // where it has a *
	at     map[string]*positions // where a word fits
}

// positions has one bit for each word of a phrase.
type positions [(MaxPattern + 64) / 64]uint64

func newPhrase(words []string) phrase {
	p := phrase{length: len(words), at: map[string]*positions{}}
	for i, word := range words {
		if word == "*" {
			p.any[i/64] |= 1 << (i % 64)
		}
	}
	for i, word := range words {
		if p.at[word] == nil {
			p.at[word] = new(p.any)
		}
		p.at[word][i/64] |= 1 << (i % 64)
	}
	return p
}

// skip removes words up to the end of the phrase's first occurrence. It returns false if there is
// none.
func (p *phrase) skip(rest *words) bool {
	var begun positions // bit i: the last i+1 words fit the start of the phrase
	end := p.length - 1
	for rest.more {
		fitting := p.at[string(rest.first())]
		if fitting == nil {
			fitting = &p.any
		}
		carry := uint64(1)
		for i := range end/64 + 1 {
			begun[i], carry = (begun[i]<<1|carry)&fitting[i], begun[i]>>63
		}
		if begun[end/64]&(1<<(end%64)) != 0 {
			return true
		}
	}
	return false
}

// words are the words of a text that were not compared yet.
type words struct {
	text []byte
	more bool // there is a word, which may be empty
}

// first removes the first word and returns it.
func (w *words) first() (word []byte) {
	word, w.text, w.more = bytes.Cut(w.text, []byte{'.'})
	return word
}

// last removes the last word and returns it.
func (w *words) last() []byte {
	dot := bytes.LastIndexByte(w.text, '.')
	word := w.text[dot+1:]
	w.text, w.more = w.text[:max(dot, 0)], dot >= 0
	return word
}
