package commands

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/safetext"
	"balsa/protocol"
	"balsa/protocol/acl"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/tagged"
	"balsa/server/metadata"
)

type userCreateKeyCmd struct {
	connect.Connection
	cli.Format
	Name string `arg:"" optional:"" name:"user" help:"Owner of the key (default: the user as whom you connect)."`
}

// Help is shown below the flags.
func (c *userCreateKeyCmd) Help() string {
	return `Clients of Amazon SQS sign their requests with an access key. It has the rights of its owner, and is valid until
it is deleted. If you log in with a token or a certificate, a key for yourself ends with it.
The output sets the variables that the AWS SDKs read:
  eval "$(balsa user create-key ada)"
  python3 -c 'import boto3; print(boto3.client("sqs").list_queues())'`
}

// accessKey is an access key in the output. Only create-key knows its secret.
type accessKey struct {
	ID      string    `json:"access_key_id"`
	Secret  string    `json:"secret_access_key,omitempty"`
	User    string    `json:"user"`
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires,omitzero"`
}

// keyEnd returns the end of an access key with this expiry timestamp; zero if it has none.
func keyEnd(millis int64) time.Time {
	if millis == metadata.Never {
		return time.Time{}
	}
	return time.UnixMilli(millis).UTC()
}

// Run creates the key, and prints it as settings for a shell.
func (c *userCreateKeyCmd) Run(ctx context.Context, std *cli.Streams) error {
	client, ctx, done, err := c.Kafka(ctx)
	if err != nil {
		return err
	}
	defer done()
	key, err := c.create(ctx, client)
	if err != nil {
		return err
	}
	if err := c.printKey(std.Out, key); err != nil {
		// A key whose secret is lost would only count against its owner's limit.
		hint := "the key was deleted again"
		if expireToken(ctx, client, []byte(key.ID)) != nil {
			hint = "`balsa user delete-key " + safetext.Arguments(key.ID) + "` deletes the key"
		}
		return cli.Failf(hint, "the secret cannot be shown: %w", err)
	}
	if c.JSON() {
		return nil
	}
	return c.printEndpoint(ctx, std, client)
}

func (c *userCreateKeyCmd) printKey(w io.Writer, key accessKey) error {
	if c.JSON() {
		return cli.PrintJSON(w, key)
	}
	fmt.Fprintf(w, "# Access key of %s. The secret is shown only now.\n", safetext.Word(key.User))
	if !key.Expires.IsZero() {
		fmt.Fprintf(w, "# It ends with your token or certificate, at %s.\n", key.Expires.Format(time.RFC3339))
	}
	export(w, "AWS_ACCESS_KEY_ID", key.ID)
	_, err := fmt.Fprintf(w, "export AWS_SECRET_ACCESS_KEY=%s\n", safetext.Word(key.Secret)) // also fails after an earlier error
	return err
}

// export prints a line that sets a variable in a shell.
func export(w io.Writer, name, value string) {
	fmt.Fprintf(w, "export %s=%s\n", name, safetext.Word(value))
}

func (c *userCreateKeyCmd) create(ctx context.Context, client *kgo.Client) (accessKey, error) {
	req := kmsg.NewPtrCreateDelegationTokenRequest()
	req.MaxLifetimeMillis = -1
	req.UnknownTags.Set(tagged.AccessKey, nil)
	owner := cmp.Or(c.Name, c.ConnectedUser())
	if owner != c.ConnectedUser() {
		if err := expectUser(ctx, c.Operator(client), owner, true); err != nil {
			return accessKey{}, err
		}
		principal := acl.User(owner)
		req.OwnerPrincipalType, req.OwnerPrincipalName = &principal.Type, &principal.Name
	}
	resp, err := req.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	switch {
	case errors.Is(err, kerr.PolicyViolation) && protocol.HasTag(&resp.UnknownTags, tagged.Reason):
		resp.UnknownTags.Each(func(tag uint32, reason []byte) {
			if tag == tagged.Reason {
				err = kafkaerr.Explained(err, string(reason))
			}
		})
		return accessKey{}, fmt.Errorf("create an access key: %w", err)
	case errors.Is(err, kerr.PolicyViolation):
		return accessKey{}, cli.Failf("`balsa user delete-key` deletes those that nobody uses",
			"user %s has %d access keys, and may have no more", owner, metadata.MaxAccessKeys)
	case err != nil:
		return accessKey{}, fmt.Errorf("create an access key: %w", err)
	case resp.MaxTimestamp != metadata.Never: // an ordinary delegation token, which ends
		_ = expireToken(ctx, client, resp.HMAC)
		return accessKey{}, cli.Failf("only balsa has them", "these brokers give out no access keys")
	}
	return accessKey{
		ID: resp.TokenID, Secret: base64.StdEncoding.EncodeToString(resp.HMAC), User: resp.PrincipalName,
		Created: time.UnixMilli(resp.IssueTimestamp).UTC(), Expires: keyEnd(resp.ExpiryTimestamp),
	}, nil
}

