package handler

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/response"
	"balsa/server/access"
)

// Do answers a request of a front end in this process. The request takes the same way as a request
// from a connection, so the caller's rights and quotas apply. When ctx ends, the request should end
// soon: a Fetch that waits for records then returns the records that it has.
//
// Do does not look for the leader of a partition or the coordinator of a group: package gateway
// sends each request to the right broker. Do neither changes nor keeps the request.
//
// Errors:
//
//   - ErrUnsupportedVersion or protocol.ErrUnknownAPI: the API is not served
//   - protocol.ErrMalformed: the request exceeds a limit of the protocol
//   - others: the reason for which a connection would be closed
func (d *Dispatcher) Do(ctx context.Context, caller access.Caller, req kmsg.Request) (kmsg.Response, error) {
	reply, err := d.answer(ctx, caller, localRequest(req))
	if err != nil {
		return nil, err
	}
	defer reply.Release()
	if reply.Message != nil {
		return reply.Message, nil
	}
	resp := req.ResponseKind()
	if reply.Frame == nil { // Produce with acks=0
		return resp, nil
	}
	body, err := reply.body(resp)
	if err != nil {
		return nil, err
	}
	if err := resp.ReadFrom(body); err != nil {
		return nil, fmt.Errorf("decode the response to %s: %w", kmsg.NameForKey(req.Key()), err)
	}
	return resp, nil
}

// DoEncoded is Do for the encoded body of a request. It returns the encoded body of the response,
// which is empty if there is none. body must not be changed afterwards.
func (d *Dispatcher) DoEncoded(ctx context.Context, caller access.Caller, key, version int16, body []byte) ([]byte, error) {
	reply, err := d.answer(ctx, caller, directRequest{key: key, version: version, body: body, size: len(body)})
	if err != nil {
		return nil, err
	}
	defer reply.Release()
	switch {
	case reply.Message != nil:
		return response.Append(nil, reply.Message)
	case reply.Frame == nil:
		return nil, nil
	}
	resp := kmsg.ResponseForKey(key)
	resp.SetVersion(version)
	return reply.body(resp)
}

// Versions returns the versions of an API that are served; ok is false if there are none.
func (d *Dispatcher) Versions(key int16) (lowest, highest int16, ok bool) {
	api := d.find(key)
	if api == nil {
		return 0, 0, false
	}
	return api.min, api.max, true
}

// answer answers a request that came over no connection.
func (d *Dispatcher) answer(ctx context.Context, caller access.Caller, r directRequest) (Reply, error) {
	key, version := r.key, r.version
	api := d.find(key)
	if api == nil {
		return Reply{}, fmt.Errorf("%w: %s (key %d) v%d", protocol.ErrUnknownAPI, kmsg.NameForKey(key), key, version)
	}
	if version < api.min || version > api.max {
		return Reply{}, fmt.Errorf("%w: %s v%d", ErrUnsupportedVersion, kmsg.NameForKey(key), version)
	}
	c := call{api: api, Request: Request{
		Client: Client{ID: caller.ClientID, Host: caller.Host}, Caller: caller, Waiting: ctx, Size: r.size,
		session: d.direct, Header: protocol.RequestHeader{Key: key, Version: version, ClientID: caller.ClientID},
	}}
	c.work.resume()
	c.began = c.work.since
	if c.Body = r.value; c.Body == nil {
		var err error
		if c.Body, err = protocol.DecodeRequest(c.Header, r.body); err != nil {
			return Reply{}, err
		}
	}
	c.begin(d.broker)
	reply := c.finish(ctx)
	if reply.Close != nil {
		reply.Release()
		return Reply{}, reply.Close
	}
	return reply, nil
}

// body returns the encoded body of the response that the reply has in its Frame, with its records.
// resp has the response's type and version.
func (r *Reply) body(resp kmsg.Response) ([]byte, error) {
	const length, correlationID, tags = 4, 4, 1
	from := length + correlationID
	if resp.IsFlexible() {
		from += tags
	}
	size := len(r.Frame)
	for i := range r.Records {
		size += int(r.Records[i].Bytes)
	}
	body := make([]byte, 0, size)
	for i, cut := range r.Cuts {
		body = append(body, r.Frame[from:cut]...)
		from = cut
		var err error
		if body, err = r.Records[i].AppendTo(body); err != nil {
			return nil, err
		}
	}
	return append(body, r.Frame[from:]...), nil
}
