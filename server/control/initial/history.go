package initial

import (
	"encoding/json/v2"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"balsa/internal/jsonform"
	"balsa/internal/safetext"
	"balsa/protocol/rules/schedule"
	"balsa/server/metadata"
	"balsa/server/platform"
)

// historyFile, in the data directory, lists the things that this node's configuration has named and
// that existed then. It tells an edit of the configuration from things that were made by hand. Each
// node has its own, because the files of the nodes differ during a rolling restart. If it is lost,
// only warnings are.
const historyFile = "configured.json"

// The kinds of things that a configuration names.
const (
	topicKind    = "topic"
	queueKind    = "queue"
	groupKind    = "group"
	scheduleKind = "schedule"
)

// configured is a thing that a configuration names.
type configured struct {
	Kind  string `json:"kind"`
	Name  string `json:"name"`
	Queue string `json:"queue,omitempty"` // of a group or a schedule
}

// historyEntry is an entry of historyFile.
type historyEntry struct {
	configured

	Created uint64 `json:"created,omitzero"` // of a schedule: see schedule.Stored
}

// history is the content of historyFile.
type history []historyEntry

func (h history) has(c configured) bool {
	return slices.ContainsFunc(h, func(e historyEntry) bool { return e.configured == c })
}

// names returns the things that i names.
func (i *Wanted) names() (all []configured) {
	for _, t := range i.Topics {
		all = append(all, configured{Kind: topicKind, Name: t.Name})
	}
	for _, spec := range i.Queues {
		all = append(all, configured{Kind: queueKind, Name: spec.Name})
		for _, group := range groupsOf(&spec) {
			all = append(all, configured{groupKind, group, spec.Name})
		}
	}
	for _, s := range i.Schedules {
		all = append(all, configured{scheduleKind, s.Name, s.Queue})
	}
	return all
}

// lookUp returns the entry for a thing, and whether the thing exists. The metadata does not say which
// groups read a queue, so a group counts as long as its queue exists.
func lookUp(image *metadata.Image, c configured) (historyEntry, bool) {
	switch c.Kind {
	case scheduleKind:
		stored, err := schedule.Read(image.GroupConfigs(c.Queue)[schedule.ConfigPrefix+c.Name])
		return historyEntry{c, stored.Created}, err == nil
	case groupKind:
		return historyEntry{configured: c}, image.Topic(c.Queue) != nil
	}
	return historyEntry{configured: c}, image.Topic(c.Name) != nil
}

func (s *startup) readHistory() (h history) {
	content, err := s.FS.ReadFile(filepath.Join(s.DataDir, historyFile))
	if err == nil {
		err = json.Unmarshal(content, &h, jsonform.Lenient)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.Logger.Warn("cannot read what the configuration named at the last start", "file", historyFile, "err", err)
	}
	return h
}

// writeHistory notes the things of the configuration, and the dropped schedules that still run.
func (s *startup) writeHistory() {
	image, next := s.Image(), history{}
	for _, c := range s.names {
		if e, exists := lookUp(image, c); exists || s.history.has(c) {
			next = append(next, e)
		}
	}
	next = append(next, slices.DeleteFunc(s.dropped(), func(e historyEntry) bool { return e.Kind != scheduleKind })...)
	if slices.Equal(next, s.history) {
		return
	}
	content, _ := json.Marshal(next, jsonform.Stable) // texts and numbers cannot fail
	if err := platform.ReplaceFile(s.FS, filepath.Join(s.DataDir, historyFile), content); err != nil {
		s.Logger.Warn("cannot note what the configuration names", "err", err)
	}
}

// dropped returns the things that have left the configuration, and still exist.
func (s *startup) dropped() history {
	image := s.Image()
	return slices.DeleteFunc(slices.Clone(s.history), func(e historyEntry) bool {
		now, exists := lookUp(image, e.configured)
		return !exists || now != e || slices.Contains(s.names, e.configured)
	})
}

// warnOfDropped names the things that have left the configuration. It reports a schedule at each start
// because that goes on sending, and the others once.
func (s *startup) warnOfDropped(reads func(group, queue string) bool) {
	const message = "the configuration no longer names something that still exists"
	inFile := func(kind, name string) bool { return slices.Contains(s.names, configured{Kind: kind, Name: name}) }
	for _, e := range s.dropped() {
		switch name := safetext.Arguments(e.Name); {
		case e.Kind == scheduleKind:
			s.Logger.Warn(message, e.Kind, e.Name, "queue", e.Queue, "remedy", deleteCommand(e.Queue, e.Name))
		case e.Kind == groupKind:
			remedy := "balsa group delete " + name
			same := func(c configured) bool { return c.Kind == groupKind && c.Name == e.Name }
			if slices.ContainsFunc(s.names, same) {
				// The group must go on reading its other queues.
				remedy = "kafka-share-groups.sh --bootstrap-server HOST:PORT --delete-offsets " +
					safetext.Flag("--group", e.Name) + " " + safetext.Flag("--topic", e.Queue)
			}
			if inFile(queueKind, e.Queue) && reads(e.Name, e.Queue) {
				s.Logger.Warn(message, e.Kind, e.Name, "queue", e.Queue, "remedy", remedy)
			}
		case !inFile(topicKind, e.Name) && !inFile(queueKind, e.Name):
			s.Logger.Warn(message, e.Kind, e.Name, "remedy", "balsa "+e.Kind+" delete "+name)
		}
	}
}

// noteCreation logs that a thing of the configuration was missing and is created. That is a warning if
// the thing existed before, because somebody has deleted it.
func (s *startup) noteCreation(c configured) {
	attrs := []any{c.Kind, c.Name}
	if c.Queue != "" {
		attrs = append(attrs, "queue", c.Queue)
	}
	if s.history.has(c) {
		s.Logger.Warn("created something again that was deleted, because the configuration names it",
			append(attrs, "remedy", "take it out of the configuration of all nodes, and then delete it")...)
	} else {
		s.Logger.Info("created something that the configuration names", attrs...)
	}
}
