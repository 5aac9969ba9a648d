package console

import (
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"balsa/internal/operator"
)

// config is a config of a topic.
type config operator.Config

// Words writes a number of milliseconds or bytes in larger units. It is empty for other configs.
func (c config) Words() string {
	n, err := strconv.ParseInt(c.Value, 10, 64)
	switch {
	case err != nil || n == math.MaxInt64 || n < 1000:
		return ""
	case strings.HasSuffix(c.Name, ".ms"):
		return span(time.Duration(n) * time.Millisecond)
	case strings.HasSuffix(c.Name, ".bytes"):
		return size(n)
	}
	return ""
}

// configsPage shows the configs of a topic.
type configsPage struct {
	topicHead

	Configs []config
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
	page := &configsPage{topicHead: head}
	for _, own := range []bool{true, false} { // the topic's own values come first
		for _, c := range all {
			if c.Own == own {
				page.Configs = append(page.Configs, config(c))
			}
		}
	}
	v.show(http.StatusOK, "configs", "topics", page.Topic, page)
	return nil
}
