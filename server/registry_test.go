package server

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log/batch"
	"balsa/protocol/client/schemas"
	"balsa/protocol/rules/registering"
	"balsa/server/config"
	"balsa/server/platform"
)

func configWithRegistry(t *testing.T) config.Config {
	c := configWithAMQP(t)
	c.RegistryListen = "127.0.0.1:0"
	return c
}

// askRegistry sends a request such as "GET /subjects" with a login such as "ann:secret", and returns the status
// and the body.
func askRegistry(t *testing.T, s *Server, login, request, body string) string {
	method, path, _ := strings.Cut(request, " ")
	req, err := http.NewRequestWithContext(t.Context(), method, "http://"+s.RegistryAddr()+path,
		strings.NewReader(body))
	if err != nil {
		return err.Error()
	}
	if user, password, ok := strings.Cut(login, ":"); ok {
		req.SetBasicAuth(user, password)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	answer, _ := io.ReadAll(resp.Body)
	return fmt.Sprint(resp.StatusCode, " ", string(answer))
}

func schemaBody(doc any) string {
	return `{"schema":` + strconv.Quote(fmt.Sprintf(`{"type":"int","doc":"%v"}`, doc)) + `}`
}

func wantText(t *testing.T, got string, want ...string) {
	t.Helper()
	for _, text := range want {
		if !strings.Contains(got, text) {
			t.Errorf("got %.2000s, want %q", got, text)
		}
	}
}

func TestRegistryOnThreeNodes(t *testing.T) {
	t.Parallel()
	nodes, stopLast := launchNodes(t, configWithRegistry)
	register := func(at []*Server, round int) {
		var clients sync.WaitGroup
		for i, s := range at {
			clients.Go(func() {
				for n := range 5 {
					doc := fmt.Sprint(round, "-", i, "-", n)
					answer := askRegistry(t, s, "", "POST /subjects/s/versions", schemaBody(doc))
					id := strings.Trim(strings.TrimPrefix(answer, "200"), ` {"id:}`)
					wantText(t, askRegistry(t, at[(i+1)%len(at)], "", "GET /schemas/ids/"+id, ""), "200 ", doc)
				}
			})
		}
		clients.Wait()
	}
	register(nodes, 1)
	if got := nodes[0].Image().Topic(registering.Topic).Partitions; len(got) != 1 || len(got[0].Replicas) != 3 {
		t.Errorf("the topic has the partitions %v", got)
	}
	stopLast()
	register(nodes[:2], 2)
	wantText(t, askRegistry(t, nodes[1], "", "GET /subjects/s/versions/latest", ""), `"version":25,"id":25,`)
}

func TestRegistryIsOffUntilItHasAPortOrSchemas(t *testing.T) {
	t.Parallel()
	c := configWithAMQP(t)
	for _, step := range []struct {
		listen, register string
		on               bool
	}{{"", "", false}, {"127.0.0.1:0", "", true}, {"", "", false}, {"127.0.0.1:0", "a", true}, {"", "b", true}} {
		c.RegistryListen = step.listen
		s, stop := launch(t, platform.OS(), c)
		<-s.Ready()
		found, err := schemas.FindBuiltin(t.Context(), s.Client(s.self()))
		if err == nil && step.register != "" {
			err = found.API(time.Minute).Register(t.Context(), step.register, registering.Schema{Schema: `"int"`})
		}
		created := s.Image().Topic(registering.Topic) != nil
		if err != nil || (found != nil) != step.on || created != (step.register != "") {
			t.Errorf("%+v: found %t, created %t, %v", step, found != nil, created, err)
		}
		stop()
	}
}

func registryWithUsers(t *testing.T) *testFrontEnds {
	s, logged := runServer(t, "SASL_PLAINTEXT://127.0.0.1:0", func(c *config.Config) {
		c.Authorize, c.SuperUsers = true, []string{"User:root"}
		c.AdminListen, c.RegistryListen = config.NoAddress, "127.0.0.1:0"
	})
	d := &testFrontEnds{t, s, logged}
	for _, user := range []string{"root", "ann", "bob"} {
		d.setPassword(user, "secret")
		d.allowPrefix(user, user+"-")
	}
	return d
}

// Not even a super user can damage the log.
func TestRegistryTopicIsProtected(t *testing.T) {
	t.Parallel()
	d := registryWithUsers(t)
	name := registering.Topic
	create := func(topic string) int16 {
		req := &kmsg.CreateTopicsRequest{
			Topics: []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: 2, ReplicationFactor: 1}},
		}
		return d.request("root", req).(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode
	}
	configure := func(kind kmsg.ConfigResourceType, resource, key, value string) int16 {
		req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kind, ResourceName: resource,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}},
		}}}
		return d.request("root", req).(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode
	}
	want := func(what string, code int16, err error) {
		t.Helper()
		if got := kerr.ErrorForCode(code); fmt.Sprint(got) != fmt.Sprint(err) {
			t.Errorf("%s: got %v, want %v", what, got, err)
		}
	}
	want("create", create(name), kerr.InvalidRequest)
	want("a colliding name", create("__balsa.schemas"), nil)
	want("small batches", configure(kmsg.ConfigResourceTypeBroker, "", "message.max.bytes", "1000"), nil)
	want("a default policy", configure(kmsg.ConfigResourceTypeBroker, "", "log.cleanup.policy", "compact"), nil)
	d.request("root", &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user"}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 100}},
	}}})
	large := schemaBody(strings.Repeat("x", 100_000))
	wantText(t, askRegistry(t, d.server, "root:secret", "POST /subjects/s/versions", large), `200 {"id":1}`)

	want("retention", configure(kmsg.ConfigResourceTypeTopic, name, "retention.ms", "1"), kerr.InvalidConfig)
	want("throttle", configure(kmsg.ConfigResourceTypeTopic, name, "leader.replication.throttled.replicas", "*"), nil)
	want("delete",
		d.request("root", &kmsg.DeleteTopicsRequest{TopicNames: []string{name}}).(*kmsg.DeleteTopicsResponse).
			Topics[0].ErrorCode, kerr.InvalidTopicException)
	grow := &kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: name, Count: 2}}}
	want("grow", d.request("root", grow).(*kmsg.CreatePartitionsResponse).Topics[0].ErrorCode,
		kerr.InvalidTopicException)
	trim := &kmsg.DeleteRecordsRequest{Topics: []kmsg.DeleteRecordsRequestTopic{
		{Topic: name, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: -1}}},
	}}
	want("trim", d.request("root", trim).(*kmsg.DeleteRecordsResponse).Topics[0].Partitions[0].ErrorCode,
		kerr.PolicyViolation)
	write := &kmsg.ProduceRequest{Acks: -1, Topics: []kmsg.ProduceRequestTopic{
		{Topic: name, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.Build([][]byte{{1}}, 1)}}},
	}}
	want("write", d.request("root", write).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode,
		kerr.PolicyViolation)
	wantText(t, askRegistry(t, d.server, "root:secret", "POST /subjects/s/versions", schemaBody(2)), `200 {"id":2}`)
}

