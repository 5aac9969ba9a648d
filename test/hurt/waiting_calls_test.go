//go:build hurt

package hurt

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/tagged"
	"balsa/test/harness/sqsclient"
)

// addWaitingCalls first makes a call that waits for a second. Then it makes more calls than a user
// may have, and leaves those waiting that are accepted.
func addWaitingCalls(u *user) adder {
	req := &kmsg.CreateDelegationTokenRequest{Version: 3, MaxLifetimeMillis: -1}
	req.UnknownTags.Set(tagged.AccessKey, nil)
	key := u.ask(req).(*kmsg.CreateDelegationTokenResponse)
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	call := func(action, body string) error {
		return sendSigned(u.t.Context(), client, u.sqs, key, action, fmt.Sprintf(body, u.own("calls")))
	}
	u.must(call("CreateQueue", `{"QueueName":%q}`))
	var calls sync.WaitGroup
	u.t.Cleanup(calls.Wait)
	return func(n int) error {
		if n == 0 {
			return call("ReceiveMessage", `{"QueueUrl":%q,"WaitTimeSeconds":1}`)
		}
		ended := make(chan error, 501)
		for range cap(ended) {
			calls.Go(func() { ended <- call("ReceiveMessage", `{"QueueUrl":%q,"WaitTimeSeconds":20}`) })
		}
		return <-ended
	}
}

// sendSigned sends a request of SQS with Signature Version 4. The error has the answer to a refused
// one.
func sendSigned(
	ctx context.Context, client *http.Client, host string, key *kmsg.CreateDelegationTokenResponse, action, body string,
) error {
	access := sqsclient.Key{ID: key.TokenID, Secret: base64.StdEncoding.EncodeToString(key.HMAC)}
	r, err := sqsclient.NewRequest(ctx, host, access, action, body)
	if err != nil {
		return err
	}
	resp, err := client.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return errors.New(string(answer))
	}
	return err
}
