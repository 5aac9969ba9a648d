package console

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"balsa/internal/safetext"
	"balsa/protocol/amqp"
	"balsa/protocol/client/operator"
	"balsa/protocol/client/rabbitmq"
	"balsa/protocol/rules/routing"
)

// The kinds of destinations in the form of a binding.
const (
	toQueue    = "queue or stream"
	toExchange = "exchange"
)

// exchangeDialog returns a dialog about an exchange.
func exchangeDialog(e *operator.Exchange, title, button string) *dialog {
	back := exchangeURL(e.VHost, e.Name)
	subject := link{exchangeLabel(e.Name), back}
	return &dialog{Section: "exchanges", Subject: subject, Title: title, Button: button, Back: back}
}

// bind adds a binding from the exchange in the query.
func (v *visit) bind() error {
	topology, e, err := v.chosenExchange()
	if err != nil {
		return err
	}
	d := exchangeDialog(e, "Add a binding", "Add the binding")
	key := field{Name: "key", Label: "Routing key", Example: "none"}
	arguments := field{Name: "arguments", Label: "Arguments", Kind: "textarea", Help: pairsHelp}
	switch e.Type {
	case routing.Topic:
		key.Example, key.Help = "", "A pattern: * stands for one word, and # for any number. # alone matches all."
	case routing.Fanout:
		key.Help = "A fanout exchange ignores it."
	case routing.Headers:
		key.Help = "A headers exchange ignores it, and matches the arguments."
		arguments.Example = "x-match=any\nregion=eu"
	}
	if e.VHost != routing.DefaultVHost {
		d.Text = "The destination is in the virtual host “" + safetext.Line(e.VHost) + "”, too."
	}
	d.Fields = []field{
		{Name: "kind", Label: "To", Kind: "select", Options: []string{toQueue, toExchange}, Half: true},
		{Name: "destination", Label: "Name", Required: true, Half: true},
		key, arguments,
	}
	return v.ask(d, func(form url.Values) (string, error) {
		b, err := readBinding(form)
		if err != nil {
			return "", badInput("This is no binding yet", err.Error())
		}
		b.Source = routing.Name{VHost: e.VHost, Name: e.Name}
		return d.Back, v.ops.Bind(v.r.Context(), topology, b)
	})
}

func readBinding(form url.Values) (b *routing.Binding, err error) {
	b = &routing.Binding{ToExchange: form.Get("kind") == toExchange}
	if b.Destination, err = shortString("name", typed(form, "destination")); err != nil {
		return nil, err
	}
	if b.Key, err = shortString("routing key", form.Get("key")); err != nil {
		return nil, err
	}
	b.Arguments, err = readPairs(form, "arguments")
	return b, err
}

// shortString reads a name or a routing key of AMQP.
func shortString(label, text string) (string, error) {
	value, err := parseField(text)
	if err != nil {
		return "", fmt.Errorf("%s: %w", label, err)
	}
	if len(value) > amqp.MaxShortString {
		return "", fmt.Errorf("the %s has %d bytes, and AMQP allows %d", label, len(value), amqp.MaxShortString)
	}
	return string(value), nil
}

const pairsHelp = `NAME=VALUE in each line. 5 is a number, true a boolean, and "5" a string.`

// readPairs reads a field with the arguments of a binding, or the headers of a message.
func readPairs(form url.Values, name string) (amqp.Table, error) {
	table, err := rabbitmq.ParsePairs(filledLines(form.Get(name)))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return table, nil
}

// filledLines returns the lines that are not empty, without the spaces around them.
func filledLines(text string) (lines []string) {
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" {
			lines = append(lines, line)
		}
	}
	return lines
}

// bindingID names a binding among those of its exchange. The arguments may be too long for a URL.
func bindingID(b operator.Binding) string {
	onward := strconv.FormatBool(b.Kind == toExchange)
	return fingerprint(onward, b.Destination, b.Key, operator.Arguments(b.Arguments))[:32]
}

// unbindURL returns the dialog that removes a binding.
func unbindURL(b operator.Binding) string {
	query := url.Values{"vhost": {b.VHost}, "name": {b.Source}, "binding": {bindingID(b)}}
	return "/exchanges/unbind?" + query.Encode()
}

// unbind removes the binding in the query.
func (v *visit) unbind() error {
	topology, e, err := v.chosenExchange()
	if err != nil {
		return err
	}
	id := v.r.URL.Query().Get("binding")
	chosen := func(b operator.Binding) bool { return bindingID(b) == id }
	i := slices.IndexFunc(e.Bindings, chosen)
	if i < 0 {
		return &plainError{http.StatusNotFound, "There is no such binding", "It was removed, or you may not see it."}
	}
	b, d := e.Bindings[i], exchangeDialog(e, "Remove a binding", "Remove the binding")
	d.Danger, d.Question = true, "Remove the binding to "+b.Kind+" "+safetext.Line(b.Destination)+"?"
	d.Text = fmt.Sprintf("It has the routing key %q and the arguments %s. "+
		"Messages that no other binding matches become unroutable. Those in a queue stay there.",
		b.Key, cmp.Or(safetext.Line(operator.Arguments(b.Arguments)), "none"))
	next := d.Back
	last := !slices.ContainsFunc(e.Bindings, func(b operator.Binding) bool { return !chosen(b) })
	if last && slices.Contains(e.Flags, "auto-delete") {
		d.Warning, next = "The exchange is auto-delete, so it is deleted with its last binding.", "/exchanges"
	}
	d.State = fingerprint(d.Warning)
	return v.ask(d, func(url.Values) (string, error) {
		return next, v.ops.Unbind(v.r.Context(), topology, &routing.Binding{
			Source: routing.Name{VHost: e.VHost, Name: e.Name}, Destination: b.Destination,
			ToExchange: b.Kind == toExchange, Key: b.Key, Arguments: b.Arguments,
		})
	})
}
