package store

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7/pkg/signer"
)

// offline answers each request in memory.
type offline func(*http.Request) string

func (o offline) RoundTrip(r *http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(o(r)))}, nil
}

func TestAmazonEndpoints(t *testing.T) {
	for _, name := range []string{
		"ENDPOINT_URL", "ENDPOINT_URL_S3", "REGION", "DEFAULT_REGION", "EC2_METADATA_DISABLED", "WEB_IDENTITY_TOKEN_FILE",
		"CONTAINER_CREDENTIALS_RELATIVE_URI", "CONTAINER_CREDENTIALS_FULL_URI", "USE_DUALSTACK_ENDPOINT", "SESSION_TOKEN",
	} {
		t.Setenv("AWS_"+name, "")
	}
	t.Setenv("AWS_ACCESS_KEY_ID", "KEY")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "hush")
	for _, c := range []struct {
		endpoint, region, host string // without a host, the endpoint must stay
		other                  bool
	}{
		{region: "eu-central-1", host: "s3.eu-central-1.amazonaws.com"},
		{region: "us-east-1", host: "s3.us-east-1.amazonaws.com"},
		{region: "eusc-de-east-1", host: "s3.eusc-de-east-1.amazonaws.eu"},
		{region: "xx-north-9", host: "s3.xx-north-9.amazonaws.com"},
		{region: "cn-north-1", host: "s3.cn-north-1.amazonaws.com.cn"},
		{endpoint: "s3.eusc-de-east-1.amazonaws.eu"},
		{endpoint: "s3.xx-north-9.amazonaws.com"},
		{endpoint: "s3.dualstack.xx-north-9.amazonaws.com"},
		{endpoint: "s3.dualstack.eu-west-1.amazonaws.com"},
		{endpoint: "s3-fips.us-east-1.amazonaws.com"},
		{endpoint: "bucket.vpce-1a2b-3c.s3.eu-west-1.vpce.amazonaws.com"},
		{endpoint: "bucket.vpce-1a2b-3c.s3.cn-north-1.vpce.amazonaws.com.cn"},
		{endpoint: "s3.eu-central-1.wasabisys.com", other: true},
		{endpoint: "s3.eu-central-1.amazonaws.com.example.com", other: true},
	} {
		b, err := newBucket(Config{Endpoint: c.endpoint, Region: c.region}, location{bucket: "abc"})
		if err != nil {
			t.Fatal(err)
		}
		var sent *http.Request
		b.network = offline(func(r *http.Request) string { sent = r; return "" })
		b.keys.client = &http.Client{Transport: b.network}
		if err := b.connect(b.client().region); err != nil {
			t.Fatal(err)
		}
		if err := b.Put(t.Context(), "a", strings.NewReader("a"), 1); err != nil {
			t.Fatal(err)
		}
		if c.host == "" {
			c.host = c.endpoint
		}
		if sent.URL.Host != "abc."+c.host || (b.keys.role != instanceRole) != c.other {
			t.Errorf("%+v: got the host %s and the role %q", c, sent.URL.Host, b.keys.role)
		}
		again := signer.SignV4(*sent.Clone(t.Context()), "KEY", "hush", "", b.client().region)
		if again.Header.Get("X-Amz-Date") == sent.Header.Get("X-Amz-Date") && fmt.Sprint(again.Header) != fmt.Sprint(sent.Header) {
			t.Errorf("%+v: the signature does not fit the request", c)
		}
	}
	if got := stsEndpoint("eusc-de-east-1"); got != "https://sts.eusc-de-east-1.amazonaws.eu" {
		t.Errorf("the token service is %s", got)
	}
}
