package console

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
)

// settingsPage shows how a queue is set up for one of its groups.
type settingsPage struct {
	queueHead

	Setup queue.Setup
	Group queue.GroupSetup

	routing *operator.QueueRouting // may be nil
}

func (v *visit) readSettings() (page *settingsPage, err error) {
	page = &settingsPage{}
	if page.queueHead, err = v.queueHead(v.r.PathValue("queue"), "settings"); err != nil {
		return nil, err
	}
	if page.Setup, err = v.cluster.Queues.Setup(v.r.Context(), page.Queue.Queue); err != nil {
		return nil, err
	}
	page.routing, err = v.ops.QueueRouting(v.r.Context(), page.Queue.Queue)
	page.routing.Amend(&page.Setup)
	for _, g := range page.Setup.Groups {
		if g.Name == page.Queue.Group {
			page.Group = g
		}
	}
	return page, err
}

func (v *visit) queueSettings() error {
	page, err := v.readSettings()
	if err == nil {
		page.routing.AmendVisibility(&page.Setup) // not in the form, which changes that of other clients
		v.show(http.StatusOK, "settings", "queues", "Settings of "+page.Queue.Label(), page)
	}
	return err
}

// changeSettings changes the settings of a queue and one of its groups.
func (v *visit) changeSettings() error {
	page, err := v.readSettings()
	if err != nil {
		return err
	}
	settings := slices.DeleteFunc(slices.Concat(page.Group.Settings, page.Setup.Settings),
		func(s queue.Setting) bool { return s.Help == "" })
	if len(settings) == 0 {
		return kerr.TopicAuthorizationFailed
	}
	back := page.Queue.Page("/settings")
	d := &dialog{
		Section: "queues", Subject: link{page.Queue.Label(), back}, Back: back,
		Title: "Change settings", Button: "Save",
		Text: "A change applies at once. An empty field returns to its default, or to its argument or policy.",
	}
	if len(page.Groups) > 1 {
		d.Text += " The fields up to the filter hold only for group " + page.Queue.Group + "."
	}
	var shown []string
	for _, s := range settings {
		d.Fields, shown = append(d.Fields, settingField(s)), append(shown, s.Value)
	}
	d.State = fingerprint(shown...)
	return v.ask(d, func(form url.Values) (string, error) {
		change := queue.Change{Queue: page.Queue.Queue, Group: page.Queue.Group, Values: map[string]string{}}
		for _, s := range settings {
			if value := typed(form, s.Name); form.Has(s.Name) && value != s.Value {
				change.Values[s.Name] = value
			}
		}
		return back, v.saveSettings(d, change, form.Get("confirmed"))
	})
}

func settingField(s queue.Setting) field {
	f := field{Name: s.Name, Label: s.Name, Help: s.Help, Value: s.Value, Example: "default", Half: s.Name != "filter"}
	switch s.Name {
	case "ordered", "fair", "unique":
		f.Kind, f.Options = "select", []string{"false", "true"}
	case "deduplicate":
		f.Kind, f.Options = "select", []string{"none", queue.DeduplicateID, queue.DeduplicateContent}
	}
	return f
}

// saveSettings makes a change. One that can harm messages needs a second click, with the same values.
func (v *visit) saveSettings(d *dialog, change queue.Change, confirmed string) error {
	change.ValidateOnly = true
	differences, err := v.cluster.Queues.Change(v.r.Context(), change)
	if mistake, ok := errors.AsType[*queue.SettingError](err); ok {
		return badInput("The value of "+mistake.Setting+" has a mistake", mistake.Err.Error())
	}
	if err != nil {
		return err
	}
	var losses, values []string
	for _, difference := range differences {
		if effect, harms := operator.EffectOnStored(difference); harms {
			losses, values = append(losses, effect), append(values, difference.String())
		}
	}
	if len(losses) > 0 && confirmed != fingerprint(values...) {
		effects := "If you save, " + strings.Join(losses, ", and ") + "."
		d.Problem = &plainError{Title: "This affects waiting messages", Help: effects}
		d.Fields = append(d.Fields, field{Name: "confirmed", Kind: "hidden", Value: fingerprint(values...)})
		d.Button, d.Danger = "Save anyway", true
		return errConfirm
	}
	change.ValidateOnly = false
	_, err = v.cluster.Queues.Change(v.r.Context(), change)
	return err
}
