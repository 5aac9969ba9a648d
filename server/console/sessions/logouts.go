package sessions

import (
	"encoding/json/v2"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"balsa/internal/jsonform"
	"balsa/server/auth/clusterca"
)

// maxLogouts bounds the logouts of one user. Beyond it, the user's oldest sessions end as well.
const maxLogouts = 1000

// Logouts lists the sessions that people have ended, until they expire. The zero value keeps them in
// memory only. Safe for concurrent use.
type Logouts struct {
	dir    clusterca.Dir
	logger *slog.Logger
	saving sync.Mutex // orders the writes of the file

	mu     sync.Mutex
	stored stored // guarded by mu
}

// stored is the content of the file. Times are nanoseconds since 1970.
type stored struct {
	Through int64                   `json:"through,omitzero"` // all sessions that began until then have ended
	Users   map[string]*userLogouts `json:"users"`
}

type userLogouts struct {
	Through int64            `json:"through,omitzero"` // likewise, for this user
	Begun   map[string]int64 `json:"begun"`            // by the id of the session
}

// OpenLogouts reads the logouts in a directory, which need not exist. If the file cannot be read, all
// earlier sessions count as ended: the console must not keep a node from starting.
func OpenLogouts(dir clusterca.Dir, now time.Time, logger *slog.Logger) *Logouts {
	l := &Logouts{dir: dir, logger: logger}
	text, err := dir.FS.ReadFile(l.file())
	if err == nil {
		err = json.Unmarshal(text, &l.stored)
	}
	maps.DeleteFunc(l.stored.Users, func(_ string, u *userLogouts) bool { return u == nil || u.Begun == nil })
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		logger.Warn("cannot read the logouts of the console, so everybody logs in again", "file", l.file(), "err", err)
		l.stored = stored{Through: now.UnixNano() - 1}
		l.save()
	}
	return l
}

func (l *Logouts) file() string { return filepath.Join(l.dir.Path, "logouts.json") }

func (l *Logouts) has(name Name) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if u := l.stored.Users[name.User]; u != nil {
		if _, ended := u.Begun[name.ID]; ended || name.Begun <= u.Through {
			return true
		}
	}
	return name.Begun <= l.stored.Through
}

// add notes a logout, and returns when it is on the disk.
func (l *Logouts) add(name Name, now time.Time) {
	if l.has(name) {
		return
	}
	l.mu.Lock()
	l.stored.prune(now)
	l.stored.add(name)
	l.mu.Unlock()
	l.save()
}

func (s *stored) prune(now time.Time) {
	for user, u := range s.Users {
		maps.DeleteFunc(u.Begun, func(_ string, begun int64) bool { return expired(begun, now) })
		if len(u.Begun) == 0 && expired(u.Through, now) {
			delete(s.Users, user)
		}
	}
}

func (s *stored) add(name Name) {
	if s.Users == nil {
		s.Users = map[string]*userLogouts{}
	}
	u := s.Users[name.User]
	if u == nil {
		u = &userLogouts{Begun: map[string]int64{}}
		s.Users[name.User] = u
	}
	if u.Begun[name.ID] = name.Begun; len(u.Begun) > maxLogouts {
		u.Through = slices.Min(slices.Collect(maps.Values(u.Begun)))
		maps.DeleteFunc(u.Begun, func(_ string, begun int64) bool { return begun <= u.Through })
	}
}

func (l *Logouts) save() {
	if l.dir.FS == nil {
		return
	}
	l.saving.Lock()
	defer l.saving.Unlock()
	l.mu.Lock()
	text, _ := json.Marshal(l.stored, jsonform.Stable) // strings and numbers
	l.mu.Unlock()
	if err := l.dir.Write(l.file(), text); err != nil {
		l.logger.Warn("cannot store a logout of the console, so this node forgets it at its next start", "err", err)
	}
}
