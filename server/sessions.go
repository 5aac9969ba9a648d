package server

import (
	"crypto/hmac"
	"crypto/sha256"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"balsa/log/vfs"
	"balsa/server/auth/clusterca"
	"balsa/server/console/sessions"
)

// openSessions returns the sessions of the console, which all nodes share.
func (s *Server) openSessions() *sessions.Store {
	dir := clusterca.Dir{FS: vfs.OS{}, Path: filepath.Join(s.config.DataDir, "console")}
	store := sessions.New(sessions.Config{
		Key:     s.sessionKey,
		Lasts:   s.passwordLasts,
		Others:  sessions.AskOthers(s.peers, s.nodes),
		Logouts: sessions.OpenLogouts(dir, time.Now(), s.logger),
		Now:     time.Now,
	})
	store.Serve(s.peers)
	return store
}

// sessionKey implements sessions.Config.Key. The key includes the id of the cluster, which
// strangers do not know. Without it, the thief of a token could try passwords against the
// signature.
func (s *Server) sessionKey(user string) []byte {
	image := s.Image()
	credentials := image.SCRAM[user]
	if len(credentials) == 0 {
		return nil
	}
	mac := hmac.New(sha256.New, []byte("sessions of the console "+image.ClusterID))
	for _, mechanism := range slices.Sorted(maps.Keys(credentials)) {
		mac.Write(credentials[mechanism].ServerKey)
	}
	return mac.Sum(nil)
}
