package console

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/chromedp/chromedp"
)

// strangers shows names and messages that are markup. They stay text.
func strangers(w *browser) {
	const evil = `<script>document.title="taken"</script><img src=x onerror=alert(1)>`
	w.run(evil+"|"+evil+"\n", "produce", "clicks", "-q", "-K", "|", "-H", evil+"="+evil)
	w.run("", "consume", "clicks", "--group", evil, "--from", "start", "-n", "1")
	client := w.connect(evil)
	defer client.Close()
	shown := func(path string) {
		w.Helper()
		w.visit(path, evil)
		title := w.get(chromedp.Title())
		elements := w.get(chromedp.Evaluate[int](`document.querySelectorAll("main script, main img").length`))
		if title == "taken" || elements > 0 {
			w.Errorf("%s runs what a stranger wrote", path)
		}
	}
	shown("/topics/clicks")
	w.do(chromedp.Click(".messages .value a"), chromedp.WaitVisible("#detail.open"))
	w.shows(evil)
	shown("/topics/clicks/groups")
	shown("/groups")
	w.do(chromedp.Click(`//td/a[contains(text(), "script")]`), chromedp.WaitVisible("#progress"))
	w.shows(evil)
	shown("/connections")
	w.refused.Store("404")
	shown("/topics/" + strings.ReplaceAll(evil, "/", "%2F"))
	w.refused.Store("")
	w.run("", "group", "delete", evil, "--yes")
}

// connect opens a connection as a Kafka client with this id. It goes to another node than the
// browser does.
func (w *browser) connect(id string) net.Conn {
	w.Helper()
	conn, err := net.Dial("tcp", w.last)
	if err != nil {
		w.Fatal(err)
	}
	request := []byte{0, 18, 0, 0, 0, 0, 0, 1} // ApiVersions, version 0, correlation id 1
	request = append(binary.BigEndian.AppendUint16(request, uint16(len(id))), id...)
	if _, err := conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(request))), request...)); err != nil {
		w.Fatal(err)
	}
	if _, err := conn.Read(make([]byte, 4)); err != nil { // then the broker knows the client's id
		w.Fatal(err)
	}
	return conn
}

// otherSites lets a page of another site send a form to the console.
func otherSites(w *browser) {
	site := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, _ *http.Request) {
		rw.Header().Set("Content-Type", "text/html")
		fmt.Fprintf(rw, `<link rel="icon" href="data:,"><form method="post" action="http://%s/topics/clicks/produce">`+
			`<input name="value" value="forged"><button>Win a prize</button></form>`, w.console)
	}))
	defer site.Close()
	w.refused.Store("403")
	w.do(chromedp.Navigate(site.URL), chromedp.Click("button"))
	w.shows("This form was sent from a page of another site")
	w.refused.Store("")
	w.visit("/topics/clicks?find=forged", "No match")
}
