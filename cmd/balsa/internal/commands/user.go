package commands

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/safetext"
	"balsa/internal/textfile"
	"balsa/protocol/client/operator"
)

type userCmd struct {
	Create   userCreateCmd   `cmd:"" help:"Create users with a password each."`
	List     userListCmd     `cmd:"" help:"List the users."`
	Password userPasswordCmd `cmd:"" help:"Give a user a new password."`
	Delete   userDeleteCmd   `cmd:"" help:"Delete users."`
	Adopt    userAdoptCmd    `cmd:"" help:"Take over the groups, schedules and bindings of a user."`

	CreateKey userCreateKeyCmd `cmd:"" help:"Create an access key for clients of Amazon SQS."`
	ListKeys  userListKeysCmd  `cmd:"" help:"List the access keys, without their secrets."`
	DeleteKey userDeleteKeyCmd `cmd:"" help:"Delete access keys."`
}

// newPassword is embedded by the commands that set a password.
type newPassword struct {
	NewPasswordFile string `placeholder:"FILE" help:"File with the new password; - reads standard input (default: a random password, which is shown once)."`
	Ask             bool   `help:"Ask for the new password at the terminal."`
	Save            bool   `help:"Add the user to the profile, so that commands can connect --as the user."`
}

// get returns the new password, and whether the user has yet to see it.
func (p *newPassword) get(
	ctx context.Context, user string, std *cli.Streams,
) (password string, unseen bool, err error) {
	switch {
	case p.Ask && p.NewPasswordFile != "":
		return "", false, cli.Usagef("", "--ask and --new-password-file exclude each other")
	case p.Ask:
		password, err = askNewPassword(user)
		return password, false, err
	case p.NewPasswordFile == "-":
		text, err := cli.Interruptible(ctx, func() ([]byte, error) {
			return io.ReadAll(io.LimitReader(textfile.NewReader(std.In), cli.MaxTextFile))
		})
		password = strings.TrimRight(string(text), "\r\n")
		if err == nil && password == "" {
			err = cli.Usagef("", "standard input has no password")
		}
		return password, false, err
	case p.NewPasswordFile != "":
		password, err = connect.ReadPassword(p.NewPasswordFile)
		return password, false, err
	}
	return rand.Text(), true, nil
}

func askNewPassword(user string) (string, error) {
	password, err := cli.AskSecret("New password of " + user)
	if err != nil {
		return "", cli.Usagef("use --new-password-file FILE", "%w", err)
	}
	again, err := cli.AskSecret("Once more")
	if err == nil && again != password {
		err = cli.Usagef("", "the two passwords differ; nothing was changed")
	}
	return password, err
}

type changedUser struct {
	User     string `json:"user"`
	Password string `json:"password,omitempty"` // only if it is random
	Error    string `json:"error,omitempty"`
}

type userCreateCmd struct {
	connect.Connection
	cli.Format
	newPassword
	Names []string `arg:"" name:"user" help:"Users to create."`
}

// Help is shown below the flags.
func (c *userCreateCmd) Help() string {
	return `Example:
  balsa user create alice
  balsa acl add --user alice --allow read,write --topic 'orders*'
A new user may do nothing until an ACL allows it.`
}

// Run creates the users and reports each; it fails if one failed.
func (c *userCreateCmd) Run(ctx context.Context, std *cli.Streams) error {
	if len(c.Names) > 1 && (c.Ask || c.NewPasswordFile != "") {
		return cli.Usagef("", "create the users one by one, or they all get the same password")
	}
	return changeUsers(ctx, &c.Connection, std, &c.Format, &c.newPassword, c.Names, false)
}

type userPasswordCmd struct {
	connect.Connection
	cli.Format
	newPassword
	Name string `arg:"" name:"user" help:"The user."`
}

// Run sets the password. The brokers close the connections that have the old one.
func (c *userPasswordCmd) Run(ctx context.Context, std *cli.Streams) error {
	return changeUsers(ctx, &c.Connection, std, &c.Format, &c.newPassword, []string{c.Name}, true)
}

// changeUsers sets the passwords of users that exist, or of new ones.
func changeUsers(
	ctx context.Context, c *connect.Connection, std *cli.Streams, out *cli.Format,
	p *newPassword, users []string, exist bool,
) error {
	cluster, ctx, done, err := c.Operate(ctx)
	if err != nil {
		return err
	}
	defer done()
	var results []changedUser
	var failed error
	for _, user := range users {
		result := changedUser{User: user}
		if result.Password, err = changeUser(ctx, c, cluster, std, p, user, exist); err != nil {
			result.Error = cli.OneLine(err)
			failed = errors.Join(failed, err)
		}
		results = append(results, result)
	}
	if !exist && failed == nil && !c.LoggedIn() {
		defer fmt.Fprintln(std.Err, "this listener asks for no password; users log in only where SASL is on, as with `balsa server --secure`")
	}
	if err := printChanged(std, out, results, exist); err != nil {
		return cli.Failf("`balsa user password NAME` makes another password",
			"the users were changed, but their passwords cannot be shown: %w", err)
	}
	return failed
}

