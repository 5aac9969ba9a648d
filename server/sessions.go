package server

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/clusterca"
	"balsa/server/internal/sessions"
	"balsa/server/peer"
)

// openSessions returns the sessions of the console, which all nodes share.
func (s *Server) openSessions() *sessions.Store {
	dir := clusterca.Dir{FS: vfs.OS{}, Path: filepath.Join(s.config.DataDir, "console")}
	store := sessions.New(sessions.Config{
		Key:     s.sessionKey,
		Lasts:   s.passwordLasts,
		Others:  s.askForLogout,
		Logouts: sessions.OpenLogouts(dir, time.Now(), s.logger),
		Now:     time.Now,
	})
	peer.Handle(s.peers, logoutsService, func(_ context.Context, _ raft.NodeID, q logoutRequest) (loggedOut, error) {
		return loggedOut(store.Answer(sessions.LogoutRequest(q))), nil
	})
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

// askForLogout implements sessions.Config.Others. A node that does not answer asks by itself later.
func (s *Server) askForLogout(ctx context.Context, q sessions.LogoutRequest) (ended, sure bool) {
	sure = s.stage.isReady()
	peer.CallEach(ctx, s.peers, s.nodes.Brokers(), logoutsService, logoutRequest(q),
		func(_ raft.NodeID, answer loggedOut, err error) {
			ended = ended || err == nil && bool(answer)
		})
	return ended, sure
}

const logoutsService peer.Service[logoutRequest, loggedOut] = peer.Logouts

type (
	logoutRequest sessions.LogoutRequest
	loggedOut     bool
)

// Fields implements peer.Message.
func (q *logoutRequest) Fields(f *peer.Fields) {
	f.Version(1)
	f.Str(&q.User)
	f.Str(&q.ID)
	peer.Int(f, &q.Begun)
	f.Bool(&q.End)
}

// Fields implements peer.Message.
func (l *loggedOut) Fields(f *peer.Fields) {
	f.Version(1)
	f.Bool((*bool)(l))
}
