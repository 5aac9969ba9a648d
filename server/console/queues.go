package console

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"balsa/internal/safetext"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
)

// queuesPage is the list of queues.
type queuesPage struct {
	Find    string
	Queues  []queueStats
	Pages   *pages
	Refresh string // URL
}

// queueStats are the numbers of a queue for one of its groups.
type queueStats struct {
	queue.Stats

	Activity queueActivity // only on the pages that show it

	names operator.QueueNames
}

// Label returns the queue's own name, with its virtual host if that is not the default one.
func (s queueStats) Label() string { return safetext.Line(s.names.Label(s.Queue)) }

// Argument names the queue in a command that takes the names of AMQP.
func (s queueStats) Argument() string {
	name := s.names.Of(s.Queue)
	if name.VHost == routing.DefaultVHost {
		return safetext.Arguments(name.Name)
	}
	return safetext.Flag("--vhost", name.VHost) + " " + safetext.Arguments(name.Name)
}

// Oldest returns the age of the oldest message; negative: there is none.
func (s queueStats) Oldest() time.Duration {
	return time.Duration(s.OldestSeconds * float64(time.Second))
}

// Fans says whether the queue has another name than the group, as queues with several groups have
// it.
func (s queueStats) Fans() bool { return s.Queue != s.Group }

// URL returns the page of the queue for this group, and LettersURL that of its dead letters.
func (s queueStats) URL() string { return queueURL(s.Queue, "", s.Group, nil) }

func (s queueStats) LettersURL() string { return queueURL(s.Queue, "/dead", s.Group, nil) }

// Page returns the URL of another page for this group. path begins with a slash.
func (s queueStats) Page(path string) string { return queueURL(s.Queue, path, s.Group, nil) }

// StateURL returns the URL of the messages in a state.
func (s queueStats) StateURL(state string) string {
	return queueURL(s.Queue, "", s.Group, url.Values{"state": {state}})
}

// SourceURL returns the URL of the messages that a subscription brings.
func (s queueStats) SourceURL(topic string) string {
	return queueURL(s.Queue, "", s.Group, url.Values{"source": {topic}})
}

// Sources returns the topics that the queue subscribes to.
func (s queueStats) Sources() (topics []string) {
	for _, p := range s.Partitions {
		if p.Topic != "" && !slices.Contains(topics, p.Topic) {
			topics = append(topics, p.Topic)
		}
	}
	return topics
}

// queueURL returns the URL of a page of a queue. page is empty or begins with a slash.
func queueURL(name, page, group string, more url.Values) string {
	query := url.Values{}
	maps.Copy(query, more)
	if group != name && group != "" {
		query.Set("group", group)
	}
	if len(query) == 0 {
		return "/queues/" + url.PathEscape(name) + page
	}
	return "/queues/" + url.PathEscape(name) + page + "?" + query.Encode()
}

// queues lists the queues with their numbers.
func (v *visit) queues() error {
	ctx := v.r.Context()
	names, err := v.cluster.Queues.Names(ctx)
	if err != nil {
		return err
	}
	page := &queuesPage{Find: typed(v.r.URL.Query(), "find"), Refresh: v.r.URL.RequestURI()}
	own := v.ops.QueueNames(ctx, names...)
	names = slices.DeleteFunc(withoutLetters(names), func(name string) bool {
		return !hasText(name+"\n"+own.Label(name), page.Find)
	})
	names, page.Pages = pageOf(names, v.r.URL)
	if len(names) > 0 {
		stats, err := v.cluster.Queues.Stats(ctx, names...)
		if err != nil {
			return err
		}
		for i, a := range v.activities(stats...) {
			page.Queues = append(page.Queues, queueStats{stats[i], a, own})
		}
	}
	v.answer(v.wanted("queues"), "queues", "queues", "Queues", page)
	return nil
}

// withoutLetters leaves out the queues that have the dead letters of others, whose pages show them.
func withoutLetters(queues []string) []string {
	all := make(map[string]bool, len(queues))
	for _, name := range queues {
		all[name] = true
	}
	return slices.DeleteFunc(slices.Clone(queues), func(name string) bool {
		home, isLetters := strings.CutSuffix(name, queue.DeadLetterSuffix)
		return isLetters && all[home]
	})
}

// queueHead is the head of the pages of a queue.
type queueHead struct {
	Queue   queueStats
	Groups  []string
	Current string // the tab
}

// queueLabel is queueStats.Label for a page without numbers.
func (v *visit) queueLabel(topic string) string {
	return safetext.Line(v.ops.QueueNames(v.r.Context(), topic).Label(topic))
}

// queueStats returns the numbers of the queue in the path.
func (v *visit) queueStats() (queueStats, error) {
	head, err := v.queueHead(v.r.PathValue("queue"), "")
	return head.Queue, err
}

// queueHead reads the numbers of a queue, for the group in the query or its first one.
func (v *visit) queueHead(name, tab string) (queueHead, error) {
	ctx, group := v.r.Context(), v.r.FormValue("group")
	if err := v.cluster.Queues.Exists(ctx, name); err != nil {
		return queueHead{}, err
	}
	all, err := v.cluster.Queues.Stats(ctx, name)
	if err != nil {
		return queueHead{}, err
	}
	var groups []string
	for _, s := range all {
		groups = append(groups, s.Group)
	}
	i := max(0, slices.Index(groups, cmp.Or(group, name)))
	if len(all) == 0 || group != "" && groups[i] != group {
		return queueHead{}, &plainError{
			http.StatusNotFound, "Queue " + name + " keeps no messages for this group",
			"Add one with: balsa queue create " + name + " --if-not-exists " + safetext.Flag("--group", cmp.Or(group, name)),
		}
	}
	return queueHead{queueStats{Stats: all[i], names: v.ops.QueueNames(ctx, name)}, groups, tab}, nil
}

// purgeable returns how many messages a purge deletes; negative: unknown.
func (s queueStats) purgeable(ctx context.Context, c *Cluster) int64 {
	stored, err := c.Queues.Purgeable(ctx, s.Queue)
	if err != nil {
		return -1
	}
	n := int64(0)
	for _, p := range stored {
		n += p.Messages
	}
	return n
}
