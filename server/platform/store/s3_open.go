package store

import (
	"cmp"
	"fmt"
	"os"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

func openBucket(c Config, place location) (*Opened, error) {
	b, err := newBucket(c, place)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSettings, err)
	}
	o, err := newOpened(b, b.counters, c.KeyFile)
	if err != nil {
		return nil, err
	}
	o.bucket, o.Location = b, b.where("")
	return o, nil
}

func newBucket(c Config, place location) (*bucket, error) {
	var p profile // its settings count only together with its credentials
	if c.Profile != "" || environmentKey().AccessKeyID == "" {
		p = readProfile(cmp.Or(c.Profile, os.Getenv("AWS_PROFILE"), "default"))
	}
	if c.Profile == "" {
		c.Endpoint = cmp.Or(c.Endpoint, os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"))
		c.Region = cmp.Or(c.Region, os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION"))
	}
	e, err := parseEndpoint(cmp.Or(c.Endpoint, p.values["endpoint_url"], "s3.amazonaws.com"))
	if err != nil {
		return nil, err
	}
	b := &bucket{counters: new(counters), name: place.bucket, endpoint: e, follows: c.FollowRegion}
	if b.lookup = e.lookup(b.name, c.PathStyle); place.path != "" {
		b.prefix = place.path + "/"
	}
	region := cmp.Or(c.Region, e.amazonRegion())
	if region == "" && p.values["region"] != "" {
		region, b.follows = p.values["region"], true // a profile serves buckets of all regions
	}
	if region == "" && !e.isAmazon() {
		region = "us-east-1" // most other stores accept it, and not all can be asked
	}
	network, err := newHTTPTransport(p.values["ca_bundle"])
	if err != nil {
		return nil, err
	}
	b.network, b.keys = network, newAccessKeys(network, roleSource(os.Getenv, !e.isAmazon()), region, c.Profile)
	return b, b.connect(region)
}

// regionalClient signs for one region.
type regionalClient struct {
	minio.Core
	region string // "" if the client asks Amazon for it
}

func (b *bucket) client() *regionalClient { return b.current.Load() }

// connect makes later requests go to a region. It makes no request.
func (b *bucket) connect(region string) error {
	network := b.network
	if b.endpoint.isAmazon() {
		network = unlistedRegions{network, b.keys}
	}
	client, err := minio.New(b.endpoint.Host, &minio.Options{
		Creds: credentials.New(b.keys), Secure: b.endpoint.Scheme == "https", Region: region, BucketLookup: b.lookup,
		Transport:  &transport{below: network, counters: b.counters},
		MaxRetries: 1, // one attempt: the transport decides about a second
	})
	if err != nil {
		return fmt.Errorf("endpoint %s: %w", b.endpoint.Host, err)
	}
	client.SetS3EnableDualstack(b.endpoint.wantsDualStack())
	b.current.Store(&regionalClient{minio.Core{Client: client}, region})
	return nil
}
