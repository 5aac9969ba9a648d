package sqs

import (
	"context"
	"encoding/base64"
	"net/http"
	"slices"
	"strings"

	"balsa/server/sqs/wire"
)

// maxPage is how many queues a list has at most.
const maxPage = 1000

// listQueues lists the queues that the caller may describe.
func (c *call) listQueues(ctx context.Context, r *wire.ListQueuesRequest) (any, error) {
	if err := c.confirm(ctx); err != nil {
		return nil, err
	}
	names, err := c.queues.Names(ctx)
	if err != nil {
		return nil, err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, r.QueueNamePrefix) })
	urls, next, err := c.page(names, r.NextToken, r.MaxResults)
	return &wire.ListQueuesResult{QueueUrls: urls, NextToken: next}, err
}

// page returns the URLs of one page of queues. names is sorted. A token is the last name of the page
// before. As in SQS, there are further pages only if the client sets a limit.
func (c *call) page(names []string, token string, limit *int) (urls []string, next string, err error) {
	most := maxPage
	if limit != nil {
		if most = *limit; most < 1 || most > maxPage {
			return nil, "", wire.InvalidParameterValue.With("Value %d for parameter MaxResults is invalid. Reason: Must be between 1 and %d, if provided.", most, maxPage)
		}
	}
	if token != "" {
		last, err := base64.RawURLEncoding.DecodeString(token)
		if err != nil || limit == nil {
			return nil, "", wire.InvalidParameterValue.With("NextToken must be that of the page before, and needs MaxResults.")
		}
		from, found := slices.BinarySearch(names, string(last))
		if found {
			from++
		}
		names = names[from:]
	}
	if len(names) > most {
		names = names[:most]
		if limit != nil {
			next = base64.RawURLEncoding.EncodeToString([]byte(names[most-1]))
		}
	}
	prefix := queueURL(c.http, "")
	urls = slices.Grow(urls, len(names))
	for _, name := range names {
		urls = append(urls, prefix+name)
	}
	return urls, next, nil
}

// longList is the number of queues from which on a list is throttled.
const longList = 100

// respond writes the result of a call. A long list takes about a millisecond to encode, so callers
// that ask again and again could use all processors. Such lists are encoded in time slices.
func (h *Handler) respond(ctx context.Context, w http.ResponseWriter, call *wire.Call, result any) {
	if list, ok := result.(*wire.ListQueuesResult); !ok || len(list.QueueUrls) < longList {
		call.Respond(w, result)
		return
	}
	encoded := heldBody{ResponseWriter: w}
	if h.lists.Run(ctx, 0, func() bool { call.Respond(&encoded, result); return false }) == nil {
		_, _ = w.Write(encoded.body) // the client is gone if this fails
	}
}

// heldBody keeps the body of an answer, so that a time slice does not wait for the client.
type heldBody struct {
	http.ResponseWriter

	body []byte
}

func (b *heldBody) Write(p []byte) (int, error) {
	b.body = append(b.body, p...)
	return len(p), nil
}
