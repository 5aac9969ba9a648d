package termstore

import (
	"bytes"
	"encoding/binary"

	"github.com/google/btree"
	"go.etcd.io/bbolt"

	"balsa/raft/internal/boltfile"
)

// The buckets of the term store.
const (
	groupsBucket    = "groups"    // terms, votes and marks; the keys begin with the group's id
	directoryBucket = "directory" // the roster and the stamps
	// checksumBucket has one key, with the checksum of the other buckets and the id of the transaction
	// that wrote it. If a later transaction is the last, the checksum says nothing.
	checksumBucket = "checksum"
	checksumKey    = "all"
)

// content is the content of the term store. It is immutable.
type content struct {
	tree *btree.BTreeG[item]
	sum  uint64 // of keySum over all keys, so a write need not read the others
}

// item is a key from treeKey, with its value.
type item struct{ key, value []byte }

func newContent() *content {
	const degree = 16
	less := func(a, b item) bool { return bytes.Compare(a.key, b.key) < 0 }
	return &content{tree: btree.NewG(degree, less)}
}

func treeKey(bucket string, key []byte) []byte {
	return appendTreeKey(make([]byte, 0, len(bucket)+1+len(key)), bucket, key)
}

func appendTreeKey(to []byte, bucket string, key []byte) []byte {
	return append(append(append(to, bucket...), 0), key...)
}

func keySum(treeKey, value []byte) uint64 {
	return uint64(boltfile.Sum(treeKey, value)) * uint64(2*len(treeKey)+1)
}

func (c *content) get(bucket string, key []byte) ([]byte, bool) {
	item, ok := c.tree.Get(item{key: treeKey(bucket, key)})
	return item.value, ok
}

// each calls f in order for the keys of a bucket that begin with prefix.
func (c *content) each(bucket string, prefix []byte, f func(key, value []byte)) {
	first := treeKey(bucket, prefix)
	c.tree.AscendGreaterOrEqual(item{key: first}, func(item item) bool {
		matches := bytes.HasPrefix(item.key, first)
		if matches {
			f(item.key[len(bucket)+1:], item.value)
		}
		return matches
	})
}

// Tx collects the changes of one transaction.
type Tx struct {
	tree    *btree.BTreeG[item]
	sum     uint64
	changed [][]byte // keys of tree
}

// begin may run beside readers, but not beside another begin.
func (c *content) begin() *Tx { return &Tx{tree: c.tree.Clone(), sum: c.sum} }

func (tx *Tx) result() *content { return &content{tx.tree.Clone(), tx.sum} }

func (tx *Tx) put(bucket string, key, value []byte) {
	k := treeKey(bucket, key)
	if before, ok := tx.tree.ReplaceOrInsert(item{k, bytes.Clone(value)}); ok {
		tx.sum -= keySum(k, before.value)
	}
	tx.sum, tx.changed = tx.sum+keySum(k, value), append(tx.changed, k)
}

func (tx *Tx) delete(bucket string, key []byte) {
	k := treeKey(bucket, key)
	if before, ok := tx.tree.Delete(item{key: k}); ok {
		tx.sum, tx.changed = tx.sum-keySum(k, before.value), append(tx.changed, k)
	}
}

// Put sets a key of a group.
func (tx *Tx) Put(id ID, key, value []byte) {
	tx.put(groupsBucket, append(id[:], key...), value)
}

// DeleteGroup deletes all keys of a group.
func (tx *Tx) DeleteGroup(id ID) {
	tx.result().each(groupsBucket, id[:], func(key, _ []byte) { tx.delete(groupsBucket, key) })
}

// keys returns the argument for boltfile.File.Write.
func (tx *Tx) keys() [][]byte {
	keys := make([][]byte, len(tx.changed))
	for i, k := range tx.changed {
		_, keys[i], _ = bytes.Cut(k, []byte{0})
	}
	return keys
}

// store writes some keys of the tree to bbolt, deletes those that the tree lacks, and writes the checksum.
func (c *content) store(tx *bbolt.Tx, treeKeys [][]byte) error {
	for _, k := range treeKeys {
		name, key, _ := bytes.Cut(k, []byte{0})
		b, err := tx.CreateBucketIfNotExists(name)
		if err != nil {
			return err
		}
		if item, ok := c.tree.Get(item{key: k}); ok {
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
	return b.Put([]byte(checksumKey), boltfile.Seal([]byte(checksumKey), record))
}

// verifier verifies a term store while it is read.
type verifier struct {
	sum                    uint64 // of the keys so far
	transaction, storedSum uint64 // from checksumBucket
	unknown                string // a bucket that this release does not write
	key                    []byte // memory for the treeKey of each key
}

func (c *verifier) visit(bucket string, key, value []byte) error {
	switch bucket {
	case checksumBucket:
		record, ok := boltfile.Unseal(key, value)
		if !ok || len(record) != 16 {
			return boltfile.Damagef("its checksum is malformed")
		}
		c.transaction, c.storedSum = binary.BigEndian.Uint64(record), binary.BigEndian.Uint64(record[8:])
		return nil
	case groupsBucket:
		if len(key) <= len(ID{}) {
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
func (c *verifier) end(info boltfile.Info) (sealed bool, err error) {
	switch sealed = c.transaction == info.Transaction; {
	case sealed && c.sum != c.storedSum:
		err = boltfile.Damagef("its checksum does not match")
	case !sealed && c.unknown != "":
		err = boltfile.Damagef("it has a bucket %.40q", c.unknown)
	}
	return sealed, err
}
