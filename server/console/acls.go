package console

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/client/operator"
)

// aclsPage is the list of ACLs.
type aclsPage struct {
	Find       string
	User       string // only the ACLs that name this user or everybody; empty: all
	Rules      []operator.Rule
	Pages      *pages
	Unenforced bool // the brokers have no ACLs
}

// Tab names the page's tab.
func (*aclsPage) Tab() string { return "acls" }

// RemoveURL returns the URL of the dialog that removes a rule.
func (*aclsPage) RemoveURL(r *operator.Rule) string { return "/acls/remove?" + ruleQuery(r) }

// ruleQuery names a rule in a URL.
func ruleQuery(r *operator.Rule) string {
	return url.Values{
		"principal": {r.Principal}, "permission": {r.Permission}, "type": {r.Type}, "pattern": {r.Pattern}, "name": {r.Name}, "host": {r.Host},
	}.Encode()
}

func aclsURL(user string) string { return "/acls?" + url.Values{"user": {user}}.Encode() }

func (v *visit) acls() error {
	page := &aclsPage{Find: typed(v.r.URL.Query(), "find"), User: v.r.URL.Query().Get("user")}
	all, err := v.ops.ACLs(v.r.Context())
	if page.Unenforced = errors.Is(err, kerr.SecurityDisabled); err != nil && !page.Unenforced {
		return err
	}
	rules := slices.DeleteFunc(operator.Rules(all), func(r operator.Rule) bool {
		other := page.User != "" && r.User() != page.User && r.User() != acl.Wildcard
		return other || !hasText(r.User()+"\n"+r.Resource(), page.Find)
	})
	page.Rules, page.Pages = pageOf(rules, v.r.URL)
	v.show(http.StatusOK, "acls", "users", "ACLs", page)
	return nil
}

// The choices of the field "rule".
const (
	asProducer      = "may produce to the topic"
	asConsumer      = "may consume the topic with the group"
	asWorker        = "may work on the queue (topic)"
	allowOperations = "may do these operations"
	denyOperations  = "must not do these operations"
)

const evenIfNeeded = "even if a group, schedule or binding then stops, and loses messages."

func (v *visit) addACLs() error {
	d := &dialog{
		Section: "users", Subject: link{"ACLs", "/acls"}, Title: "New ACLs", Button: "Add the ACLs", Back: "/acls",
		Text: "A star alone stands for all users or names. A topic, group or id with a star at its end is a prefix. Commas separate several of them.",
		Fields: []field{
			{Name: "user", Label: "User", Value: v.r.URL.Query().Get("user"), Example: "a name, or *", Required: true, Half: true},
			{Name: "host", Label: "From the IP address or subnet", Example: "any", Half: true},
			{Name: "rule", Label: "Rule", Kind: "select", Options: []string{asProducer, asConsumer, asWorker, allowOperations, denyOperations}},
			{Name: "operations", Label: "Operations, if the rule asks for them", Example: "read, write, describe, create, delete, alter or all"},
			{Name: "topic", Label: "Topic", Example: "orders, or orders*", Half: true},
			{Name: "group", Label: "Group", Half: true},
			{Name: "transaction", Label: "Transactional id", Half: true},
			{Name: "cluster", Label: "The cluster itself", Kind: "checkbox", Half: true},
			{Name: "force", Label: "Add them " + evenIfNeeded, Kind: "checkbox"},
		},
	}
	return v.ask(d, func(form url.Values) (string, error) {
		grant, err := readGrant(form)
		if err != nil {
			return "", badInput("These are no ACLs yet", err.Error())
		}
		_, err = v.ops.AddACLs(v.r.Context(), grant.ACLs(), form.Has("force"))
		return aclsURL(strings.TrimPrefix(grant.Principals[0], "User:")), err
	})
}

