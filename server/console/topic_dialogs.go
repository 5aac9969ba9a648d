package console

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
	"balsa/protocol/rules/keylimit"
)

func topicURL(name, page string) string { return "/topics/" + url.PathEscape(name) + page }

// topicDialog begins a dialog about the topic in the path. tab is the page to which it leads back.
func (v *visit) topicDialog(title, tab string) (*dialog, operator.Topic, error) {
	t, err := v.ops.Topic(v.r.Context(), v.r.PathValue("topic"))
	back := topicURL(t.Name, tab)
	return &dialog{Section: "topics", Subject: link{t.Name, back}, Title: title, Back: back, State: topicState(t, "")}, t, err
}

// topicState tells a topic from an earlier one of its name, and a deletion with a loss from one
// without. It has no count, because the count of a busy topic changes all the time.
func topicState(t operator.Topic, loss string) string { return fmt.Sprintf("%x-%t", t.ID, loss != "") }

func (v *visit) createTopic() error {
	d := &dialog{Section: "topics", Title: "New topic", Button: "Create the topic", Back: "/topics"}
	d.Fields = slices.Concat(
		[]field{{Name: "name", Label: "Name", Required: true}},
		sizeFields(),
		[]field{{Name: "configs", Label: "Configs, one in each line", Kind: "textarea", Example: "retention.ms=7d"}},
	)
	return v.ask(d, func(form url.Values) (next string, err error) {
		var spec operator.TopicSpec
		if spec.Partitions, spec.Replicas, err = readSize(form); err != nil {
			return "", err
		}
		if spec.Configs, err = readConfigs(form.Get("configs")); err != nil {
			return "", err
		}
		name := typed(form, "name")
		_, err = v.ops.CreateTopic(v.r.Context(), spec, name)
		return topicURL(name, ""), err
	})
}

// readConfigs reads lines of the form NAME=VALUE.
func readConfigs(lines string) (map[string]*string, error) {
	configs := map[string]*string{}
	for line := range strings.Lines(lines) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		name, text, ok := operator.CutPair(line)
		if !ok {
			return nil, badInput("“"+line+"” is no config", "Write NAME=VALUE, such as retention.ms=7d.")
		}
		value, err := readConfig(name, text)
		if err != nil {
			return nil, err
		}
		configs[name] = &value
	}
	return configs, nil
}

func readConfig(name, text string) (string, error) {
	value, err := operator.ConfigValue(name, text)
	if err != nil {
		return "", badInput("“"+text+"” is no value of "+name, err.Error())
	}
	return value, nil
}

// changeConfig changes the config in the query. A change that deletes records needs a second click.
func (v *visit) changeConfig() error {
	name := v.r.URL.Query().Get("name")
	d, t, err := v.topicDialog(name, "/configs")
	if err != nil {
		return err
	}
	configs, err := v.ops.Configs(v.r.Context(), t.Name)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(configs, func(c operator.Config) bool { return c.Name == name })
	if i < 0 {
		return &plainError{http.StatusNotFound, "Topics have no config " + name, "Choose one in the list of configs."}
	}
	old := configs[i]
	describeConfig(d, &old)
	return v.ask(d, func(form url.Values) (string, error) {
		own, err := readConfig(name, typed(form, "value"))
		if err != nil {
			return "", err
		}
		value := cmp.Or(own, old.Default)
		confirmation := name + "=" + value // another value needs another confirmation
		if loss := configLoss(name, value); loss != "" && value != old.Value && form.Get("confirmed") != confirmation {
			d.Warning, d.Button, d.Danger = loss, "Save anyway", true
			d.Fields = append(d.Fields, field{Name: "confirmed", Kind: "hidden", Value: confirmation})
			return "", errConfirm
		}
		change := map[string]*string{name: nil}
		if own != "" {
			change[name] = &own
		}
		return d.Back, v.ops.AlterConfigs(v.r.Context(), t.Name, change)
	})
}

// describeConfig fills the dialog that changes a config.
func describeConfig(d *dialog, c *operator.Config) {
	d.Text, d.Button = c.Help, "Save"
	if c.NoEffect != "" {
		d.Text += " It has no effect here: " + c.NoEffect + "."
	}
	if examples := operator.ConfigExamples(c.Name); len(examples) > 0 {
		d.Text += " Write a number, or for example “" + strings.Join(examples, "”, “") + "”."
	}
	value := field{Name: "value", Label: "Value, or nothing for the default"}
	if value.Example = operator.EditableValue(c.Name, c.Default); c.Own {
		value.Value = operator.EditableValue(c.Name, c.Value)
	}
	d.Fields = []field{value}
}

// configLoss says which records a config deletes. It is empty for a config that deletes none. An
// empty value stands for a default that the brokers do not tell.
func configLoss(name, value string) string {
	effect := operator.RetentionEffect(name, value)
	switch deletes := name == queue.ConfigCleanupPolicy || strings.HasPrefix(name, "retention."); {
	case deletes && value == "":
		effect = "records may be deleted sooner"
	case name == queue.ConfigCleanupPolicy:
		effect = "records are deleted by the policy " + value
	case effect == "":
		return ""
	}
	return "After this change, " + effect + ". That includes the records that the topic has now."
}

func (v *visit) growTopic() error {
	d, t, err := v.topicDialog("Add partitions", "/partitions")
	if err != nil {
		return err
	}
	d.Text = "The topic has " + plural(len(t.Partitions), "partition") + ". Partitions cannot be removed, and " +
		"later messages of a key may go to another partition than earlier ones."
	if v.cluster.Queues.Exists(v.r.Context(), t.Name) == nil {
		d.Warning = "If this queue has limits, order or deduplication: " + keylimit.GrowthRisk + "."
	}
	d.Fields, d.Button = []field{{Name: "partitions", Label: "New total", Kind: "number", Required: true, Half: true}}, "Add partitions"
	return v.ask(d, func(form url.Values) (string, error) {
		total, err := positive[int32](form, "partitions", 0)
		if err != nil {
			return "", err
		}
		if err := t.CanGrow(total); err != nil {
			return "", badInput("The new total must be larger", err.Error())
		}
		return d.Back, v.ops.Grow(v.r.Context(), t.Name, total)
	})
}

func (v *visit) deleteTopic() error {
	d, t, err := v.topicDialog("Delete", "")
	if err != nil {
		return err
	}
	loss := v.ops.TopicLoss(v.r.Context(), t)
	d.Question, d.State = "Delete "+cmp.Or(loss, "the empty topic "+t.Name)+"?", topicState(t, loss)
	d.Text = "It cannot be brought back. Its configs and the offsets of its groups are deleted, too."
	d.Button, d.Danger = "Delete the topic", true
	if v.cluster.Queues.Exists(v.r.Context(), t.Name) == nil {
		d.Warning = "This topic is a queue, or holds the dead letters of one. It is deleted even while workers use it. " +
			"To delete a queue with its groups, use its page under Queues."
	}
	return v.ask(d, func(url.Values) (string, error) {
		failed, err := v.ops.DeleteTopics(v.r.Context(), t.Name)
		return "/topics", cmp.Or(err, failed[t.Name])
	})
}
