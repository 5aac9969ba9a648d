//go:build hurt

package hurt

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
)

// addWaitingCalls first makes a call that waits for a second. Then it makes more calls than a user
// may have, and leaves those waiting that are accepted.
func addWaitingCalls(u *user) adder {
	req := &kmsg.CreateDelegationTokenRequest{Version: 3, MaxLifetimeMillis: -1}
	req.UnknownTags.Set(protocol.TagAccessKey, nil)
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
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+host+"/", strings.NewReader(body))
	if err != nil {
		return err
	}
	const signed = "host;x-amz-date;x-amz-target"
	now := time.Now().UTC().Format("20060102T150405Z")
	scope := now[:8] + "/eu/sqs/aws4_request"
	canonical := fmt.Sprintf("POST\n/\n\nhost:%s\nx-amz-date:%s\nx-amz-target:AmazonSQS.%s\n\n%s\n%x",
		host, now, action, signed, sha256.Sum256([]byte(body)))
	last := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", now, scope, sha256.Sum256([]byte(canonical)))
	signature := []byte("AWS4" + base64.StdEncoding.EncodeToString(key.HMAC))
	for _, text := range append(strings.Split(scope, "/"), last) {
		mac := hmac.New(sha256.New, signature)
		mac.Write([]byte(text))
		signature = mac.Sum(nil)
	}
	r.Header.Set("Content-Type", "application/x-amz-json-1.0")
	r.Header.Set("X-Amz-Date", now)
	r.Header.Set("X-Amz-Target", "AmazonSQS."+action)
	r.Header.Set("Authorization",
		fmt.Sprintf("AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%x",
			key.TokenID, scope, signed, signature))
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
