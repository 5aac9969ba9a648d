package acl

import (
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// world is a broker with topics, groups and users.
type world struct {
	admin *connection
	sasl  string                 // address at which users log in
	pause time.Duration          // until a change is visible everywhere
	ids   map[string][16]byte    // of topics
	users map[string]string      // by their rules
	open  map[string]*connection // by user
}

const (
	password   = "secret"
	iterations = 4096
)

// newWorld prepares a broker for questions with these sets of rules.
func newWorld(plain, sasl string, pause time.Duration, sets []string) (*world, error) {
	admin, err := connect(plain)
	if err != nil {
		return nil, err
	}
	w := &world{admin: admin, sasl: sasl, pause: pause, ids: map[string][16]byte{}, users: map[string]string{}, open: map[string]*connection{}}
	if err := w.createUsers(sets); err != nil {
		return nil, err
	}
	for name, partitions := range map[string]int32{"t": 2, "secret": 1, "prefix-a": 1} {
		if err := w.createTopic(name, partitions); err != nil {
			return nil, err
		}
	}
	for kind := range int8(2) { // Kafka creates its topics for groups and transactions now
		find := kmsg.NewPtrFindCoordinatorRequest()
		find.Version, find.CoordinatorType, find.CoordinatorKeys = 4, kind, []string{"x"}
		if err := w.must(find); err != nil {
			return nil, err
		}
	}
	time.Sleep(w.pause)
	return w, nil
}

func (w *world) close() {
	_ = w.admin.Close()
	for _, c := range w.open {
		_ = c.Close()
	}
}

// createUsers creates a user for each set of rules.
func (w *world) createUsers(sets []string) error {
	acls := kmsg.NewPtrCreateACLsRequest()
	acls.Version = 3
	users := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	salt := make([]byte, 16)
	_, _ = rand.Read(salt)
	salted, err := pbkdf2.Key(sha256.New, password, salt, iterations, sha256.Size)
	if err != nil {
		return err
	}
	for i, set := range sets {
		user := fmt.Sprintf("u%d", i)
		w.users[set] = user
		users.Upsertions = append(users.Upsertions, kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			Name: user, Mechanism: 1, Iterations: iterations, Salt: salt, SaltedPassword: salted,
		})
		for _, rule := range split(set) {
			acl, err := bind(rule, user)
			if err != nil {
				return err
			}
			acls.Creations = append(acls.Creations, acl)
		}
	}
	if err := w.must(users); err != nil {
		return err
	}
	return w.must(acls)
}

func (w *world) createTopic(name string, partitions int32) error {
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Version, create.TimeoutMillis = 7, 10_000
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: partitions, ReplicationFactor: 1}}
	resp, err := w.admin.ask(create)
	if err != nil {
		return err
	}
	t := resp.(*kmsg.CreateTopicsResponse).Topics[0]
	if t.ErrorCode == 36 { // it exists
		return nil
	}
	if t.ErrorCode != 0 {
		return fmt.Errorf("create topic %s: error %d", name, t.ErrorCode)
	}
	w.ids[name] = t.TopicID
	return nil
}

// must sends a request as administrator. Every part of it must succeed.
func (w *world) must(req kmsg.Request) error {
	_, err := w.result(req)
	return err
}

// result is must, and returns the answer.
func (w *world) result(req kmsg.Request) (kmsg.Response, error) {
	resp, summary, err := w.untilFinal(w.admin, req)
	if err != nil {
		return nil, fmt.Errorf("%T: %w", req, err)
	}
	if bad := failures(summary); bad != "" {
		return nil, fmt.Errorf("%T: %s", req, bad)
	}
	return resp, nil
}

// untilFinal sends a request until the coordinators are ready for it, and returns the answer with
// its summary.
func (w *world) untilFinal(c *connection, req kmsg.Request) (kmsg.Response, string, error) {
	for deadline := time.Now().Add(answerTime); ; time.Sleep(100 * time.Millisecond) {
		resp, err := c.ask(req)
		if err != nil {
			return nil, "", err
		}
		summary := w.summary(resp)
		if !starting.MatchString(summary) || time.Now().After(deadline) {
			return resp, summary, nil
		}
	}
}

// starting matches COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR and
// CONCURRENT_TRANSACTIONS.
var starting = regexp.MustCompile(`=(1[456]|51)\b`)

func failures(summary string) string {
	return strings.Join(slices.DeleteFunc(strings.Fields(summary), func(s string) bool {
		return !strings.Contains(s, "=") ||
			strings.HasSuffix(s, "=0")
	}), " ")
}

// ask sends a request as the user with these rules, and returns a summary of the answer.
func (w *world) ask(set string, req kmsg.Request) (string, error) {
	user := w.users[set]
	c := w.open[user]
	if c == nil {
		var err error
		if c, err = login(w.sasl, user, password); err != nil {
			return "", err
		}
		w.open[user] = c
	}
	_, summary, err := w.untilFinal(c, req)
	if err != nil {
		_ = c.Close()
		delete(w.open, user)
		if err == errClosed {
			return "closed", nil
		}
		return "", err
	}
	return summary, nil
}

// named are the fields that identify an element of a response. The rest of what a summary shows is
// in shown.
var (
	named = []string{"Topic", "TopicID", "Group", "GroupID", "TransactionalID", "Key", "ResourceName", "User", "Name", "Partition"}
	left  = []string{"Brokers", "NodeEndpoints", "Nodes", "Configs", "SupportedFeatures", "FinalizedFeatures"} // left out
	shown = []string{"ErrorCode", "AcknowledgeErrorCode", "ConfigErrorCode", "AuthorizedOperations", "ClusterAuthorizedOperations"}
)

// summary lists the error codes and authorized operations in a response, with the names of the
// topics, groups and others that they belong to.
func (w *world) summary(resp kmsg.Response) string {
	var lines []string
	w.walk(reflect.ValueOf(resp).Elem(), "", &lines)
	slices.Sort(lines)
	return strings.Join(lines, " ")
}

func (w *world) walk(v reflect.Value, at string, lines *[]string) {
	before := len(*lines)
	for _, name := range named {
		if text := w.text(v.FieldByName(name)); text != "" {
			at += "/" + text
		}
	}
	for _, name := range shown {
		f := v.FieldByName(name)
		if !f.IsValid() || name != "ErrorCode" && (f.Int() == 0 || f.Int() == -1<<31) {
			continue
		}
		label := ""
		if name != "ErrorCode" {
			label = strings.TrimSuffix(name, "ErrorCode")
		}
		*lines = append(*lines, fmt.Sprintf("%s%s=%d", at, label, f.Int()))
	}
	for i := range v.NumField() {
		list, name := v.Field(i), v.Type().Field(i).Name
		if list.Kind() != reflect.Slice || list.Type().Elem().Kind() != reflect.Struct || slices.Contains(left, name) {
			continue
		}
		for j := range list.Len() {
			w.walk(list.Index(j), at, lines)
		}
	}
	if len(*lines) == before && at != "" {
		*lines = append(*lines, at)
	}
}

// text returns the value of a field that identifies something, or "".
func (w *world) text(f reflect.Value) string {
	if !f.IsValid() {
		return ""
	}
	if f.Kind() == reflect.Pointer {
		if f.IsNil() {
			return ""
		}
		f = f.Elem()
	}
	id, ok := f.Interface().([16]byte)
	if !ok {
		return strings.ReplaceAll(fmt.Sprint(f), " ", "_")
	}
	if id == [16]byte{} {
		return ""
	}
	for name, known := range w.ids {
		if id == known {
			return "id:" + name
		}
	}
	return "id"
}
