package store

import (
	"fmt"
	"slices"

	"balsa/log/vfs"
)

// Config says where a store is.
type Config struct {
	// Location is s3://bucket/prefix, or the path of a folder, with or without file://.
	Location string
	// Endpoint is the URL of an S3 store other than Amazon's; a bare host means https. Endpoint and
	// Region fall back on the environment variables of the AWS tools, and then on their profile.
	Endpoint, Region string
	// FollowRegion makes Region a first guess: if the store names another one, that is used.
	FollowRegion bool
	// Profile names a profile of the AWS tools. It replaces all their environment variables that
	// give credentials, an endpoint or a region.
	Profile string
	// PathStyle puts the bucket into the path of a URL instead of its host. It is automatic if the
	// endpoint is an IP address or localhost.
	PathStyle bool
	// KeyFile is an identity file of age. If it is set, all objects are encrypted.
	KeyFile string
	// FS is the file system of a folder. Nil means the operating system's.
	FS vfs.FS
}

// Opened is a store that is ready for use. It encrypts if it has a key. It needs no closing.
type Opened struct {
	Store
	// Plain is the same place without encryption.
	Plain Store
	// Key is a short fingerprint of the public key that encrypts, or "" without a key.
	Key string
	// Location is the normalised place, without secrets: an absolute path, "s3://bucket/prefix", or
	// "s3://bucket/prefix at host:port" for a store other than Amazon's. It is "" after Wrap.
	Location string

	counters *counters
	key      *key    // nil without encryption
	bucket   *bucket // nil unless the store is S3
	folder   *folder // nil unless the store is a folder

	backend Backend
}

// Open returns the store that c describes. It reads the key file, but makes no request. Every error
// is an ErrSettings.
func Open(c Config) (*Opened, error) {
	place, err := parseLocation(c.Location)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSettings, err)
	}
	if place.bucket != "" {
		return openBucket(c, place)
	}
	f, err := newFolder(c.FS, place.path)
	if err != nil {
		return nil, err
	}
	o, err := Wrap(f, c.KeyFile)
	if err != nil {
		return nil, err
	}
	o.Location, o.folder = f.top, f
	return o, nil
}

// Wrap adds counting to a store, and encryption if keyFile is not "".
func Wrap(s Backend, keyFile string) (*Opened, error) {
	c := new(counters)
	return newOpened(counted{s, c}, c, keyFile)
}

func newOpened(s Backend, c *counters, keyFile string) (*Opened, error) {
	o := &Opened{Store: checked{s}, Plain: checked{s}, counters: c, backend: s}
	if keyFile == "" {
		return o, nil
	}
	k, err := readKey(keyFile)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSettings, err)
	}
	o.Store, o.Key, o.key = checked{newEncrypted(o.Plain, k)}, k.fingerprint, k
	return o, nil
}

// Anchor names an object that the store has and keeps. While a folder lacks it, the folder takes no
// other object and reports none as missing: those requests fail with ErrSettings. Anchor does
// nothing for S3, because a bucket cannot be unmounted. The name "" removes the anchor.
func (o *Opened) Anchor(name string) {
	switch {
	case o.folder == nil:
	case name == "":
		o.folder.anchor.Store(nil)
	default:
		o.folder.anchor.Store(&name)
	}
}

// Notices returns sentences about things that work, but that the operator should change. It makes
// no request. A notice appears when an answer of the store has shown its cause.
func (o *Opened) Notices() []string {
	var notices []string
	if o.bucket != nil {
		notices = append(notices, o.bucket.versionsNotice(), o.bucket.keys.notice())
	}
	return slices.DeleteFunc(notices, func(notice string) bool { return notice == "" })
}

// Counts returns the requests and bytes since Open, those of Plain included.
func (o *Opened) Counts() Counts { return o.counters.load() }
