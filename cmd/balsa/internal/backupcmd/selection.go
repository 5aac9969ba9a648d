package backupcmd

import (
	"cmp"
	"context"

	"balsa/protocol/rules/routing"
	"balsa/server/archive/backup"
	"balsa/server/metadata"
	"balsa/server/platform/store"
)

// Selection has the flags that choose topics of a backup.
type Selection struct {
	Topics []string `placeholder:"NAME" help:"Only these topics, comma separated."`
	VHost  string   `name:"vhost" placeholder:"NAME" help:"Virtual host of AMQP; name its queues as its clients do."`

	state routing.State // resolves the names of VHost
}

// readPrefix looks up the prefix of a virtual host that needs a hash. If the backup cannot be read,
// the command says so later.
func (s *Selection) readPrefix(ctx context.Context, source *store.Opened, at int64, resolver *metadata.Resolver) {
	if s.VHost == "" || !routing.NeedsHash(s.VHost) {
		return
	}
	reader, err := backup.Open(ctx, source, at)
	if err != nil {
		return
	}
	if v, err := reader.Version(ctx, at); err == nil {
		s.state = resolver.Routing(v.Image)
	}
}

// topicOf returns the topic that a name on the command line means, as for `balsa queue`.
func (s *Selection) topicOf(name string) string {
	if name == "" || s.VHost == "" && routing.IsTopicName(name) {
		return name
	}
	return s.state.Resolve(cmp.Or(s.VHost, routing.DefaultVHost), name).Topic()
}

func (s *Selection) topicsOf(names []string) (topics []string) {
	for _, name := range names {
		topics = append(topics, s.topicOf(name))
	}
	return topics
}
