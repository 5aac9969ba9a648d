// Package sqsclient is a small client of Amazon SQS for tests that kill nodes. It speaks the JSON
// protocol. Unlike an SDK it lets the test see which answers were lost.
package sqsclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"
)

// Client sends requests to the nodes in turn. It is safe for concurrent use.
type Client struct {
	nodes []string // host:port
	calls atomic.Uint32
	http  http.Client
}

// New returns a client for nodes with the addresses host:port.
func New(nodes ...string) *Client {
	// A node that is killed ends its connections. The timeout is for requests that a node cannot
	// answer while others are down.
	return &Client{nodes: nodes, http: http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 100}}}
}

// WithDialer makes a new client connect with dial, and returns it.
func (c *Client) WithDialer(dial func(ctx context.Context, network, address string) (net.Conn, error)) *Client {
	c.http.Transport = &http.Transport{DialContext: dial}
	return c
}

// WithTimeout makes a new client wait so long for each answer, and returns it.
func (c *Client) WithTimeout(d time.Duration) *Client {
	c.http.Timeout = d
	return c
}

// Close ends the idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// Fields are those of a request.
type Fields map[string]any

// Error is an answer that refuses a request.
type Error struct {
	Action  string `json:"-"`
	Status  int    `json:"-"`
	Type    string `json:"__type"`
	Message string `json:"message"`
}

func (e *Error) Error() string {
	return fmt.Sprintf("%s: status %d, %s: %s", e.Action, e.Status, e.Type, e.Message)
}

// Refused says whether err is the answer that a request is wrong. After any other error it is unknown
// whether the request was carried out.
func Refused(err error) bool {
	refused, ok := errors.AsType[*Error](err)
	return ok && refused.Status < http.StatusInternalServerError
}

// Call sends a request to the next node, and decodes the answer into a pointer; nil ignores it.
func (c *Client) Call(ctx context.Context, action string, request Fields, answer any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return fmt.Errorf("%s: %w", action, err)
	}
	node := c.nodes[int(c.calls.Add(1))%len(c.nodes)]
	r, err := NewRequest(ctx, node, Key{}, action, string(body))
	if err != nil {
		return fmt.Errorf("%s: %w", action, err)
	}
	resp, err := c.http.Do(r)
	if err != nil {
		return fmt.Errorf("%s: %w", action, err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return fmt.Errorf("%s: %w", action, err)
	}
	if resp.StatusCode != http.StatusOK {
		refused := &Error{Action: action, Status: resp.StatusCode, Message: string(text)}
		_ = json.Unmarshal(text, refused) // an answer that is not JSON is the message
		return refused
	}
	if answer == nil {
		return nil
	}
	if err := json.Unmarshal(text, answer); err != nil {
		return fmt.Errorf("%s: %w", action, err)
	}
	return nil
}