// sqsPort returns the port at which the first broker of the client serves SQS. If that broker does
// not tell, it is the port of `make run` and of the documentation.
func sqsPort(ctx context.Context, client *kgo.Client) string {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.UnknownTags.Set(tagged.WantSQSPort, nil)
	if resp, err := req.RequestWith(ctx, client.SeedBrokers()[0]); err == nil {
		if port, ok := protocol.CountTag(&resp.UnknownTags, tagged.SQSPort); ok {
			return strconv.FormatInt(port, 10)
		}
	}
	return "9324"
}

// printEndpoint prints the other settings that a client of SQS needs.
func (c *userCreateKeyCmd) printEndpoint(ctx context.Context, std *cli.Streams, client *kgo.Client) error {
	p, err := c.ProfileInUse()
	if err != nil {
		return err
	}
	p = cmp.Or(p, &connect.Profile{})
	encrypted, err := c.TLSConfig(p)
	if err != nil {
		return err
	}
	seeds, _ := client.OptValue(kgo.SeedBrokers).([]string)
	host, _, err := net.SplitHostPort(seeds[0])
	if err != nil {
		return err
	}
	scheme, caFile := "http", c.CAFile
	if encrypted != nil {
		scheme = "https"
		if caFile == "" && p.CA != "" {
			if caFile, err = p.WriteCA(); err != nil {
				return err
			}
		}
	}
	fmt.Fprintln(std.Out, "# The port is that of --sqs-listen. Behind a node port or a proxy, change the address.")
	fmt.Fprintf(std.Out, "export AWS_ENDPOINT_URL_SQS=%s://%s\n", scheme, net.JoinHostPort(safetext.Word(host), sqsPort(ctx, client)))
	export(std.Out, "AWS_DEFAULT_REGION", "us-east-1")
	if caFile != "" {
		export(std.Out, "AWS_CA_BUNDLE", caFile)
	}
	return nil
}

type userListKeysCmd struct {
	connect.Connection
	cli.Format
	Names []string `arg:"" optional:"" name:"user" help:"Owners of the keys (default: all that you may see)."`
}

// Run lists access keys without their secrets, sorted by owner and age.
func (c *userListKeysCmd) Run(ctx context.Context, std *cli.Streams) error {
	client, ctx, done, err := c.Kafka(ctx)
	if err != nil {
		return err
	}
	defer done()
	resp, err := kmsg.NewPtrDescribeDelegationTokenRequest().RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("list the access keys: %w", err)
	}
	keys := []accessKey{}
	for _, token := range resp.TokenDetails {
		if token.MaxTimestamp == metadata.Never &&
			(len(c.Names) == 0 || slices.Contains(c.Names, token.PrincipalName)) {
			keys = append(keys, accessKey{
				ID: token.TokenID, User: token.PrincipalName,
				Created: time.UnixMilli(token.IssueTimestamp).UTC(), Expires: keyEnd(token.ExpiryTimestamp),
			})
		}
	}
	slices.SortFunc(keys, func(a, b accessKey) int {
		return cmp.Or(strings.Compare(a.User, b.User), a.Created.Compare(b.Created), strings.Compare(a.ID, b.ID))
	})
	if c.JSON() {
		return cli.PrintJSON(std.Out, keys)
	}
	if len(keys) == 0 {
		fmt.Fprintln(std.Err, "no access keys; `balsa user create-key` makes one")
		return nil
	}
	g := cli.NewGrid("user", "access key id", "created")
	for _, key := range keys {
		g.Add(key.User, key.ID, key.Created.Format(time.RFC3339))
	}
	g.Print(std.Out)
	for _, key := range keys {
		if !key.Expires.IsZero() {
			fmt.Fprintf(std.Err, "%s is valid until %s\n", key.ID, key.Expires.Format(time.RFC3339))
		}
	}
	return nil
}

type userDeleteKeyCmd struct {
	connect.Connection
	IDs []string `arg:"" name:"access-key-id" help:"Ids of the keys to delete."`
}

// Run deletes the keys and reports each. Requests that are signed with one fail from then on.
func (c *userDeleteKeyCmd) Run(ctx context.Context, std *cli.Streams) error {
	client, ctx, done, err := c.Kafka(ctx)
	if err != nil {
		return err
	}
	defer done()
	var failed error
	for _, id := range c.IDs {
		if err := expireToken(ctx, client, []byte(id)); err != nil {
			failed = errors.Join(failed, fmt.Errorf("delete access key %s: %w", id, err))
			continue
		}
		fmt.Fprintf(std.Out, "deleted access key %s\n", id)
	}
	return failed
}

// expireToken deletes a delegation token at once. An access key is named by its id, other tokens by
// their HMAC.
func expireToken(ctx context.Context, client *kgo.Client, handle []byte) error {
	req := kmsg.NewPtrExpireDelegationTokenRequest()
	req.HMAC, req.ExpiryPeriodMillis = handle, -1
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}
