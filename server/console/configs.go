package console

import (
	"cmp"
	"net/http"
	"net/url"

	"balsa/protocol/client/operator"
)

// config is a config of a topic.
type config struct {
	operator.Config

	URL string // of its dialog
}

// Words writes a value of the config for people.
func (c config) Words(value string) string { return cmp.Or(operator.ConfigWords(c.Name, value), value) }

// Number returns the exact value that stands beside a duration or a size. Words such as "no limit"
// need none.
func (c config) Number() string {
	if words := operator.ConfigWords(c.Name, c.Value); words != "" && '0' <= words[0] && words[0] <= '9' {
		return c.Value
	}
	return ""
}

// configsPage shows the configs of a topic.
type configsPage struct {
	topicHead

	Set, Main, Other, Ineffective []config
}

// configs shows how a topic is set up.
func (v *visit) configs() error {
	head, _, _, err := v.topicHead("configs")
	if err != nil {
		return err
	}
	all, err := v.ops.Configs(v.r.Context(), head.Topic)
	if err != nil {
		return err
	}
	by := map[operator.Relevance][]config{}
	for _, c := range all {
		change := topicURL(head.Topic, "/config?name="+url.QueryEscape(c.Name))
		by[c.Relevance] = append(by[c.Relevance], config{c, change})
	}
	v.show(http.StatusOK, "configs", "topics", head.Topic, &configsPage{
		topicHead: head, Set: by[operator.SetConfig], Main: by[operator.MainConfig],
		Other: by[operator.OtherConfig], Ineffective: by[operator.IneffectiveConfig],
	})
	return nil
}
