package catalog

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"balsa/log/batch"
)

// Segment is a run of committed entries in one object of the store. Replicas roll their files at
// different offsets, so it need not match a file.
type Segment struct {
	Object
	Next         batch.Offset // the offset after its last record
	MaxTimestamp int64        // ms since 1970; batch.NoTimestamp if no record has one
	Uploaded     int64        // ms since 1970
	Bytes        int64        // of its chunks; the table follows them
	TableBytes   uint32
	Checksum     uint32 // of the table
}

// Time returns the time from which retention counts, in ms since 1970.
func (s *Segment) Time() int64 {
	if s.MaxTimestamp >= 0 {
		return s.MaxTimestamp
	}
	return s.Uploaded
}

// Object identifies the object of a segment within its partition.
type Object struct {
	Base  batch.Offset
	Nonce uint64      // random, so that no upload overwrites another
	Epoch batch.Epoch // of the leader that uploaded it
}

const objectSuffix = ".segment"

// Name returns the object's name in the folder of its partition.
func (o Object) Name() string {
	return fmt.Sprintf("%020d-%d-%016x%s", o.Base, o.Epoch, o.Nonce, objectSuffix)
}

// ParseObject is the inverse of Name. It also accepts further suffixes, which the remains of an
// unfinished upload to a folder have.
func ParseObject(name string) (o Object, ok bool) {
	stem, _, _ := strings.Cut(name, objectSuffix)
	if _, err := fmt.Sscanf(stem, "%d-%d-%x", &o.Base, &o.Epoch, &o.Nonce); err != nil {
		return Object{}, false
	}
	return o, strings.HasPrefix(name, o.Name())
}

// Root is the folder of the store that has the segments of all topics.
const Root = "segments"

// TopicFolder returns the folder of a topic. It is named by the id, because a new topic may have
// the name of a deleted one.
func TopicFolder(topic [16]byte) string { return Root + "/" + hex.EncodeToString(topic[:]) }

// ParseTopicFolder returns the topic of a folder in Root.
func ParseTopicFolder(name string) (topic [16]byte, ok bool) {
	id, err := hex.DecodeString(strings.TrimSuffix(name, "/"))
	if err != nil || len(id) != len(topic) {
		return topic, false
	}
	return [16]byte(id), true
}

// Folder is the folder of a partition's objects.
type Folder string

// FolderOf returns the folder of a partition.
func FolderOf(topic [16]byte, partition int32) Folder {
	return Folder(TopicFolder(topic) + "/" + strconv.Itoa(int(partition)))
}

// Path returns the name of an object in the store.
func (f Folder) Path(o Object) string { return string(f) + "/" + o.Name() }
