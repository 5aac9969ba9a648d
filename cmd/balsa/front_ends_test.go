package main

import (
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/broker"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/server/config"
	"balsa/test/harness"
)

// frontEnds asks one node the same questions by the commands, the console and the metrics.
type frontEnds struct {
	*clitest.Kafka
	admin string // URL
}

func openFrontEnds(t *testing.T) *frontEnds {
	t.Helper()
	address := harness.FreeAddress(t)
	k := clitest.NewBalsa(t, broker.Settings(func(c *config.Config) { c.AdminListen = address }))
	return &frontEnds{k, "http://" + address}
}

// page returns a page of the admin port. With a form it posts that first.
func (d *frontEnds) page(path string, form url.Values) string {
	d.Helper()
	method := http.MethodGet
	if form != nil {
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(d.Context(), method, d.admin+path, strings.NewReader(form.Encode()))
	if err != nil {
		d.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		d.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		d.Fatalf("%s %s: %s, %v\n%s", method, path, resp.Status, err, body)
	}
	return html.UnescapeString(string(body))
}

// agree checks that every front end gives the same answer. Each answer is a text, and a pattern whose
// groups find the answer in it. Several matches are joined with spaces.
func (d *frontEnds) agree(question, want string, answers map[string][2]string) {
	d.Helper()
	for frontEnd, answer := range answers {
		var found []string
		for _, match := range regexp.MustCompile(answer[1]).FindAllStringSubmatch(answer[0], -1) {
			found = append(found, match[1:]...)
		}
		if got := strings.Join(found, " "); got != want {
			d.Errorf("%s: %s says %q, want %q", question, frontEnd, got, want)
		}
	}
}

func (d *frontEnds) agreeOnLag(group, topic string, want int) {
	d.Helper()
	doctor, _, _ := d.Balsa("", "doctor")
	inList := `name=` + group + `">.*?</td>\s*<td class="n">(\d+)`
	metric := `balsa_group_lag_records\{group="` + group + `",topic="` + topic + `"\} (\d+)`
	if group == topic { // a queue
		metric = `balsa_queue_messages\{group="` + group + `",state="waiting",topic="` + topic + `"\} (\d+)`
	}
	d.agree("the lag of "+group, strconv.Itoa(want), map[string][2]string{
		"group describe":      {d.Must("", "group", "describe", group), `members 0  lag (\d+)`},
		"top":                 {d.Must("", "top", "-i", "100ms", "-n", "1"), group + ` +` + topic + ` +\d+ +(\d+)`},
		"doctor":              {doctor, group + ` \((\d+)\)`},
		"the group's page":    {d.page("/groups?name="+group, nil), `<dt>Lag</dt><dd>(\d+)`},
		"the list of groups":  {d.page("/groups", nil), inList},
		"the topic's readers": {d.page("/topics/"+topic+"/groups", nil), inList},
		"the metrics":         {d.page("/metrics", nil), metric},
	})
}

// Every front end gives the same answers, also about a group that has committed only some partitions.
func TestFrontEndsAgree(t *testing.T) {
	t.Parallel()
	d := openFrontEnds(t)
	d.Must("", "topic", "create", "orders", "-p", "3")
	for partition := range 3 {
		d.Must(strings.Repeat("x\n", 100), "produce", "orders", "--partition", fmt.Sprint(partition))
	}
	d.Must("", "group", "reset-offsets", "partly", "--topic", "orders:0", "--to-latest", "--execute")
	d.Must("", "queue", "create", "jobs", "-p", "1", "--no-dead-letters")
	d.Produce(&kgo.Record{Topic: "jobs"}, &kgo.Record{Topic: "jobs"}, &kgo.Record{Topic: "jobs"})
	d.Must("", "queue", "receive", "jobs", "--ack")
	d.agreeOnLag("partly", "orders", 200)
	d.agreeOnLag("jobs", "jobs", 2)

	for to, flag := range map[string]struct{ flag, want string }{
		"oldest": {"--to-earliest", "0 0 0"}, "newest": {"--to-latest", "100 100 100"},
		"+30": {"--shift-by=30", "100 30 30"}, "70": {"--to-offset=70", "70 70 70"}, "1h ago": {"--to-time=1h", "0 0 0"},
	} {
		d.agree("a reset to "+to, flag.want, map[string][2]string{
			"the command": {d.Must("", "group", "reset-offsets", "partly", flag.flag, "-o", "json"), `"new": (\d+)`},
			"the console": {d.page("/groups/reset?name=partly&to="+url.QueryEscape(to), nil), `class="n wide">[^<]*</td><td class="n">(\d+)`},
		})
	}
	d.page("/groups/reset", url.Values{"name": {"partly"}, "to": {"70"}})
	d.agreeOnLag("partly", "orders", 90)

	doctor, _, _ := d.Balsa("", "doctor")
	status, cluster := d.Must("", "cluster", "status", "-o", "json"), d.page("/cluster", nil)
	d.agree("the number of partitions", "4", map[string][2]string{
		"cluster status": {status, `"partitions": (\d+)`},
		"doctor":         {doctor, `(\d+) partitions, and none lacks`},
		"the console":    {cluster, `<dt>Partitions</dt><dd>(\d+)`},
	})
	d.agree("under-replicated partitions", "0", map[string][2]string{
		"cluster status": {status, `"under_replicated": (\d+)`},
		"the console":    {cluster, `<dt>Under-replicated</dt><dd>(\d+)`},
		"the metrics":    {d.page("/metrics", nil), `balsa_partitions_under_replicated (\d+)`},
	})
	_, drain, _ := d.Balsa("", "cluster", "drain", "1", "--plan")
	d.agree("a drain of the only node", "Add a node first", map[string][2]string{
		"the command": {strings.Replace(drain, "add", "Add", 1), `(Add a node first)`},
		"the console": {d.page("/cluster/drain?node=1", nil), `(Add a node first)`},
	})
	d.agreeOnSettings()
	d.agreeOnMessages()
	d.agreeOnWorkers()
	d.agreeOnTopics()
}