func TestRegistryRights(t *testing.T) {
	t.Parallel()
	d := registryWithUsers(t)
	ask := func(user, request, body string, want ...string) {
		t.Helper()
		wantText(t, askRegistry(t, d.server, user+":secret", request, body), want...)
	}
	wantText(t, askRegistry(t, d.server, "", "GET /subjects", ""), `401 {"error_code":401`)
	ask("ann", "POST /subjects/ann-t-value/versions", schemaBody("hers"), `200 {"id":1}`)
	wantText(t, askRegistry(t, d.server, "ann:wrong", "GET /subjects", ""), "401 ")

	refers := `{"schema":"\"int\"","references":[{"name":"a","subject":"ann-t-value","version":1}]}`
	for request, body := range map[string]string{
		"GET /schemas/ids/1": "", "GET /schemas/ids/1/subjects": "", "GET /subjects/ann-t-value/versions/1": "",
		"GET /subjects/ann-missing/versions": "", "GET /config/ann-t-value": "", "DELETE /subjects/ann-t-value": "",
		"POST /subjects/ann-t-value":                        schemaBody("hers"),
		"POST /compatibility/subjects/ann-t-value/versions": schemaBody("his"),
		"POST /subjects/bob-t/versions":                     refers,
		"PUT /config":                                       `{"compatibility":"NONE"}`,
		"PUT /mode":                                         `{"mode":"READONLY"}`,
		"POST " + registering.ReservePath:                   `{"id":2147483647}`,
		"POST " + registering.ImportPath:                    `{"subject":"bob-t","id":9,"schema":"\"int\""}`,
	} {
		ask("bob", request, body, `403 {"error_code":40301`, "User:bob needs the right")
	}
	ask("bob", "GET /subjects", "", "200 []")
	ask("bob", "GET /schemas", "", "200 []")
	ask("bob", "PUT /mode/bob-t", `{"mode":"IMPORT"}`, "200 ")
	ask("bob", "POST /subjects/bob-t/versions", `{"id":9,"schema":"\"int\""}`, "403 ", "ALTER on the cluster")
	wantText(t, d.logged.String(), "DESCRIBE on topic ann-t")

	// A consumer may send a schema that is known, as some clients do, but adds none.
	d.request("root", &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "ann-t", Principal: "User:bob", Host: "*",
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Operation: kmsg.ACLOperationRead,
		PermissionType: kmsg.ACLPermissionTypeAllow,
	}}})
	ask("bob", "GET /schemas/ids/1", "", "200 ", "hers")
	ask("bob", "POST /subjects/ann-t-value/versions", schemaBody("hers"), `200 {"id":1}`)
	ask("bob", "POST /subjects/ann-t-value/versions", schemaBody("his"), "403 ", "WRITE on topic ann-t")

	d.setPassword("bob", "another")
	ask("bob", "GET /schemas/ids/1", "", "401 ")
}

