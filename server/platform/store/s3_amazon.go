package store

import (
	"cmp"
	"net/http"
	"os"
	"regexp"
	"strings"

	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"
)

const regionPattern = `[a-z]{2,4}(?:-[a-z]+)+-\d+`

var (
	// regionalHost finds the region and the domain in a host of S3, also with FIPS or PrivateLink.
	regionalHost = regexp.MustCompile(`(?:^|\.)s3(?:-fips)?\.(?:dualstack\.)?(` + regionPattern + `)\.(?:vpce\.)?(.+)$`)
	// signedRegion finds the region in the header Authorization.
	signedRegion = regexp.MustCompile(`/\d{8}/(` + regionPattern + `)/s3/aws4_request`)
)

// amazonDomain returns the domain of a region's partition.
func amazonDomain(region string) string {
	for prefix, domain := range map[string]string{
		"cn-": "amazonaws.com.cn", "eusc-": "amazonaws.eu", "us-iso-": "c2s.ic.gov", "us-isob-": "sc2s.sgov.gov",
		"us-isof-": "csp.hci.ic.gov", "eu-isoe-": "cloud.adc-e.uk",
	} {
		if strings.HasPrefix(region, prefix) {
			return domain
		}
	}
	return "amazonaws.com"
}

// stsEndpoint returns the URL of a region's token service, or "" without a region.
func stsEndpoint(region string) string {
	if region == "" {
		return ""
	}
	return "https://sts." + region + "." + amazonDomain(region)
}

// amazonRegion returns the region that an endpoint of Amazon names, or "".
func (e endpoint) amazonRegion() string {
	var region string
	if m := regionalHost.FindStringSubmatch(e.Hostname()); m != nil && m[2] == amazonDomain(m[1]) {
		region = m[1]
	}
	return cmp.Or(region, s3utils.GetRegionFromURL(e.URL))
}

func (e endpoint) isAmazon() bool { return s3utils.IsAmazonEndpoint(e.URL) || e.amazonRegion() != "" }

// wantsDualStack reports whether to use Amazon's hosts that have IPv6. As with the AWS tools they
// are not the default, because not all private networks reach them.
func (e endpoint) wantsDualStack() bool {
	return strings.Contains(e.Host, "dualstack.") || strings.EqualFold(os.Getenv("AWS_USE_DUALSTACK_ENDPOINT"), "true")
}

// unlistedRegions sends requests to the region for which they are signed. The client has a list of
// regions, and takes the host of us-east-1 for all others, whichever endpoint it was given.
type unlistedRegions struct {
	below http.RoundTripper
	keys  *accessKeys
}

func (u unlistedRegions) RoundTrip(request *http.Request) (*http.Response, error) {
	service, isDefault := strings.CutSuffix(request.URL.Host, ".us-east-1.amazonaws.com")
	if !isDefault || !strings.HasSuffix(strings.TrimSuffix(service, ".dualstack"), "s3") {
		return u.below.RoundTrip(request)
	}
	if m := signedRegion.FindStringSubmatch(request.Header.Get("Authorization")); m != nil && m[1] != "us-east-1" {
		region, key := m[1], u.keys.current.Load()
		request = request.Clone(request.Context())
		request.URL.Host = service + "." + region + "." + amazonDomain(region)
		request.Host = request.URL.Host
		request = signer.SignV4(*request, key.AccessKeyID, key.SecretAccessKey, key.SessionToken, region)
	}
	return u.below.RoundTrip(request)
}
