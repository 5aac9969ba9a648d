package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
)

func TestDeletionsAskAPersonAndRefuseAScript(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	for kind, fill := range map[string][]string{"queue": {"queue", "send"}, "topic": {"produce"}} {
		for _, test := range []struct {
			lines, answer, flag string // without an answer there is no terminal
			deleted             bool
			said                string
		}{
			{"a\nb\n", "", "", false, "this would delete " + kind + " x with 2 "},
			{"", "\n", "", false, "delete " + kind + " x with 2 "},
			{"", "Yes\n", "", true, "[y/N]"},
			{"a\n", "n\n", "--yes", true, ""},
			{"", "n\n", "", true, ""},
		} {
			k.Must("", kind, "create", "x", "--if-not-exists")
			k.Must(test.lines, append(fill, "x")...)
			std := cli.Streams{In: strings.NewReader(test.answer), Typed: test.answer != ""}
			stderr, code := k.With(t.Context(), std, strings.Fields(kind+" delete x "+test.flag)...)
			deleted := !strings.Contains(k.Must("", "topic", "list"), "\nx ")
			if deleted != test.deleted || (code == cli.ExitOK) != deleted ||
				!strings.Contains(stderr, test.said) || test.said == "" && stderr != "" {
				t.Errorf("%s, %+v: deleted %v, exit code %d: %s", kind, test, deleted, code, stderr)
			}
		}
	}
}

func TestPurgedQueueIsDeletedWithoutAQuestion(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "queue", "create", "jobs")
	k.Must("", "queue", "send", "jobs", "a", "b")
	k.Must("", "queue", "purge", "jobs", "--execute")
	stderr, code := k.With(t.Context(), cli.Streams{Typed: true}, "queue", "delete", "jobs")
	if code != cli.ExitOK || stderr != "" {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func TestProduceTellsOfANewTopic(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	for _, test := range []struct{ topic, answer, said string }{
		{"orders", "", "created the new topic orders\n"},
		{"orders", "", ""},
		{"ordres", "n\n", "there is no topic ordres, but there is orders; create ordres? [y/N] balsa: error: not confirmed, nothing was changed\n"},
		{"ordres", "", "balsa: warning: created the new topic ordres; did you mean orders?\n"},
	} {
		std := cli.Streams{In: strings.NewReader(test.answer + "x\n"), Typed: test.answer != ""}
		if stderr, _ := k.With(t.Context(), std, "produce", test.topic, "-q"); stderr != test.said {
			t.Errorf("%+v: %q", test, stderr)
		}
	}
}

func TestEndOfAGroupOrSubscriptionNamesItsMessages(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "queue", "create", "jobs")
	k.Must("", "topic", "create", "events")
	k.Must("", "queue", "subscribe", "jobs", "--to", "events")
	k.Must("a\nb\n", "produce", "events")
	k.Must("c\n", "queue", "send", "jobs")
	k.Must("", "consume", "events", "--group", "readers", "--exit")
	for _, step := range [][2]string{
		{"group delete readers", "group readers with its offsets"},
		{"queue unsubscribe jobs --from events", "the subscription of queue jobs with 2 messages"},
		{"group delete jobs", "group jobs with 1 message"},
	} {
		args := strings.Fields(step[0])
		stderr, code := k.With(t.Context(), cli.Streams{In: strings.NewReader("n\n"), Typed: true}, args...)
		if code != cli.ExitFailed {
			t.Errorf("%s at a terminal: exit code %d: %s", step[0], code, stderr)
		}
		k.Try("", args...).Exits(cli.ExitUsage, "this would delete "+step[1])
		k.Must("", append(args, "--yes")...)
	}
}

func TestMessagesThatCannotBeCountedAreALoss(t *testing.T) {
	k := clitest.NewQueues(t)
	k.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1")
	k.Cluster.ControlKey(int16(kmsg.DescribeShareGroupOffsets), func(req kmsg.Request) (kmsg.Response, error, bool) {
		k.Cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeShareGroupOffsetsResponse)
		resp.Groups = []kmsg.DescribeShareGroupOffsetsResponseGroup{
			{GroupID: "jobs", ErrorCode: kerr.UnknownServerError.Code},
		}
		return resp, nil, true
	})
	for _, command := range []string{"queue unsubscribe jobs --from events", "queue delete jobs"} {
		no := cli.Streams{In: strings.NewReader("n\n"), Typed: true}
		stderr, _ := k.With(t.Context(), no, strings.Fields(command)...)
		if !strings.Contains(stderr, "queue jobs with all its messages? [y/N]") {
			t.Errorf("%s: %s", command, stderr)
		}
	}
}
