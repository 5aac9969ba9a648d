package operator

import (
	"cmp"
	"context"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"errors"
	"fmt"
	"hash"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/kafkaerr"
)

// The SCRAM mechanisms, by their numbers in Kafka's requests.
const (
	scramSHA256 = 1
	scramSHA512 = 2
)

func mechanismName(mechanism int8) string {
	return cmp.Or(map[int8]string{scramSHA256: "SCRAM-SHA-256", scramSHA512: "SCRAM-SHA-512"}[mechanism], "UNKNOWN")
}

// User is a user with a password.
type User struct {
	Name       string   `json:"user"`
	Mechanisms []string `json:"mechanisms"`
	ACLs       int      `json:"acls"` // that name the user
}

// Users returns the users, sorted by name.
func (c *Cluster) Users(ctx context.Context) ([]User, error) {
	described, err := c.describeUsers(ctx, nil)
	if err != nil {
		return nil, err
	}
	bindings, err := c.ACLs(ctx)
	if err != nil && !errors.Is(err, kerr.SecurityDisabled) {
		return nil, err
	}
	counts := map[string]int{}
	for _, b := range bindings {
		counts[b.Principal]++
	}
	users := []User{}
	for _, found := range described {
		if err := kafkaerr.FromCode(found.ErrorCode, found.ErrorMessage); err != nil {
			return nil, fmt.Errorf("describe user %s: %w", found.User, err)
		}
		user := User{Name: found.User, ACLs: counts[acl.User(found.User).String()]}
		for _, credential := range found.CredentialInfos {
			user.Mechanisms = append(user.Mechanisms, mechanismName(credential.Mechanism))
		}
		users = append(users, user)
	}
	slices.SortFunc(users, func(a, b User) int { return strings.Compare(a.Name, b.Name) })
	return users, nil
}

// describeUsers describes some users, or all for nil.
func (c *Cluster) describeUsers(
	ctx context.Context, users []kmsg.DescribeUserSCRAMCredentialsRequestUser,
) ([]kmsg.DescribeUserSCRAMCredentialsResponseResult, error) {
	resp, err := (&kmsg.DescribeUserSCRAMCredentialsRequest{Users: users}).RequestWith(ctx, c.Client)
	if err != nil {
		return nil, err
	}
	return resp.Results, kerr.ErrorForCode(resp.ErrorCode)
}

// mechanisms returns the mechanisms for which a user has a password. A missing user has none.
func (c *Cluster) mechanisms(ctx context.Context, user string) (found []int8, err error) {
	described, err := c.describeUsers(ctx, []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: user}})
	for _, result := range described {
		if result.ErrorCode != kerr.ResourceNotFound.Code {
			err = cmp.Or(err, kafkaerr.FromCode(result.ErrorCode, result.ErrorMessage))
		}
		for _, credential := range result.CredentialInfos {
			found = append(found, credential.Mechanism)
		}
	}
	return found, err
}

// UserError means that a user exists and should not, or the other way round.
type UserError struct {
	User   string
	Exists bool
}

func (e *UserError) Error() string {
	if e.Exists {
		return "user " + e.User + " exists already"
	}
	return "there is no user " + e.User
}

// CheckUserName refuses an empty name, and a principal in place of a name.
func CheckUserName(user string) error {
	if user == "" || strings.HasPrefix(user, "User:") {
		return fmt.Errorf("user %q: write the plain name, such as alice", user)
	}
	return nil
}

// ExpectUser returns a *UserError unless the user's existence is as expected. Kafka has one request
// for a new user and for a new password, so a typo would otherwise do the other thing.
func (c *Cluster) ExpectUser(ctx context.Context, user string, exists bool) error {
	found, err := c.mechanisms(ctx, user)
	switch {
	case err != nil:
		return fmt.Errorf("look for user %s: %w", user, err)
	case (len(found) > 0) != exists:
		return &UserError{user, !exists}
	}
	return nil
}

// SCRAM repeats a hash to make guessing slow. Kafka allows 4096 to 16384 repetitions. Nobody
// guesses a random password, so it needs no more than the least, and clients log in faster.
const (
	iterationsOfRandom = 4096
	iterationsOfChosen = 16384
	saltBytes          = 24
)

// SetPassword creates a user or gives it a new password. random says that no person has chosen the
// password. It sets both mechanisms, so that every client can log in. The brokers close the connections
// that have the old password.
func (c *Cluster) SetPassword(ctx context.Context, user, password string, random bool) error {
	iterations := iterationsOfChosen
	if random {
		iterations = iterationsOfRandom
	}
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	for _, mechanism := range []struct {
		number int8
		hash   func() hash.Hash
	}{{scramSHA512, sha512.New}, {scramSHA256, sha256.New}} {
		salt := make([]byte, saltBytes)
		_, _ = rand.Read(salt) // never fails
		salted, err := pbkdf2.Key(mechanism.hash, password, salt, iterations, mechanism.hash().Size())
		if password == "" {
			err = errors.New("it is empty")
		}
		if err != nil {
			return fmt.Errorf("set the password of %s: %w", user, err)
		}
		req.Upsertions = append(req.Upsertions, kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			Name: user, Mechanism: mechanism.number, Iterations: int32(iterations), Salt: salt, SaltedPassword: salted,
		})
	}
	if err := c.alterMechanisms(ctx, req); err != nil {
		return fmt.Errorf("set the password of %s: %w", user, err)
	}
	return nil
}

// DeleteUser deletes a user. The brokers close its connections, and remove its rights. Errors:
// *UserError.
func (c *Cluster) DeleteUser(ctx context.Context, user string) error {
	mechanisms, err := c.mechanisms(ctx, user)
	if err != nil {
		return err
	}
	if len(mechanisms) == 0 {
		return &UserError{User: user}
	}
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	for _, m := range mechanisms {
		req.Deletions = append(req.Deletions, kmsg.AlterUserSCRAMCredentialsRequestDeletion{Name: user, Mechanism: m})
	}
	if err := c.alterMechanisms(ctx, req); err != nil {
		return fmt.Errorf("delete user %s: %w", user, err)
	}
	return nil
}

// alterMechanisms changes all mechanisms of a user at once. Apache Kafka wants a request for each.
func (c *Cluster) alterMechanisms(ctx context.Context, req *kmsg.AlterUserSCRAMCredentialsRequest) error {
	if err := c.alterUser(ctx, req); !errors.Is(err, kerr.DuplicateResource) {
		return err
	}
	for one := range slices.Chunk(req.Upsertions, 1) {
		if err := c.alterUser(ctx, &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: one}); err != nil {
			return err
		}
	}
	for one := range slices.Chunk(req.Deletions, 1) {
		if err := c.alterUser(ctx, &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: one}); err != nil {
			return err
		}
	}
	return nil
}

func (c *Cluster) alterUser(ctx context.Context, req *kmsg.AlterUserSCRAMCredentialsRequest) error {
	resp, err := req.RequestWith(ctx, c.Client)
	for _, result := range orEmpty(resp).Results {
		if result.ErrorCode == kerr.ClusterAuthorizationFailed.Code {
			return kerr.ClusterAuthorizationFailed
		}
		err = cmp.Or(err, kafkaerr.FromCode(result.ErrorCode, result.ErrorMessage))
	}
	return err
}
