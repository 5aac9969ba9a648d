package console

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"balsa/internal/httpserver"
	"balsa/internal/safetext"
	"balsa/protocol/acl"
	"balsa/protocol/client/operator"
	"balsa/protocol/rules/owned"
)

// usersPage is the list of users.
type usersPage struct {
	Find  string
	Users []operator.User
	Pages *pages
}

// Tab names the page's tab.
func (*usersPage) Tab() string { return "users" }

func (v *visit) users() error {
	all, err := v.ops.Users(v.r.Context())
	if err != nil {
		return err
	}
	page := &usersPage{Find: typed(v.r.URL.Query(), "find")}
	all = slices.DeleteFunc(all, func(u operator.User) bool { return !hasText(u.Name, page.Find) })
	page.Users, page.Pages = pageOf(all, v.r.URL)
	v.show(http.StatusOK, "users", "users", "Users", page)
	return nil
}

func (v *visit) createUser() error {
	d := &dialog{
		Section: "users", Title: "New user", Button: "Create the user", Back: "/users",
		Text:   "If the cluster enforces ACLs, a new user may do nothing until an ACL allows it.",
		Fields: []field{{Name: "name", Label: "Name", Required: true}},
	}
	if v.isOpen(v.r) {
		d.Warning = "This cluster lets you in without a password, and a new user does not change that."
	}
	return v.askPassword(d, false, func(form url.Values) string { return typed(form, "name") })
}

func (v *visit) changePassword() error {
	name := v.r.URL.Query().Get("name")
	if err := v.ops.ExpectUser(v.r.Context(), name, true); err != nil {
		return err
	}
	d := &dialog{
		Section: "users", Subject: link{name, aclsURL(name)}, Title: "New password", Button: "Set the password", Back: "/users",
		Text:   "The user's connections and sessions end. Its clients need the new password to connect again.",
		Fields: []field{{Name: "user", Kind: "username", Value: name}},
	}
	return v.askPassword(d, true, func(url.Values) string { return name })
}

// askPassword completes a dialog that sets the password of an existing user, or of a new one.
func (v *visit) askPassword(d *dialog, exists bool, userOf func(url.Values) string) error {
	if httpserver.CheckPasswordPath(v.r) != nil { // a page without fields lets no browser send one
		if v.r.Method == http.MethodPost {
			v.config.Strangers.Refused(v.caller, v.r.Pattern, "password without TLS")
		}
		return &plainError{
			http.StatusForbidden, "This connection is not encrypted, so the console takes no password over it",
			"Give the node a certificate, or come through a tunnel: ssh -L 9292:localhost:9292 NODE",
		}
	}
	d.Fields = append(d.Fields,
		field{Name: "password", Label: "Password", Kind: "password", Half: true},
		field{Name: "again", Label: "Once more", Kind: "password", Half: true},
	)
	return v.ask(d, func(form url.Values) (string, error) {
		user, password := userOf(form), form.Get("password")
		if err := operator.CheckUserName(user); err != nil {
			return "", badInput("This is no name of a user", err.Error())
		}
		if password == "" || password != form.Get("again") {
			return "", badInput("The two passwords differ, or are empty", "Type the same password into both fields.")
		}
		if err := v.ops.ExpectUser(v.r.Context(), user, exists); err != nil {
			return "", err
		}
		return d.Back, v.ops.SetPassword(v.r.Context(), user, password, false)
	})
}

func (v *visit) deleteUser() error {
	ctx, name := v.r.Context(), v.r.URL.Query().Get("name")
	if !v.isOpen(v.r) && v.caller.Principal == acl.User(name) {
		return &plainError{http.StatusConflict, "You are logged in as " + name, "Another administrator can delete this user."}
	}
	if err := v.ops.ExpectUser(ctx, name, true); err != nil {
		return err
	}
	d := &dialog{
		Section: "users", Subject: link{name, aclsURL(name)}, Title: "Delete", Button: "Delete the user", Danger: true, Back: "/users",
		Question: "Delete user " + name + "?",
		Text:     "It loses its rights and its connections, and cannot log in again.",
	}
	if things, _ := v.ops.Owned(ctx, owned.Query{User: name}); len(things) > 0 {
		d.Text += " " + describeOwned(name, things)
	}
	return v.ask(d, func(url.Values) (string, error) { return d.Back, v.ops.DeleteUser(ctx, name) })
}

// describeOwned names the first things of a user.
func describeOwned(user string, things owned.Things) string {
	const most = 10
	var names []string
	for _, t := range things[:min(len(things), most)] {
		names = append(names, t.String())
	}
	if len(things) > most {
		names = append(names, fmt.Sprintf("and %d more", len(things)-most))
	}
	return "It owns " + strings.Join(names, ", ") + ". Unless it is a super user, delete them first, " +
		"or let their next owner run: balsa user adopt " + safetext.Arguments(user)
}
