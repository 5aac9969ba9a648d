//go:build e2e

package commands

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"regexp"
	"strings"
	"time"

	"github.com/alecthomas/kong"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/acl"
	"balsa/protocol/amqp"
	"balsa/server/platform"
	"balsa/test/harness/amqpclient"
	"balsa/test/harness/sqsclient"
)

const cutPassword = "the-password-of-a-test"

// cutStep is an operation, or a part of its preparation.
type cutStep func(*cutNode) error

// byCommand runs a command line. A repeat has the flags of onRepeat, too.
func byCommand(line string, onRepeat ...string) cutStep {
	return func(n *cutNode) error {
		args := strings.Fields(line + " --profile none --brokers " + cutKafka)
		if !strings.Contains(line, "--timeout") {
			args = append(args, "--timeout=1s")
		}
		if n.repeated {
			args = append(args, onRepeat...)
		}
		std := &cli.Streams{In: strings.NewReader(""), Out: io.Discard, Err: io.Discard}
		parser, err := kong.New(&rootCmd{},
			kong.BindTo(n.ctx, (*context.Context)(nil)), kong.Bind(std), cli.Durations(), onlyNamedCommand(args))
		n.must(err)
		command, err := parser.Parse(args)
		n.must(err)
		command.Selected().Target.FieldByName("Network").Set(reflect.ValueOf(platform.Dial(n.dial)))
		return command.Run()
	}
}

// needPassword gives the user app a password. Hashing is slow, so not every node gets one.
func (n *cutNode) needPassword() {
	if n.server.Image().SCRAM["app"] == nil {
		n.must(n.admin.SetPassword(n.ctx, "app", cutPassword, true))
	}
}

func (n *cutNode) roundTrip(req *http.Request) (status int, header http.Header, body string) {
	resp, err := (&http.Transport{DialContext: n.dial, DisableKeepAlives: true}).RoundTrip(req)
	n.must(err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	n.must(err)
	return resp.StatusCode, resp.Header, string(text)
}

var consoleProblem = regexp.MustCompile(`(?s)role="alert".*?</(div|p)>`)

// byConsole posts a form.
func byConsole(path, form string) cutStep {
	return func(n *cutNode) error {
		post := func(path, form string) (int, http.Header, string) {
			url := "http://" + cutConsole + path
			req, err := http.NewRequestWithContext(n.ctx, http.MethodPost, url, strings.NewReader(form))
			n.must(err)
			req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			req.Header.Set("Cookie", n.session)
			return n.roundTrip(req)
		}
		if n.session == "" {
			n.needPassword()
			_, header, _ := post("/login", "user=app&password="+cutPassword)
			n.session, _, _ = strings.Cut(header.Get("Set-Cookie"), ";")
		}
		status, _, page := post(path, form)
		if status == http.StatusSeeOther {
			return nil
		}
		return fmt.Errorf("%s %q", http.StatusText(status), consoleProblem.FindString(page))
	}
}

func (n *cutNode) sqsKey(user string) sqsclient.Key {
	for id, token := range n.server.Image().Tokens {
		if token.Owner == acl.User(user) {
			return sqsclient.Key{ID: id, Secret: base64.StdEncoding.EncodeToString(token.HMAC)}
		}
	}
	req := kmsg.NewPtrCreateDelegationTokenRequest()
	req.OwnerPrincipalType, req.OwnerPrincipalName = new("User"), &user
	resp, err := req.RequestWith(n.ctx, n.admin.Client)
	n.must(err)
	n.must(kerr.ErrorForCode(resp.ErrorCode))
	return sqsclient.Key{ID: resp.TokenID, Secret: base64.StdEncoding.EncodeToString(resp.HMAC)}
}

func (n *cutNode) sqs(user, action, fields string) (string, error) {
	req, err := sqsclient.NewRequest(n.ctx, cutSQS, n.sqsKey(user), action, "{"+fields+"}")
	n.must(err)
	status, _, body := n.roundTrip(req)
	if status != http.StatusOK {
		return "", fmt.Errorf("%s: %s", action, body)
	}
	return body, nil
}

// bySQS calls an action with the fields of a JSON object.
func bySQS(action string, fields ...string) cutStep {
	return func(n *cutNode) error { return errorOf(n.sqs("app", action, strings.Join(fields, ","))) }
}

// byMoveTask starts a move task of SQS, and waits for its end.
func byMoveTask(arn string) cutStep {
	return func(n *cutNode) error {
		source := `"SourceArn":"` + arn + `"`
		_, refused := n.sqs("app", "StartMessageMoveTask", source)
		for range 100 {
			time.Sleep(2 * time.Second)
			task, err := n.sqs("root", "ListMessageMoveTasks", source)
			n.must(err)
			switch {
			case strings.Contains(task, "RUNNING"):
			case refused != nil, strings.Contains(task, "COMPLETED"):
				return refused
			default:
				return fmt.Errorf("the task has failed: %s", task)
			}
		}
		n.Fatal("the move task does not end")
		return nil
	}
}

// byAMQP calls methods on a new connection.
func byAMQP(methods ...amqp.Method) cutStep {
	return func(n *cutNode) error {
		n.needPassword()
		socket, err := n.dial(n.ctx, "tcp", cutAMQP)
		n.must(err)
		defer socket.Close()
		conn, err := amqpclient.Open(n, socket, amqpclient.Options{VHost: "/", User: "app", Password: cutPassword})
		if err != nil {
			return err
		}
		return errorOf(conn.Call(methods...))
	}
}

func errorOf(_ any, err error) error { return err }
