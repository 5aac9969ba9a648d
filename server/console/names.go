package console

import (
	"context"
	"html"
	"html/template"
	"regexp"
	"time"

	"balsa/internal/distinct"
	"balsa/internal/safetext"
	"balsa/protocol/client/operator"
	"balsa/protocol/rules/routing"
)

// The topic and the group of an AMQP queue may have a derived name, such as Order_Paid---d866a7cb6a844cf6.
// Pages show the queue's own name instead. Templates mark the names, and withOwnNames looks all of
// them up in one request. Commands, ids and ACLs keep the derived name.

// namesTime limits the request for the names.
const namesTime = 3 * time.Second

var (
	// derivedWord finds the words of a sentence that can be derived names.
	derivedWord = regexp.MustCompile(`[\w.-]*--[\w.-]*[\w-]`)
	// markedName finds only markup: html/template escapes the brackets in all other text.
	markedName = regexp.MustCompile(`<bdi data-topic>([\w.-]+)</bdi>`)
)

// markName is the template function "name", for the name of a topic or a group.
func markName(name string) template.HTML {
	text := html.EscapeString(name)
	if routing.IsDerived(name) && routing.IsTopicName(name) {
		text = "<bdi data-topic>" + text + "</bdi>"
	}
	return template.HTML(text) //nolint:gosec // the name is escaped
}

// markNames is the template function "names", for a sentence with such names.
func markNames(sentence string) template.HTML {
	text := derivedWord.ReplaceAllString(html.EscapeString(sentence), "<bdi data-topic>$0</bdi>")
	return template.HTML(text) //nolint:gosec // the sentence is escaped
}

// withOwnNames replaces the marked names in a page. The derived name becomes a tooltip.
func (v *visit) withOwnNames(page []byte) []byte {
	var topics []string
	for _, match := range markedName.FindAllSubmatch(page, -1) {
		topics = append(topics, string(match[1]))
	}
	if len(topics) == 0 {
		return page
	}
	own := v.ownNames(topics)
	return markedName.ReplaceAllFunc(page, func(mark []byte) []byte {
		topic := markedName.FindSubmatch(mark)[1]
		label := own.Other(string(topic))
		if label == "" {
			return topic
		}
		return []byte(`<bdi title="Topic ` + string(topic) + `">` + html.EscapeString(safetext.Line(label)) + "</bdi>")
	})
}

// ownTitle replaces the derived names in the title of a page, which cannot have markup.
func (v *visit) ownTitle(title string) string {
	own := v.ownNames(derivedWord.FindAllString(title, -1))
	return derivedWord.ReplaceAllStringFunc(title, func(word string) string { return safetext.Line(own.Label(word)) })
}

// ownNames gives up early, because a page is useful with the derived names too.
func (v *visit) ownNames(topics []string) operator.QueueNames {
	ctx, cancel := context.WithTimeout(v.r.Context(), namesTime)
	defer cancel()
	return v.ops.QueueNames(ctx, distinct.Of(topics)...)
}

// finder returns a test for the names that have a text, in the derived or in the own form.
func (v *visit) finder(text string, names []string) func(name string) bool {
	var own operator.QueueNames
	if text != "" {
		own = v.ownNames(names)
	}
	return func(name string) bool { return hasText(name+"\n"+own.Other(name), text) }
}

func topicNames(topics []operator.Topic) (names []string) {
	for i := range topics {
		names = append(names, topics[i].Name)
	}
	return names
}