func readGrant(form url.Values) (g operator.Grant, err error) {
	user, host, rule := typed(form, "user"), cmp.Or(typed(form, "host"), acl.Wildcard), form.Get("rule")
	g = operator.Grant{
		Principals: []string{operator.Principal(user)}, Hosts: []string{host}, Resources: readResources(form),
		Producer: rule == asProducer, Consumer: rule == asConsumer, Worker: rule == asWorker,
	}
	role := g.Producer || g.Consumer || g.Worker
	names := strings.Fields(strings.ReplaceAll(form.Get("operations"), ",", " "))
	switch {
	case user == "":
		return g, errors.New("name a user, or * for everybody")
	case role && typed(form, "topic") == "":
		return g, errors.New("name the topic")
	case role && g.Consumer != (typed(form, "group") != ""):
		return g, errors.New("a consumer needs a group; a producer and a worker need none")
	case role && (len(names) > 0 || form.Has("cluster")):
		return g, errors.New("this rule has its own operations: leave out the operations and the cluster")
	case role && !g.Producer && typed(form, "transaction") != "":
		return g, errors.New("only a producer needs a transactional id")
	case role && len(g.Resources) > 0:
	case len(names) == 0 || len(g.Resources) == 0:
		return g, errors.New("name operations, and a resource such as a topic")
	case rule == allowOperations:
		g.Allow, err = readOperations(names, g.Resources)
	case rule == denyOperations:
		g.Deny, err = readOperations(names, g.Resources)
	default:
		return g, errors.New("choose a rule")
	}
	return g, cmp.Or(err, acl.CheckHost(host), operator.CheckACLs(g.ACLs()))
}

func readResources(form url.Values) (resources []operator.Resource) {
	add := func(kind kmsg.ACLResourceType, names string) {
		for name := range strings.SplitSeq(names, ",") {
			if name = strings.TrimSpace(name); name != "" {
				resources = append(resources, operator.NewResource(kind, name))
			}
		}
	}
	add(kmsg.ACLResourceTypeTopic, typed(form, "topic"))
	add(kmsg.ACLResourceTypeGroup, typed(form, "group"))
	add(kmsg.ACLResourceTypeTransactionalId, typed(form, "transaction"))
	if form.Has("cluster") {
		add(kmsg.ACLResourceTypeCluster, acl.ClusterName)
	}
	return resources
}

// readOperations reads the names of operations, which all resources must have.
func readOperations(names []string, resources []operator.Resource) (operations []kmsg.ACLOperation, err error) {
	for _, name := range names {
		operation, err := operator.ParseOperation(name)
		for _, r := range resources {
			err = cmp.Or(err, r.Check(operation))
		}
		if err != nil {
			return nil, err
		}
		operations = append(operations, operation)
	}
	return operations, nil
}

// removeACLs removes the ACLs of the rule in the query.
func (v *visit) removeACLs() error {
	all, err := v.ops.ACLs(v.r.Context())
	if err != nil {
		return err
	}
	rules, query := operator.Rules(all), v.r.URL.Query().Encode()
	i := slices.IndexFunc(rules, func(r operator.Rule) bool { return ruleQuery(&r) == query })
	if i < 0 {
		return &plainError{http.StatusNotFound, "These ACLs are not there any more", "Look at the list again."}
	}
	bindings := rules[i].ACLs
	var sentences []string
	for _, b := range bindings {
		sentences = append(sentences, operator.Sentence(b))
	}
	d := &dialog{
		Section: "users", Subject: link{"ACLs", "/acls"}, Title: "Remove", Button: "Remove", Danger: true, Back: "/acls",
		Question: "Remove " + plural(len(bindings), "ACL") + "?", Text: "This ends at once: " + strings.Join(sentences, "; ") + ".",
		State: strings.Join(rules[i].Operations, ","),
	}
	own := rules[i].Principal == v.caller.Principal.String() || rules[i].User() == acl.Wildcard
	if own && bindings[0].Allow && bindings[0].Type == kmsg.ACLResourceTypeCluster {
		d.Warning = "These ACLs apply to you. Without them, you may be unable to add them again."
	}
	d.Fields = []field{{Name: "force", Label: "Remove them " + evenIfNeeded, Kind: "checkbox"}}
	return v.ask(d, func(form url.Values) (string, error) {
		_, err := v.ops.RemoveACLs(v.r.Context(), bindings, form.Has("force"))
		return d.Back, err
	})
}
