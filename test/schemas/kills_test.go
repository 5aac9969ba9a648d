//go:build schemas

package schemas

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"balsa/test/harness"
)

var kills = flag.Int("kills", 6, "how often TestKills kills the leader of the registry's topic")

const (
	registryTopic  = "__balsa_schemas"
	writersPerNode = 3
)

// A registration is an answered request. Its subject is deleted only by the writer that made it.
type registration struct {
	subject, schema string
	id, version     int
	deleted         string // "", "soft" or "permanent"
	repeated        bool   // an earlier attempt may still take effect
}

// A history has the answered registrations of all writers.
type history struct {
	*suite
	serial, retries atomic.Int64

	mu            sync.Mutex // guards registrations
	registrations []registration
}

func (h *history) count() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.registrations)
}

// insist repeats a request after 503 and after a failed connection, at the given nodes in turn. It
// returns the node that has answered.
func (h *history) insist(nodes []int, method, path string, body *schema) (a answer, node int, repeated bool) {
	ctx, cancel := context.WithTimeout(h.Context(), timeout)
	defer cancel()
	for attempt := 0; ; attempt++ {
		var err error
		node = nodes[attempt%len(nodes)]
		a, err = call(ctx, method, h.registries[node]+path, body)
		if err != nil {
			a.body = err.Error()
		}
		if err == nil && a.status != http.StatusServiceUnavailable || ctx.Err() != nil {
			return a, node, attempt > 0
		}
		h.retries.Add(1)
		time.Sleep(50 * time.Millisecond)
	}
}

// from lists all nodes, beginning with one.
func from(node int) []int { return []int{node % 3, (node + 1) % 3, (node + 2) % 3} }

// numbered returns a schema that is compatible with all others of this function.
func numbered(name string, n int64) string {
	return fmt.Sprintf(`{"type":"record","name":"R","fields":[{"name":"%s%d","type":"int","default":0}]}`, name, n)
}

