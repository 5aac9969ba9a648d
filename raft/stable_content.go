package raft

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"

	iradix "github.com/hashicorp/go-immutable-radix"
	"go.etcd.io/bbolt"

	"balsa/internal/boltfile"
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
	tree *iradix.Tree // see treeKey
	sum  uint64       // of keySum over all keys, so a write need not read the others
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
	value, ok := c.tree.Get(treeKey(bucket, key))
	if !ok {
		return nil, false
	}
	return value.([]byte), true
}

// each calls f in order for the keys of a bucket that begin with prefix.
func (c *stableContent) each(bucket string, prefix []byte, f func(key, value []byte)) {
	c.tree.Root().WalkPrefix(treeKey(bucket, prefix), func(k []byte, v any) bool {
		f(k[len(bucket)+1:], v.([]byte))
		return false
	})
}

// stableTx collects the changes of one transaction.
type stableTx struct {
	tree    *iradix.Txn
	sum     uint64
	changed [][]byte // keys of tree
}

func (c *stableContent) begin() *stableTx { return &stableTx{tree: c.tree.Txn(), sum: c.sum} }

func (tx *stableTx) result() *stableContent { return &stableContent{tx.tree.CommitOnly(), tx.sum} }

func (tx *stableTx) put(bucket string, key, value []byte) {
	k := treeKey(bucket, key)
	if before, ok := tx.tree.Insert(k, bytes.Clone(value)); ok {
		tx.sum -= keySum(k, before.([]byte))
	}
	tx.sum, tx.changed = tx.sum+keySum(k, value), append(tx.changed, k)
}

func (tx *stableTx) delete(bucket string, key []byte) {
	k := treeKey(bucket, key)
	if before, ok := tx.tree.Delete(k); ok {
		tx.sum, tx.changed = tx.sum-keySum(k, before.([]byte)), append(tx.changed, k)
	}
}

func (tx *stableTx) deleteGroup(id GroupID) {
	tx.result().each(groupsBucket, id.appendTo(nil), func(key, _ []byte) { tx.delete(groupsBucket, key) })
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
		if value, ok := c.tree.Get(k); ok {
			err = b.Put(key, value.([]byte))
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
		if len(key) <= groupIDLen {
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