func printChanged(std *cli.Streams, out *cli.Format, results []changedUser, exist bool) (err error) {
	if out.JSON() {
		return cli.PrintJSON(std.Out, results)
	}
	verb := map[bool]string{false: "created user %s", true: "gave %s a new password"}[exist]
	for _, result := range results {
		switch {
		case result.Error != "":
		case result.Password != "":
			_, err = fmt.Fprintf(std.Out, verb+", password (shown only now): %s\n", result.User, result.Password)
		default:
			fmt.Fprintf(std.Out, verb+"\n", result.User)
		}
	}
	return err
}

// changeUser returns the password if it is random.
func changeUser(
	ctx context.Context, c *connect.Connection, cluster *operator.Cluster,
	std *cli.Streams, p *newPassword, user string, exist bool,
) (string, error) {
	if err := operator.CheckUserName(user); err != nil {
		return "", cli.Usagef("", "%w", err)
	}
	if err := expectUser(ctx, cluster, user, exist); err != nil {
		return "", err
	}
	password, unseen, err := p.get(ctx, user, std)
	if err != nil {
		return "", err
	}
	if err := cluster.SetPassword(ctx, user, password, unseen); err != nil {
		return "", err
	}
	if err := remember(c, user, password, p.Save); err != nil {
		cli.Warnf(std, "the password was not saved in the profile: %v", err)
	}
	if unseen {
		return password, nil
	}
	return "", nil
}

// expectUser fails with a hint unless the user's existence is as expected.
func expectUser(ctx context.Context, cluster *operator.Cluster, user string, exists bool) error {
	err := cluster.ExpectUser(ctx, user, exists)
	switch _, unexpected := errors.AsType[*operator.UserError](err); {
	case !unexpected:
		return err
	case exists:
		return cli.Failf("`balsa user create "+safetext.Arguments(user)+"` makes one", "%w", err)
	}
	return cli.Failf("`balsa user password "+safetext.Arguments(user)+"` gives the user a new password", "%w", err)
}

// remember updates the profile in use if it has the user already, or if add is true. Otherwise
// somebody who changes the own password would be locked out.
func remember(c *connect.Connection, user, password string, add bool) error {
	p, err := c.ProfileInUse()
	if err != nil {
		return err
	}
	if p == nil || p.Foreign {
		if add {
			return errors.New("these brokers have none; `balsa profile save` makes one")
		}
		return nil
	}
	if !add && p.PasswordOf(user) == "" {
		return nil
	}
	// With --profile and --brokers, the command may have changed the user of another cluster.
	if p.PasswordOf(user) != "" && len(c.Brokers) > 0 && len(p.Brokers) > 0 && !p.Has(c.Brokers) {
		if _, err := p.KeepCopy(); err != nil {
			return err
		}
	}
	p.SetPassword(user, password)
	return p.Write()
}

type userListCmd struct {
	connect.Connection
	cli.Format
}

// Run lists the users with a password, sorted by name.
func (c *userListCmd) Run(ctx context.Context, std *cli.Streams) error {
	cluster, ctx, done, err := c.Operate(ctx)
	if err != nil {
		return err
	}
	defer done()
	users, err := cluster.Users(ctx)
	if err != nil {
		return err
	}
	if c.JSON() {
		return cli.PrintJSON(std.Out, users)
	}
	if len(users) == 0 {
		fmt.Fprintln(std.Err, "no users; `balsa user create NAME` makes one")
		return nil
	}
	g := cli.NewGrid("user", "mechanisms", "acls")
	for _, user := range users {
		g.Add(user.Name, strings.Join(user.Mechanisms, ", "), user.ACLs)
	}
	g.Print(std.Out)
	return nil
}

type userDeleteCmd struct {
	connect.Connection
	Names []string `arg:"" name:"user" help:"Users to delete."`
}

// Help is shown below the flags.
func (c *userDeleteCmd) Help() string {
	return `A user loses its connections, keys and rights. One who owns a group, a schedule or a binding is not
deleted: take these over with ` + "`balsa user adopt`" + `, or delete them.`
}

// Run deletes the users and reports each. The brokers close their connections.
func (c *userDeleteCmd) Run(ctx context.Context, std *cli.Streams) error {
	cluster, ctx, done, err := c.Operate(ctx)
	if err != nil {
		return err
	}
	defer done()
	var failed error
	if slices.Contains(c.Names, c.ConnectedUser()) {
		return cli.Usagef("connect as another administrator with --as",
			"%s is the user as whom you are connected", c.ConnectedUser())
	}
	for _, user := range c.Names {
		err := cluster.DeleteUser(ctx, user)
		if _, missing := errors.AsType[*operator.UserError](err); missing {
			err = cli.Failf("`balsa user list` shows the users; of a login with a token or a certificate, "+
				"remove the ACLs and the keys that `balsa user list-keys` shows", "%w", err)
		}
		if err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		fmt.Fprintf(std.Out, "deleted user %s\n", user)
	}
	return failed
}