// step registers one schema, looks for it at another node, and sometimes deletes it.
func (h *history) step(home int) error {
	// Writers that take neighbouring numbers send the same subject or schema at about the same time.
	n := h.serial.Add(1)
	r := registration{subject: fmt.Sprint("own-", n), schema: numbered("own", n)}
	if rand.IntN(2) == 0 {
		r.schema = numbered("shared", n/8)
	}
	if rand.IntN(2) == 0 {
		r.subject = fmt.Sprint("shared-", n/32)
	} else {
		r.deleted = []string{"", "", "soft", "permanent"}[rand.IntN(4)]
	}
	path, body := "/subjects/"+r.subject, &schema{Text: r.schema}
	registered, node, repeated := h.insist(from(home), http.MethodPost, path+"/versions", body)
	if !registered.ok() {
		return fmt.Errorf("%s", registered)
	}
	r.id, r.repeated = registered.ID, repeated
	others := from(node)[1:]
	if rand.IntN(2) == 0 {
		others[0], others[1] = others[1], others[0]
	}
	found, _, _ := h.insist(others, http.MethodGet, fmt.Sprint("/schemas/ids/", r.id), nil)
	if !sameJSON(found.Schema, r.schema) {
		return fmt.Errorf("after %s\n%s", registered, found)
	}
	found, _, _ = h.insist(others, http.MethodPost, path, body)
	if !found.ok() || found.ID != r.id {
		return fmt.Errorf("after %s\n%s", registered, found)
	}
	r.version = found.Version
	// If a deletion is repeated, its first attempt may have succeeded.
	if r.deleted != "" {
		if a, _, again := h.insist(from(home), http.MethodDelete, path, nil); !a.ok() && (!again || a.Code != 40404) {
			return fmt.Errorf("after %s\n%s", registered, a)
		}
	}
	if r.deleted == "permanent" {
		a, _, again := h.insist(others, http.MethodDelete, path+"?permanent=true", nil)
		if !a.ok() && (!again || a.Code != 40401) && (!r.repeated || a.Code != 40405) {
			return fmt.Errorf("after %s and a soft deletion\n%s", registered, a)
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.registrations = append(h.registrations, r)
	return nil
}

// write runs writers at all nodes until stop is called. A writer ends at its first error.
func (h *history) write() (stop func()) {
	ctx, cancel := context.WithCancel(h.Context())
	var wg sync.WaitGroup
	for writer := range 3 * writersPerNode {
		wg.Go(func() {
			for ctx.Err() == nil {
				if err := h.step(writer % 3); err != nil {
					h.Error(err)
					return
				}
				time.Sleep(rand.N(20 * time.Millisecond))
			}
		})
	}
	return func() {
		cancel()
		wg.Wait()
	}
}

func (h *history) awaitProgress() {
	goal := h.count() + 100
	h.Eventually("registrations are answered", timeout, func(context.Context) error {
		if h.Failed() {
			h.FailNow()
		}
		if n := h.count(); n < goal {
			return fmt.Errorf("%d of %d", n, goal)
		}
		return nil
	})
}

func (h *history) leader() (leader *harness.Node) {
	h.Eventually(registryTopic+" has a leader", timeout, func(ctx context.Context) error {
		metadata, err := h.Admin.Metadata(ctx, registryTopic)
		if err != nil {
			return err
		}
		topic := metadata.Topics[registryTopic]
		if leader = h.Cluster.Node(topic.Partitions[0].Leader); leader == nil {
			return errors.Join(errors.New("it has none"), topic.Err)
		}
		return nil
	})
	return leader
}

// checkAnswers compares the answered registrations with each other.
func (h *history) checkAnswers() {
	type version struct {
		subject string
		number  int
	}
	byID, byVersion, bySchema := map[int]registration{}, map[version]registration{}, map[string]registration{}
	for _, r := range h.registrations {
		if other, ok := byID[r.id]; ok && other.schema != r.schema {
			h.Errorf("an id has two schemas: %+v and %+v", other, r)
		}
		if other, ok := byVersion[version{r.subject, r.version}]; ok && other.id != r.id {
			h.Errorf("a version has two ids: %+v and %+v", other, r)
		}
		byID[r.id], byVersion[version{r.subject, r.version}] = r, r
		if r.deleted != "permanent" { // after which the schema may get a new id
			if other, ok := bySchema[r.schema]; ok && other.id != r.id {
				h.Errorf("a schema has two ids: %+v and %+v", other, r)
			}
			bySchema[r.schema] = r
		}
	}
	h.Logf("%d registrations, %d ids, %d versions, %d retries",
		len(h.registrations), len(byID), len(byVersion), h.retries.Load())
}

// checkNode asks one node for each answered registration, and returns the first difference.
func (h *history) checkNode(node int) error {
	for _, r := range h.registrations {
		get := func(path string) answer {
			a, _, _ := h.insist([]int{node}, http.MethodGet, path, nil)
			return a
		}
		a := get(fmt.Sprint("/schemas/ids/", r.id))
		if !sameJSON(a.Schema, r.schema) && (r.deleted != "permanent" || a.Code != 40403) {
			return fmt.Errorf("%+v was answered, but %s", r, a)
		}
		path := fmt.Sprint("/subjects/", r.subject, "/versions/", r.version)
		if r.deleted != "" && !r.repeated {
			if a := get(path); a.status != http.StatusNotFound {
				return fmt.Errorf("%+v was deleted, but %s", r, a)
			}
		}
		switch a := get(path + "?deleted=true"); {
		case r.deleted != "permanent" && (a.ID != r.id || !sameJSON(a.Schema, r.schema)):
			return fmt.Errorf("%+v was answered, but %s", r, a)
		case r.deleted == "permanent" && !r.repeated && a.status != http.StatusNotFound:
			return fmt.Errorf("%+v was deleted, but %s", r, a)
		}
	}
	return nil
}

func (h *history) checkNodes() {
	var wg sync.WaitGroup
	for node := range h.registries {
		wg.Go(func() {
			if err := h.checkNode(node); err != nil {
				h.Error(err)
			}
		})
	}
	wg.Wait()
}

// TestKills registers and deletes at three nodes at once, while the leader of the registry's topic
// is killed. Then it kills all nodes under the same load.
func TestKills(t *testing.T) {
	h := &history{suite: start(t, 3)}
	stop := h.write()
	defer func() { stop() }()
	for round := range *kills {
		h.awaitProgress()
		leader := h.leader()
		h.Must(leader.Kill())
		if round%2 == 0 { // in the other rounds the node is back before the election
			h.awaitProgress()
		}
		h.Must(h.Cluster.Restore(h.Within(timeout), leader))
	}
	h.awaitProgress()
	stop()
	h.checkNodes()

	stop = h.write()
	h.awaitProgress()
	for _, n := range h.Cluster.Nodes {
		h.Must(n.Kill())
	}
	h.Must(h.Cluster.Restore(h.Within(timeout), h.Cluster.Nodes...))
	h.awaitProgress()
	stop()
	h.checkNodes()
	h.checkAnswers()
	if h.retries.Load() == 0 {
		t.Error("no request has met a kill: the test proves nothing")
	}
}
