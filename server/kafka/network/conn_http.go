package network

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"time"
)

const (
	maxHTTPRequest = 8 << 10
	httpTimeout    = 5 * time.Second // for the rest of the request, and for the answer
)

// answerHTTP answers the HTTP request with which the connection began. It returns false if there was
// none, or if the socket has no answer.
func (c *conn) answerHTTP() bool {
	if c.http == nil || c.security.AnswerHTTP == nil || c.socket.SetDeadline(time.Now().Add(httpTimeout)) != nil {
		return false
	}
	head := io.LimitReader(io.MultiReader(bytes.NewReader(c.http), c.socket), maxHTTPRequest)
	request, err := http.ReadRequest(bufio.NewReader(head))
	if err != nil {
		return false
	}
	status, text, ok := c.security.AnswerHTTP(clientAddress(c.socket.RemoteAddr()), request)
	if ok {
		_, _ = fmt.Fprintf(c.socket, // the client asks again if the answer is lost
			"HTTP/1.1 %d %s\r\nContent-Type: text/plain\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%s\n",
			status, http.StatusText(status), len(text)+1, text)
	}
	return ok
}
