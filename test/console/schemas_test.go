package console

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"testing"

	"github.com/chromedp/chromedp"
)

func serveOrderSchema(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != "/schemas/ids/7" && r.URL.Path != "/subjects/orders-value/versions/latest" {
		http.Error(w, `{"error_code":40403}`, http.StatusNotFound)
		return
	}
	json.NewEncoder(w).Encode(map[string]any{"id": 7, "schemaType": "PROTOBUF", "schema": `syntax = "proto3";
		package com.example.shop.orders.v1; message Order { string city = 1; int32 total = 2; bool paid = 3; }`})
}

func TestSchemas(t *testing.T) {
	registry := httptest.NewServer(http.HandlerFunc(serveOrderSchema))
	defer registry.Close()
	c := &cluster{T: t, binary: program(), kafka: freeAddress(t), console: freeAddress(t)}
	server := exec.CommandContext(t.Context(), c.binary, "server", "--data-dir", t.TempDir(), "--listen", c.kafka,
		"--admin-listen", c.console, "--schema-registry", registry.URL)
	server.Env = environment()
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Wait() })
	awaitReady(t, http.DefaultClient, "http://"+c.console)
	c.run(`{"city":"Lyon","total":70}`, "produce", "orders", "-p", "0", "--schema-registry", registry.URL)
	c.run("\x00\x00\x00\x00\x09lost", "produce", "orders")
	for _, width := range []int64{1280, 390} {
		w := open(t, c, width)
		w.reloadUntil("/topics/orders?open=0-0", `"city": "Lyon"`, "Protobuf schema 7")
		w.picture("schema-message")
		w.visit("/topics/orders?where=total>50", "Lyon", "could not decode")
		w.picture("schema-search")
		w.press("Show one")
		w.shows("Not decoded: schema 9")
		w.picture("schema-undecoded")
		w.visit("/topics/orders/produce?copy=0-0", "Schema of the value")
		w.do(chromedp.SetValue(chromedp.CSS("textarea[name=value]"), `{"town": "Oslo"}`))
		w.refused.Store("400")
		w.press("Send")
		w.shows(`unknown field "town"`)
		w.picture("schema-form")
		w.do(chromedp.SetValue(chromedp.CSS("textarea[name=value]"), `{"city": "Oslo"}`))
		w.press("Send")
		w.shows(`"paid": false`)
	}
}

func TestSubjects(t *testing.T) {
	c := &cluster{T: t, binary: program(), kafka: freeAddress(t), console: freeAddress(t)}
	server := exec.CommandContext(t.Context(), c.binary, "server", "--data-dir", t.TempDir(), "--listen", c.kafka,
		"--admin-listen", c.console, "--registry-listen", freeAddress(t))
	server.Env = environment()
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Wait() })
	awaitReady(t, http.DefaultClient, "http://"+c.console)
	for _, field := range []string{`"total","type":"int"`, `"total","type":"long"`, `"paid","type":"int","default":0`} {
		text := `{"type":"record","name":"shop.Order","fields":[` +
			`{"name":"city","type":"string"},{"name":` + field + `}]}`
		c.run(text, "schema", "register", "orders-value", "-")
	}
	for _, width := range []int64{1280, 390} {
		w := open(t, c, width)
		w.visit("/schemas", "orders-value")
		w.picture("subjects")
		w.press("orders-value")
		w.shows("BACKWARD", `"long"`, `"paid"`)
		w.picture("subject")
		w.do(chromedp.SetValue(chromedp.CSS("select[name=against]"), "3"))
		w.press("Compare")
		w.shows("There are none.")
	}
}
