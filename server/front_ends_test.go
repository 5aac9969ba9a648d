package server

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"balsa/protocol/acl"
	"balsa/protocol/tagged"
	"balsa/server/access"
	"balsa/server/config"
	"balsa/server/control/membership"
)

// testFrontEnds is a node with users and ACLs, and all its ports.
type testFrontEnds struct {
	*testing.T
	server *Server
	logged *lockedBuffer
}

func newFrontEnds(t *testing.T) *testFrontEnds {
	s, logged := runServer(t, "SASL_PLAINTEXT://127.0.0.1:0", func(c *config.Config) {
		c.Authorize, c.SuperUsers = true, []string{"User:root"}
		c.AdminListen, c.SQSListen = "127.0.0.1:0", "127.0.0.1:0"
	})
	return &testFrontEnds{t, s, logged}
}

func (d *testFrontEnds) check(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

func (d *testFrontEnds) request(user string, req kmsg.Request) kmsg.Response {
	d.Helper()
	resp, err := d.server.Client(access.Caller{Principal: acl.User(user), Host: "/127.0.0.1"}).Request(d.Context(), req)
	d.check(err)
	return resp
}

func (d *testFrontEnds) setPassword(user, password string) {
	d.Helper()
	d.check(membership.SetPassword(d.Context(), d.server.Client(d.server.self()), user, password))
}

func (d *testFrontEnds) deleteUser(user string) {
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	req.Deletions = []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: user, Mechanism: 1}, {Name: user, Mechanism: 2}}
	d.request("root", req)
}

// allowPrefix allows a user everything on the topics and groups whose names begin with prefix.
func (d *testFrontEnds) allowPrefix(user, prefix string) {
	req := kmsg.NewPtrCreateACLsRequest()
	for _, kind := range []kmsg.ACLResourceType{kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup} {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: kind, ResourceName: prefix, ResourcePatternType: kmsg.ACLResourcePatternTypePrefixed,
			Principal: "User:" + user, Host: "*", Operation: kmsg.ACLOperationAll, PermissionType: kmsg.ACLPermissionTypeAllow,
		})
	}
	d.request("root", req)
}

// credential is a delegation token or an access key.
type credential struct {
	id, secret string
	handle     []byte
}

func (d *testFrontEnds) createToken(user string, accessKey bool) credential {
	req := kmsg.NewPtrCreateDelegationTokenRequest()
	if accessKey {
		req.UnknownTags.Set(tagged.AccessKey, nil)
	}
	resp := d.request(user, req).(*kmsg.CreateDelegationTokenResponse)
	token := d.server.Image().Tokens[resp.TokenID]
	return credential{resp.TokenID, base64.StdEncoding.EncodeToString(resp.HMAC), token.Handle()}
}

// exchange sends a Kafka request over a connection. The request must not be flexible.
func exchange(conn net.Conn, req kmsg.Request) (kmsg.Response, error) {
	if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)); err != nil {
		return nil, err
	}
	var head [8]byte
	if _, err := io.ReadFull(conn, head[:]); err != nil {
		return nil, err
	}
	body := make([]byte, int(head[1])<<16+int(head[2])<<8+int(head[3])-4)
	if _, err := io.ReadFull(conn, body); err != nil {
		return nil, err
	}
	resp := req.ResponseKind()
	return resp, resp.ReadFrom(body)
}

// connect returns a Kafka connection that has logged in.
func (d *testFrontEnds) connect(mechanism sasl.Mechanism) net.Conn {
	d.Helper()
	conn, err := net.Dial("tcp", d.server.Addr())
	d.check(err)
	d.Cleanup(func() { _ = conn.Close() })
	_, err = exchange(conn, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: mechanism.Name()})
	d.check(err)
	session, message, err := mechanism.Authenticate(d.Context(), "")
	d.check(err)
	for done := false; !done; {
		resp, err := exchange(conn, &kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: message})
		d.check(err)
		done, message, err = session.Challenge(resp.(*kmsg.SASLAuthenticateResponse).SASLAuthBytes)
		d.check(err)
	}
	return conn
}

// web sends a request to the admin port, and follows no redirect.
func (d *testFrontEnds) web(
	method, path string, form url.Values, change func(*http.Request),
) (status int, cookies []*http.Cookie) {
	d.Helper()
	r, err := http.NewRequestWithContext(d.Context(), method, "http://"+d.server.AdminAddr()+path, strings.NewReader(form.Encode()))
	d.check(err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if r.Close = true; change != nil {
		change(r)
	}
	resp, err := http.DefaultTransport.RoundTrip(r)
	d.check(err)
	defer resp.Body.Close()
	return resp.StatusCode, resp.Cookies()
}

// sqs returns the status and the body of the answer to an action.
func (d *testFrontEnds) sqs(key credential, action, body string) string {
	r := httptest.NewRequest(http.MethodPost, "http://balsa/", strings.NewReader(body))
	now := time.Now().UTC().Format("20060102T150405Z")
	scope, target := now[:8]+"/here/sqs/aws4_request", "AmazonSQS."+action
	digest := func(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }
	canonical := "POST\n/\n\nhost:balsa\nx-amz-target:" + target + "\n\nhost;x-amz-target\n" + digest(body)
	signature := []byte("AWS4" + key.secret)
	for _, text := range append(strings.Split(scope, "/"), "AWS4-HMAC-SHA256\n"+now+"\n"+scope+"\n"+digest(canonical)) {
		mac := hmac.New(sha256.New, signature)
		mac.Write([]byte(text))
		signature = mac.Sum(nil)
	}
	r.Header.Set("Content-Type", "application/x-amz-json-1.0")
	r.Header.Set("X-Amz-Target", target)
	r.Header.Set("X-Amz-Date", now)
	r.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential="+key.id+"/"+scope+", SignedHeaders=host;x-amz-target, Signature="+hex.EncodeToString(signature))
	w := httptest.NewRecorder()
	d.server.frontEnds.sqsHandler.ServeHTTP(w, r)
	return fmt.Sprint(w.Code, " ", w.Body)
}
