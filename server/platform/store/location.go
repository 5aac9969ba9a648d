package store

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path"
	"strings"
	"unicode"

	"github.com/minio/minio-go/v7/pkg/s3utils"
)

const locationForms = "s3://bucket/prefix or the path of a folder"

// location is a parsed Config.Location.
type location struct {
	bucket string // "" for a folder
	path   string // the folder, or the prefix in the bucket without slashes at its ends
}

// CheckLocation returns an error if location cannot be a Config.Location. It does no I/O.
func CheckLocation(location string) error {
	_, err := parseLocation(location)
	return err
}

// FolderOf returns the path of a Config.Location, or "" if that is no folder.
func FolderOf(location string) string {
	if place, err := parseLocation(location); err == nil && place.bucket == "" {
		return place.path
	}
	return ""
}

func parseLocation(text string) (location, error) {
	scheme, rest, isURL := strings.Cut(text, "://")
	scheme = strings.ToLower(scheme)
	switch {
	case text == "":
		return location{}, errors.New("the location is empty: want " + locationForms)
	case isURL && hasUser(rest):
		// The text may have a secret, so the error does not repeat it.
		return location{}, errors.New("the location has a user or a password: " +
			"remove them, and set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	case isURL && strings.ContainsAny(rest, "?#"):
		return location{}, fmt.Errorf("location %q is followed by ? or #: endpoint, region and path style "+
			"are settings of their own", text[:strings.IndexAny(text, "?#")])
	case strings.TrimSpace(text) != text || strings.ContainsFunc(text, unicode.IsControl):
		return location{}, fmt.Errorf("location %q: remove the control characters and the spaces at its ends", text)
	case !isURL:
		return parsePath(text)
	case scheme == "s3":
		return parseBucket(text, rest)
	case scheme == "file":
		u, err := url.Parse(text)
		if err != nil || u.Host != "" && u.Host != "localhost" || u.Path == "" {
			return location{}, fmt.Errorf("location %q: want three slashes and a path, as in file:///mnt/archive", text)
		}
		return location{path: path.Clean(u.Path)}, nil
	}
	return location{}, fmt.Errorf("location %q: %s", text, schemeRemedy(scheme))
}

// hasUser reports whether a URL without its scheme begins with "user@" or "user:password@". A
// secret key may contain slashes.
func hasUser(rest string) bool {
	user, _, found := strings.Cut(rest, "@")
	first, _, hasSlash := strings.Cut(user, "/")
	return found && (!hasSlash || strings.Contains(first, ":"))
}

func schemeRemedy(scheme string) string {
	switch scheme {
	case "http", "https":
		return "want s3://bucket/prefix; the URL of the store is the endpoint, a setting of its own"
	case "gs", "gcs":
		return "for Google Cloud Storage use s3://bucket/prefix, the endpoint https://storage.googleapis.com " +
			"and an HMAC key"
	case "nfs", "smb", "cifs":
		return "mount the share on every node, and name the path of a folder in it"
	}
	return "want " + locationForms
}

func parsePath(text string) (location, error) {
	first, _, _ := strings.Cut(text, "/")
	if strings.Contains(first, ":") { // a mistyped URL such as s3:/bucket, or host:/export
		return location{}, fmt.Errorf("location %q: want %s; mount a share first", text, locationForms)
	}
	if strings.HasPrefix(first, "~") {
		return location{}, fmt.Errorf("location %q: only a shell expands ~, so write the whole path", text)
	}
	return location{path: path.Clean(text)}, nil
}

func parseBucket(text, rest string) (location, error) {
	bucket, prefix, _ := strings.Cut(rest, "/")
	if bucket == "" {
		return location{}, fmt.Errorf("location %q has no bucket: want s3://bucket/prefix", text)
	}
	if strings.Contains(bucket, ":") || s3utils.CheckValidBucketName(bucket) != nil {
		return location{}, fmt.Errorf("location %q: %q is not the name of a bucket: want 3 to 63 letters, digits, "+
			"dots and hyphens; the host of the store is the endpoint, a setting of its own", text, bucket)
	}
	prefix = strings.Join(strings.FieldsFunc(prefix, func(r rune) bool { return r == '/' }), "/")
	if prefix != "" && (!fs.ValidPath(prefix) || prefix == ".") {
		return location{}, fmt.Errorf("location %q: want a prefix in UTF-8 without . or .. as a part", text)
	}
	return location{bucket: bucket, path: prefix}, nil
}
