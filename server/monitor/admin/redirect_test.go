package admin

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestBrowserIsSentToTLS(t *testing.T) {
	certified := httptest.NewTLSServer(nil)
	defer certified.Close()
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := New(*withDefaults(Config{Sockets: []net.Listener{socket}, TLS: certified.TLS.Clone()}))
	server.Serve(func(err error) { t.Error(err) })
	defer func() { _ = server.Shutdown(t.Context()) }()

	for accept, want := range map[string]int{"text/html,*/*": http.StatusOK, "*/*": http.StatusBadRequest} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+server.Addr()+"/readyz?verbose", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Accept", accept)
		resp, err := certified.Client().Do(r)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != want || resp.Request.URL.RequestURI() != "/readyz?verbose" {
			t.Errorf("a client that accepts %s gets %s at %s", accept, resp.Status, resp.Request.URL)
		}
	}
}
