package raft

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"

	"github.com/google/btree"
	"go.etcd.io/bbolt"

	"balsa/raft/internal/boltfile"
)

// The buckets of the term store. Earlier releases ignore those that they do not know.
const (
	groupsBucket    = "groups"    // terms, votes and marks; the keys begin with the group's id
	directoryBucket = "directory" // the roster and the stamps
	// checksumBucket has one key, with the checksum of the other buckets and the id of the transaction
	// that wrote it. If a later transaction is the last, an earlier release has changed the file, and the
	// checksum says nothing.
	checksumBucket = "checksum"
	checksumKey    = "all"
)

// stableContent is the content of the term store. It is immutable.
type stableContent struct {
	tree *btree.BTreeG[stableItem]
	sum  uint64 // of keySum over all keys, so a write need not read the others
}

// stableItem is a key from treeKey, with its value.
type stableItem struct{ key, value []byte }

func newStableContent() *stableContent {
	const degree = 16
	less := func(a, b stableItem) bool { return bytes.Compare(a.key, b.key) < 0 }
	return &stableContent{tree: btree.NewG(degree, less)}
}

func treeKey(bucket string, key []byte) []byte {
	return appendTreeKey(make([]byte, 0, len(bucket)+1+len(key)), bucket, key)
}

func appendTreeKey(to []byte, bucket string, key []byte) []byte {
	return append(append(append(to, bucket...), 0), key...)
}

func keySum(treeKey, value []byte) uint64 {
	return uint64(crc32.Update(crc32.Checksum(treeKey, castagnoli), castagnoli, value)) * uint64(2*len(treeKey)+1)
}

func (c *stableContent) get(bucket string, key []byte) ([]byte, bool) {
	item, ok := c.tree.Get(stableItem{key: treeKey(bucket, key)})
	return item.value, ok
}

// each calls f in order for the keys of a bucket that begin with prefix.
func (c *stableContent) each(bucket string, prefix []byte, f func(key, value []byte)) {
	first := treeKey(bucket, prefix)
	c.tree.AscendGreaterOrEqual(stableItem{key: first}, func(item stableItem) bool {
		matches := bytes.HasPrefix(item.key, first)
		if matches {
			f(item.key[len(bucket)+1:], item.value)
		}
		return matches
	})
}

// stableTx collects the changes of one transaction.
type stableTx struct {
	tree    *btree.BTreeG[stableItem]
	sum     uint64
	changed [][]byte // keys of tree
}

// begin may run beside readers, but not beside another begin.
func (c *stableContent) begin() *stableTx { return &stableTx{tree: c.tree.Clone(), sum: c.sum} }

func (tx *stableTx) result() *stableContent { return &stableContent{tx.tree.Clone(), tx.sum} }

func (tx *stableTx) put(bucket string, key, value []byte) {
	k := treeKey(bucket, key)
	if before, ok := tx.tree.ReplaceOrInsert(stableItem{k, bytes.Clone(value)}); ok {
		tx.sum -= keySum(k, before.value)
	}
	tx.sum, tx.changed = tx.sum+keySum(k, value), append(tx.changed, k)
}

func (tx *stableTx) delete(bucket string, key []byte) {
	k := treeKey(bucket, key)
	if before, ok := tx.tree.Delete(stableItem{key: k}); ok {
		tx.sum, tx.changed = tx.sum-keySum(k, before.value), append(tx.changed, k)
	}
}

// putIn sets a key of a group.
func (tx *stableTx) putIn(id stableID, key, value []byte) {
	tx.put(groupsBucket, append(id[:], key...), value)
}

// deleteGroup deletes all keys of a group.
func (tx *stableTx) deleteGroup(id stableID) {
	tx.result().each(groupsBucket, id[:], func(key, _ []byte) { tx.delete(groupsBucket, key) })
}

// keys returns the argument for boltfile.File.Write.
func (tx *stableTx) keys() [][]byte {
	keys := make([][]byte, len(tx.changed))
	for i, k := range tx.changed {
		_, keys[i], _ = bytes.Cut(k, []byte{0})
	}
	return keys
}

// store writes some keys of the tree to bbolt, deletes those that the tree lacks, and writes the checksum.
func (c *stableContent) store(tx *bbolt.Tx, treeKeys [][]byte) error {
	for _, k := range treeKeys {
		name, key, _ := bytes.Cut(k, []byte{0})
		b, err := tx.CreateBucketIfNotExists(name)
		if err != nil {
			return err
		}
		if item, ok := c.tree.Get(stableItem{key: k}); ok {
			err = b.Put(key, item.value)
		} else {
			err = b.Delete(key)
		}
		if err != nil {
			return err
		}
	}
	b, err := tx.CreateBucketIfNotExists([]byte(checksumBucket))
	if err != nil {
		return err
	}
	record := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(tx.ID())), c.sum)
	return b.Put([]byte(checksumKey), sealValue([]byte(checksumKey), record))
}

// stableCheck verifies a term store while it is read.
type stableCheck struct {
	sum                    uint64 // of the keys so far
	transaction, storedSum uint64 // from checksumBucket
	unknown                string // a bucket that this release does not write
	key                    []byte // memory for the treeKey of each key
}

func (c *stableCheck) visit(bucket string, key, value []byte) error {
	switch bucket {
	case checksumBucket:
		record, ok := unsealValue(key, value)
		if !ok || len(record) != 16 {
			return boltfile.Damagef("its checksum is malformed")
		}
		c.transaction, c.storedSum = binary.BigEndian.Uint64(record), binary.BigEndian.Uint64(record[8:])
		return nil
	case groupsBucket:
		if len(key) <= len(stableID{}) {
			return boltfile.Damagef("it has a key of %d bytes", len(key))
		}
	case directoryBucket:
	default:
		c.unknown = bucket
	}
	c.key = appendTreeKey(c.key[:0], bucket, key)
	c.sum += keySum(c.key, value)
	return nil
}

// end reports whether the file has a current checksum, and returns an error if it is damaged.
func (c *stableCheck) end(info boltfile.Info) (sealed bool, err error) {
	switch sealed = c.transaction == info.Transaction; {
	case sealed && c.sum != c.storedSum:
		err = boltfile.Damagef("its checksum does not match")
	case !sealed && c.unknown != "":
		err = boltfile.Damagef("it has a bucket %.40q", c.unknown)
	}
	return sealed, err
}
