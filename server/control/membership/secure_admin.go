package membership

import (
	"context"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"errors"
	"hash"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/server/auth/clusterca"
)

// Admin is the user that a secure cluster begins with.
const Admin = "admin"

// AdminPasswordFile returns the file with the present password of Admin.
func AdminPasswordFile(dataDir string) string {
	return filepath.Join(clusterca.In(dataDir).Path, "admin-password")
}

// NewAdminPasswordFile returns the file with the next password of Admin.
func NewAdminPasswordFile(dataDir string) string {
	return filepath.Join(clusterca.In(dataDir).Path, "new-admin-password")
}

// CreateAdmin gives Admin the password in NewAdminPasswordFile, if there is one. It tries until it
// succeeds or ctx ends. It does not set a password that holds already, because that would end Admin's
// sessions.
func (n *SecureNode) CreateAdmin(
	ctx context.Context, dataDir string, client kmsg.Requestor, holds func(password string) bool,
) {
	file := NewAdminPasswordFile(dataDir)
	for ctx.Err() == nil {
		text, err := n.dir.FS.ReadFile(file)
		if errors.Is(err, fs.ErrNotExist) {
			return
		}
		if password := strings.TrimSpace(string(text)); err == nil && !holds(password) {
			if err = SetPassword(ctx, client, Admin, password); err == nil {
				n.logger.Info("gave the first user a password", "user", Admin)
			}
		}
		if err == nil {
			err = n.dir.FS.Rename(file, AdminPasswordFile(dataDir))
		}
		if err == nil {
			return
		}
		n.logger.Warn("cannot give the first user a password yet", "user", Admin, "err", err)
		timers.Sleep(ctx, time.Second)
	}
}

// SetPassword gives a user a password, for all mechanisms. The password must be random.
func SetPassword(ctx context.Context, client kmsg.Requestor, user, password string) error {
	const iterations = 4096 // Kafka's least; nobody guesses a random password
	request := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	for mechanism, hashed := range map[int8]func() hash.Hash{1: sha256.New, 2: sha512.New} {
		upsertion := kmsg.NewAlterUserSCRAMCredentialsRequestUpsertion()
		upsertion.Name, upsertion.Mechanism, upsertion.Iterations = user, mechanism, iterations
		upsertion.Salt = []byte(rand.Text())
		var err error
		if upsertion.SaltedPassword, err = pbkdf2.Key(hashed, password, upsertion.Salt, iterations, hashed().Size()); err != nil {
			return err
		}
		request.Upsertions = append(request.Upsertions, upsertion)
	}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	for _, result := range response.Results {
		if err := kerr.ErrorForCode(result.ErrorCode); err != nil {
			return err
		}
	}
	return nil
}
