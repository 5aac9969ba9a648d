package registry

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log/batch"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/recoveryplan"
	"balsa/protocol/rules/registering"
)

var errLost = errors.New("lost")

func wantAnswer(t *testing.T, got, want string) {
	t.Helper()
	if !strings.HasPrefix(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}

func get(t *testing.T, r *Registry, target string) string {
	return ask(t.Context(), r, http.MethodGet, target, "")
}

// Three nodes register and delete at once, while requests and their answers are delayed and lost.
func TestConcurrentChanges(t *testing.T) {
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) { changeConcurrently(t, seed) })
	}
}

func changeConcurrently(t *testing.T, seed uint64) {
	cluster := newFakeLog()
	nodes := []*Registry{cluster.node(), cluster.node(), cluster.node()}
	wantAnswer(t, register(t, nodes[0], "first", 0), "200 ")
	random := rand.New(rand.NewPCG(seed, 0))
	pick := func(n int) (chosen int) {
		cluster.edit(func() { chosen = random.IntN(n) })
		return chosen
	}
	cluster.fault = func(kmsg.Request) (before, after error) {
		time.Sleep(time.Duration(pick(1000)) * time.Microsecond)
		return map[int]error{0: errLost}[pick(10)], map[int]error{0: errLost}[pick(10)]
	}
	var schemaOf sync.Map // by the answer with its id
	var clients sync.WaitGroup
	for client := range 9 {
		clients.Go(func() {
			for range 10 {
				subject, n, node := fmt.Sprint("shared", pick(2)), pick(40), nodes[client%3]
				if pick(3) == 0 {
					subject, n = fmt.Sprint("own", client), 100+10*client+pick(3)
				}
				answer := register(t, node, subject, n)
				wantAnswer(t, answer, "200 ")
				if other, _ := schemaOf.LoadOrStore(answer, n); other != n {
					t.Errorf("seed %d: %s is the answer for the schemas %d and %d", seed, answer, other, n)
				}
				id := strings.Trim(answer[3:], ` {"id:}`)
				wantAnswer(t, get(t, nodes[pick(3)], "/schemas/ids/"+id+"/schema"),
					fmt.Sprintf(`200 {"type":"int","n":%d}`, n))
				if n < 100 {
					continue
				}
				// A deletion whose first write has worked unnoticed must not find the subject deleted.
				for _, query := range []string{"", "?permanent=true"} {
					wantAnswer(t, ask(t.Context(), node, http.MethodDelete, "/subjects/"+subject+query, ""), "200 [1]")
				}
				wantAnswer(t, get(t, nodes[pick(3)], "/subjects/"+subject+"/versions?deleted=true"), "404 ")
			}
		})
	}
	clients.Wait()
	wantAnswer(t, get(t, cluster.node(), "/schemas"), get(t, nodes[1], "/schemas"))
}

func TestWithoutLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newFakeLog()
		r := cluster.node()
		register(t, r, "a", 1)
		cluster.fault = func(kmsg.Request) (before, after error) { return errLost, nil }
		wantAnswer(t, get(t, r, "/schemas/ids/1"), "200 ")
		wantAnswer(t, get(t, r, "/schemas/ids/2"), "503 ")
		wantAnswer(t, get(t, r, "/subjects/b/versions/latest"), "503 ")
		wantAnswer(t, register(t, r, "a", 2), "503 ")
	})
}

func TestOnlyErrorsThatMayPassAreRepeated(t *testing.T) {
	for code, repeats := range map[*kerr.Error]bool{kerr.NotLeaderForPartition: true, kerr.MessageTooLarge: false} {
		synctest.Test(t, func(t *testing.T) {
			cluster, writes := newFakeLog(), 0
			cluster.fault = func(req kmsg.Request) (before, after error) {
				if req.Key() != kmsg.Produce.Int16() {
					return nil, nil
				}
				writes++
				return kafkaerr.FromCode(code.Code, new("the reason")), nil
			}
			got := register(t, cluster.node(), "a", 1)
			if !strings.HasPrefix(got, "503 ") || !strings.Contains(got, "the reason") || writes > 1 != repeats {
				t.Errorf("%s: %s after %d writes", code.Message, got, writes)
			}
		})
	}
}

func TestUnknownEntryIsNotSkipped(t *testing.T) {
	cluster := newFakeLog()
	r := cluster.node()
	register(t, r, "a", 1)
	cluster.append(batch.Build([][]byte{{2}}, 0))
	if got := register(t, r, "a", 2); !strings.Contains(got, "503 ") || !strings.Contains(got, "a later release") {
		t.Errorf("got %s", got)
	}
}

// The fake's random numbers add 7 to each skip.
func TestIDsAfterLoss(t *testing.T) {
	const skipped = `200 {"id":10000009}`
	for name, c := range map[string]struct {
		lose    func(*fakeLog)
		restart bool
		want    string
	}{
		"election": {func(l *fakeLog) { l.epoch++ }, true, `200 {"id":3}`},
		"restore":  {func(l *fakeLog) { l.batches, l.image.ClusterID = l.batches[:1], "second" }, true, skipped},
		"restore before the first schema": {func(l *fakeLog) {
			l.image.DeleteTopic(l.image.Topic(registering.Topic))
			l.batches, l.image.NextProducer = nil, recoveryplan.ProducerMargin
		}, true, `200 {"id":10000008}`},
		"recovery": {
			func(l *fakeLog) { l.batches, l.epoch = l.batches[:1], 1+recoveryplan.TermMargin }, false, skipped,
		},
		"recovery without a replica": {
			func(l *fakeLog) { l.batches, l.epoch = nil, recoveryplan.TermMargin }, false, `200 {"id":10000008}`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := newFakeLog()
			r := cluster.node()
			register(t, r, "a", 1)
			register(t, r, "a", 2)
			c.lose(cluster)
			// The first entry after the loss gives no id. It also makes the log as long as the old node has read.
			wantAnswer(t, ask(t.Context(), cluster.node(), http.MethodPut, "/config", `{"compatibility":"FULL"}`),
				"200 ")
			if c.restart {
				r = cluster.node()
			}
			wantAnswer(t, register(t, r, "a", 3), c.want)
			wantAnswer(t, get(t, r, "/schemas"), get(t, cluster.node(), "/schemas"))
		})
	}
}

func TestDecisionFromBeforeRecoveryIsVoid(t *testing.T) {
	cluster := newFakeLog()
	r := cluster.node()
	register(t, r, "a", 1)
	register(t, r, "a", 2)
	cluster.fault = func(req kmsg.Request) (before, after error) {
		if _, ok := req.(*kmsg.ProduceRequest); ok && cluster.epoch == 1 {
			cluster.batches, cluster.epoch = cluster.batches[:1], 1+recoveryplan.TermMargin
		}
		return nil, nil
	}
	wantAnswer(t, register(t, r, "a", 3), `200 {"id":10000009}`)
	wantAnswer(t, get(t, cluster.node(), "/subjects/a/versions"), "200 [1,2]")
}