func TestConsoleShowsSchemas(t *testing.T) {
	t.Parallel()
	c := configWithRegistry(t)
	c.AdminListen = "127.0.0.1:0"
	s, _ := launch(t, platform.OS(), c)
	<-s.Ready()
	shows := func(path string, want ...string) {
		t.Helper()
		_, body := page(t, s, path)
		wantText(t, body, want...)
	}
	shows("/schemas", "There are no subjects yet")
	for _, doc := range []string{"<b>", "second", "third"} {
		askRegistry(t, s, "", "POST /subjects/%3Cs%3E%2F%3F/versions", schemaBody(doc))
	}
	shows("/schemas?find=S", `href="/schemas/describe?subject=%3cs%3e%2f%3f">&lt;s&gt;/?</a>`)
	const subject = "/schemas/describe?subject=%3Cs%3E%2F%3F"
	shows(subject, "<del>-   &#34;doc&#34;: &#34;second&#34;</del><ins>+   &#34;doc&#34;: &#34;third&#34;</ins>")
	shows(subject+"&version=3&against=1", "<del>-   &#34;doc&#34;: &#34;&lt;b&gt;&#34;</del>")
	shows(subject+"&version=9", "Version 9 not found")
	shows("/metrics", `balsa_registry_calls_total{result="refused"} 1`)

	askRegistry(t, s, "", "POST /subjects/t-value/versions", `{"schema":"\"boolean\""}`)
	d := &testFrontEnds{T: t, server: s}
	d.request("root", &kmsg.CreateTopicsRequest{
		Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "t", NumPartitions: 1, ReplicationFactor: 1}},
	})
	mustProduce(t, kafkaClient(t, s), "t", 0, "\x00\x00\x00\x00\x04\x01")
	shows("/topics/t?open=0-0", "true", "Avro schema 4")
	shows("/topics/t/produce", "Avro schema 4, the latest")
}
