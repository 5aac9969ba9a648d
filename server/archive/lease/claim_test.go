package lease

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

func TestTake(t *testing.T) {
	for name, c := range map[string]struct {
		object, content, key, says string
	}{
		"empty":       {},
		"other files": {object: "photos/cat.png"},
		"its own, by hand": {
			object: ClaimName, content: "\ufeff{\"version\":1,\"cluster\":\"mine\",\"archive\":5}\r\n",
		},
		"another cluster's": {
			object: ClaimName, content: `{"version":1,"cluster":"theirs"}`, says: "archive of cluster theirs",
		},
		"without its claim":  {object: "segments/00/0/x", says: "choose an empty place"},
		"not balsa's":        {object: ClaimName, content: `{"kind":"cluster"}`, says: "not balsa's"},
		"of a later release": {object: ClaimName, content: `{"version":3,"cluster":"mine"}`, says: "format version 3"},
		"no key": {
			object: ClaimName, content: `{"version":1,"cluster":"mine","key":"a"}`, says: "set archive-key-file",
		},
		"another key": {
			object: ClaimName, content: `{"version":1,"cluster":"mine","key":"a"}`, key: "b", says: "has the key b",
		},
		"a key too many": {
			object: ClaimName, content: `{"version":1,"cluster":"mine"}`, key: "b", says: "not encrypted",
		},
	} {
		memory := storetest.New()
		s, err := store.Wrap(memory, "")
		if err == nil && c.object != "" {
			err = s.Put(t.Context(), c.object, strings.NewReader(c.content), int64(len(c.content)))
		}
		if err != nil {
			t.Fatal(err)
		}
		s.Key = c.key
		before := s.Counts().Puts
		got, err := TakeClaim(t.Context(), s, NewClaim(s, "mine", 8), "segments")
		if c.says == "" && (err != nil || got.Cluster != "mine" || !slices.Contains(memory.Names(), ClaimName)) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
		if c.says != "" && (!errors.Is(err, store.ErrSettings) || !strings.Contains(err.Error(), c.says) || s.Counts().Puts != before) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
