package backupcmd

import (
	"cmp"

	"balsa/internal/rules/routing"
)

// Selection has the flags that choose topics of a backup.
type Selection struct {
	Topics []string `placeholder:"NAME" help:"Only these topics, comma separated."`
	VHost  string   `name:"vhost" placeholder:"NAME" help:"Virtual host of AMQP; name its queues as its clients do."`
}

// topicOf returns the topic that a name on the command line means, as for `balsa queue`.
func (s *Selection) topicOf(name string) string {
	if name == "" || s.VHost == "" && routing.IsTopicName(name) {
		return name
	}
	return routing.Name{VHost: cmp.Or(s.VHost, routing.DefaultVHost), Name: name}.Topic()
}

func (s *Selection) topicsOf(names []string) (topics []string) {
	for _, name := range names {
		topics = append(topics, s.topicOf(name))
	}
	return topics
}
