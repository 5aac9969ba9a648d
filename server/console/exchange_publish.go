package console

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"balsa/internal/safetext"
	"balsa/protocol/amqp"
	"balsa/protocol/client/operator"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/routing"
)

// publishPage is the form for a test message to an exchange, with the fate of the one before.
type publishPage struct {
	Exchange *operator.Exchange
	Fields   []field
	Problem  *plainError
	Outcome  *outcome // nil: nothing was published
}

// outcome tells where a message went.
type outcome struct {
	Stored, Refused int // queues
	Copies          []copyRow
	Unlisted        int // queues that the user may not describe, or that exceed pageRows
}

type copyRow struct {
	Name, URL string
	Refusal   string // empty: the message is stored
}

// messageProperties are those that the form can set, by the names of RabbitMQ's own form.
var messageProperties = map[string]amqp.Property{
	"content_type": amqp.ContentType, "content_encoding": amqp.ContentEncoding, "delivery_mode": amqp.DeliveryMode,
	"priority": amqp.Priority, "correlation_id": amqp.CorrelationID, "reply_to": amqp.ReplyTo,
	"expiration": amqp.Expiration, "message_id": amqp.MessageID, "timestamp": amqp.SentAt, "type": amqp.Type,
	"app_id": amqp.AppID,
}

// publish shows the form, and publishes its message. The form stays filled for the next attempt.
func (v *visit) publish() error {
	_, e, err := v.chosenExchange()
	if err != nil {
		return err
	}
	page, status := &publishPage{Exchange: e, Fields: []field{
		{Name: "key", Label: "Routing key", Example: "none"},
		{Name: "body", Label: "Body", Kind: "textarea"},
		{Name: "headers", Label: "Headers", Kind: "textarea", Example: "name=value", Half: true},
		{Name: "properties", Label: "Properties", Kind: "textarea", Example: "such as priority=5", Half: true},
	}}, http.StatusOK
	if v.r.Method == http.MethodPost {
		if err := v.r.ParseForm(); err != nil {
			return &plainError{
				http.StatusRequestEntityTooLarge, "This message is too large for the console",
				"Publish it with a client of AMQP.",
			}
		}
		for i := range page.Fields {
			page.Fields[i].Value = v.r.PostForm.Get(page.Fields[i].Name)
		}
		if page.Outcome, err = v.publishForm(e, v.r.PostForm); err != nil {
			page.Problem = explain(err)
			status = page.Problem.Status
		}
	}
	v.show(status, "publish", "queues", "Publish to "+exchangeLabel(e.Name), page)
	return nil
}

func (v *visit) publishForm(e *operator.Exchange, form url.Values) (*outcome, error) {
	m, err := readMessage(form)
	if err != nil {
		return nil, badInput("This is no message yet", err.Error())
	}
	if v.config.Publish == nil {
		return nil, &plainError{http.StatusNotImplemented, "This console cannot publish", "Use a client of AMQP."}
	}
	m.Exchange = e.Name
	copies, err := v.config.Publish(v.r.Context(), v.caller, e.VHost, m)
	if err != nil {
		return nil, err
	}
	o := &outcome{}
	for _, c := range copies {
		row := copyRow{Name: c.Queue.Name}
		if c.Err == nil {
			o.Stored++
		} else {
			o.Refused, row.Refusal = o.Refused+1, whyNotStored(c.Err)
		}
		if c.Hidden || len(o.Copies) == pageRows {
			o.Unlisted++
			continue
		}
		if row.URL = "/topics/" + c.Queue.Topic(); v.cluster.Queues.Exists(v.r.Context(), c.Queue.Topic()) == nil {
			row.URL = queueURL(c.Queue.Topic(), "", "", nil)
		}
		o.Copies = append(o.Copies, row)
	}
	return o, nil
}

func whyNotStored(err error) string {
	if errors.Is(err, kafkaerr.QueueFull) {
		return "The queue is full."
	}
	plain := explain(err)
	return plain.Title + ". " + plain.Help
}

// readMessage reads the form of publish.
func readMessage(form url.Values) (m routing.Message, err error) {
	key, err := parseField(form.Get("key"))
	if m.Key = string(key); err != nil {
		return m, fmt.Errorf("routing key: %w", err)
	}
	if m.Body, err = parseField(form.Get("body")); err != nil {
		return m, fmt.Errorf("body: %w", err)
	}
	headers, err := readPairs(form, "headers")
	if err != nil {
		return m, err
	}
	if len(headers) > 0 {
		m.Properties.SetHeaders(headers)
	}
	for _, pair := range filledLines(form.Get("properties")) {
		name, value, paired := strings.Cut(pair, "=")
		which, known := messageProperties[name]
		if !paired || !known {
			names := strings.Join(slices.Sorted(maps.Keys(messageProperties)), ", ")
			return m, fmt.Errorf("properties: %q: want NAME=VALUE, with one of the names %s", pair, names)
		}
		if !m.Properties.Set(which, value) {
			return m, fmt.Errorf("properties: %s cannot be %q", name, value)
		}
	}
	return m, nil
}

// exchangeLabel names an exchange in a title.
func exchangeLabel(name string) string {
	if name == "" {
		return "(default)"
	}
	return safetext.Line(name)
}
