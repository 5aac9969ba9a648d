package store

import "fmt"

func openBucket(c Config, _ location) (*Opened, error) {
	return nil, fmt.Errorf("%w: %s: this build has no S3 store", ErrSettings, c.Location)
}
