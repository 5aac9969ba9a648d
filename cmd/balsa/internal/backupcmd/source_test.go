package backupcmd

import (
	"os"
	"path/filepath"
	"testing"

	"filippo.io/age"

	"balsa/server/platform/store"
)

func TestFromFlagsLeaveTheSettings(t *testing.T) {
	s := Source{From: "s3://old", ArchiveEndpoint: "new.example", ArchiveRegion: "new-1", ArchiveKeyFile: "new.key"}
	for other, want := range map[access]store.Config{
		{}:                {Endpoint: "new.example", Region: "new-1", KeyFile: "new.key"},
		{KeyFile: "none"}: {Endpoint: "new.example", Region: "new-1"},
		{Endpoint: "old.example", Region: "old-1", PathStyle: true, KeyFile: "old.key", AWSProfile: "old"}: {
			Endpoint: "old.example", Region: "old-1", PathStyle: true, KeyFile: "old.key", Profile: "old",
		},
	} {
		s.Other, want.Location, want.FollowRegion = other, "s3://old", true
		c, place, err := s.settings(map[string]string{"archive": "s3://new"})
		if got := s.config(&place); err != nil || got != want {
			t.Errorf("got %+v and %v, want %+v", got, err, want)
		}
		if c.ArchiveLocation+" "+c.ArchiveEndpoint+" "+c.ArchiveRegion+" "+c.ArchiveKeyFile != "s3://new new.example new-1 new.key" {
			t.Errorf("%+v: the new archive is %+v", other, c.Archive)
		}
	}
}

func TestCopyDecryptsOnlyIfAsked(t *testing.T) {
	key := filepath.Join(t.TempDir(), "key")
	identity, _ := age.GenerateHybridIdentity()
	os.WriteFile(key, []byte(identity.String()), 0o600)
	for flag, encrypted := range map[string]bool{"": true, "none": false} {
		c := copyCmd{Source: Source{From: "old", Other: access{KeyFile: key}}, To: "new", Target: access{KeyFile: flag}}
		if job, err := c.job(); err != nil || job.To.Key != "" != encrypted {
			t.Errorf("--to-key-file %q: got %v, want an encrypted copy: %v", flag, err, encrypted)
		}
	}
}
