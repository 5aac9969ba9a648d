package stores

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/minio/minio-go/v7"
)

// The methods in this file reach the objects without balsa's code, as an administrator's tool would.
// Names are relative to Location.

// Flags returns the flags that tell balsa how to reach the store.
func (s Store) Flags() []string {
	if s.Endpoint == "" {
		return nil
	}
	return []string{"--archive-endpoint", s.Endpoint}
}

// client returns a client of an S3 store, and the prefix of the archive's keys.
func (s Store) client() (client *minio.Client, prefix string, err error) {
	client, err = newClient(strings.TrimPrefix(s.Endpoint, "http://"))
	return client, strings.TrimPrefix(s.Location, "s3://"+bucket+"/") + "/", err
}

// Names returns the names of all objects.
func (s Store) Names(ctx context.Context) (names []string, err error) {
	if s.Endpoint == "" {
		err = fs.WalkDir(os.DirFS(s.Location), ".", func(name string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() {
				names = append(names, name)
			}
			return err
		})
		return names, err
	}
	client, prefix, err := s.client()
	if err != nil {
		return nil, err
	}
	for o := range client.ListObjects(ctx, bucket, minio.ListObjectsOptions{Prefix: prefix, Recursive: true}) {
		if err = errors.Join(err, o.Err); !strings.HasSuffix(o.Key, "/") {
			names = append(names, strings.TrimPrefix(o.Key, prefix))
		}
	}
	return names, err
}

// Get returns the content of an object.
func (s Store) Get(ctx context.Context, name string) ([]byte, error) {
	if s.Endpoint == "" {
		return os.ReadFile(filepath.Join(s.Location, name))
	}
	client, prefix, err := s.client()
	if err != nil {
		return nil, err
	}
	o, err := client.GetObject(ctx, bucket, prefix+name, minio.GetObjectOptions{})
	if err != nil {
		return nil, err
	}
	defer o.Close()
	return io.ReadAll(o)
}

// Put writes an object.
func (s Store) Put(ctx context.Context, name string, content []byte) error {
	if s.Endpoint == "" {
		return os.WriteFile(filepath.Join(s.Location, name), content, 0o600)
	}
	client, prefix, err := s.client()
	if err != nil {
		return err
	}
	_, err = client.PutObject(ctx, bucket, prefix+name, bytes.NewReader(content), int64(len(content)), minio.PutObjectOptions{DisableContentSha256: true})
	return err
}

// Remove deletes an object.
func (s Store) Remove(ctx context.Context, name string) error {
	if s.Endpoint == "" {
		return os.Remove(filepath.Join(s.Location, name))
	}
	client, prefix, err := s.client()
	if err != nil {
		return err
	}
	return client.RemoveObject(ctx, bucket, prefix+name, minio.RemoveObjectOptions{})
}
