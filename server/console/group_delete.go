package console

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/client/operator"
)

// deleteGroup deletes the group in the query.
func (v *visit) deleteGroup() error {
	ctx, name := v.r.Context(), v.r.URL.Query().Get("name")
	if name == "" {
		return badInput("The name of the group is missing", "Choose one in the list of groups.")
	}
	g, err := v.ops.Group(ctx, name)
	if err != nil {
		return err
	}
	back, loss := "/groups?"+url.Values{"name": {name}}.Encode(), g.Loss()
	d := &dialog{Section: "groups", Subject: link{name, back}, Title: "Delete", Back: back}
	d.State = fmt.Sprintf("%s-%t", g.Type, loss != "")
	inUse := &plainError{http.StatusConflict, "A group with members cannot be deleted", "Stop its consumers first."}
	if len(g.Members) > 0 {
		d.Problem, d.Text = inUse, "The group has "+plural(len(g.Members), "member")+"."
		// The brokers are not asked: if the members left meanwhile, nobody would have seen the loss.
		return v.ask(d, func(url.Values) (string, error) { return "", inUse })
	}
	d.Question, d.Button, d.Danger = "Delete "+cmp.Or(loss, "group "+name)+"?", "Delete the group", true
	d.Text = "Its committed offsets are deleted, and cannot be brought back. " +
		"A consumer that uses this name again starts where its auto.offset.reset says."
	if g.Type == operator.ShareGroup {
		d.Text = "Its acknowledgements and delivery counts are deleted, and cannot be brought back. " +
			"Stop its workers first: they cannot acknowledge their messages, and may create the group again."
	}
	if queues := v.ops.QueuesOf(ctx, g); len(queues) > 0 {
		d.Warning = "This is a group of queue " + strings.Join(queues, " and ") + ". The queue stays, but keeps no " +
			"messages for this group any more. To delete a queue with its groups, use its page under Queues."
	}
	return v.ask(d, func(url.Values) (string, error) {
		err := v.ops.DeleteGroup(ctx, name)
		if errors.Is(err, kerr.NonEmptyGroup) {
			return "", inUse
		}
		return "/groups", err
	})
}
