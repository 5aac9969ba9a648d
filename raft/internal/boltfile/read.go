// Package boltfile keeps a damaged bbolt file away from bbolt.
//
// bbolt trusts every page but its first two. Damage makes it panic, fault, recurse without end, or
// silently go back by one transaction. So Read parses a file without bbolt, and File checks the pages
// of a write before bbolt sees them. Only the structure is checked: values need their own checksums.
package boltfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"io/fs"
	"os"
	"slices"
	"sync"

	"balsa/internal/diskerr"
)

// ErrDamaged means that a file has lost some of its content.
var ErrDamaged = errors.New("damaged")

// ErrEmpty means that a file is missing, or has no bytes. It wraps ErrDamaged.
var ErrEmpty = fmt.Errorf("%w: it is empty or missing", ErrDamaged)

// Damagef returns an error that wraps ErrDamaged.
func Damagef(format string, args ...any) error {
	return fmt.Errorf("%w: %w", ErrDamaged, fmt.Errorf(format, args...))
}

// Version 2 of bbolt's format. Numbers have the byte order of the machine.
const (
	magic      = 0xED0CDAED
	headerLen  = 16 // of a page: id, flags, count, overflow
	elementLen = 16
	bucketLen  = 16 // of a bucket's value: root page, sequence
	metaLen    = 64
	noFreelist = 1<<64 - 1

	branchPage   = 0x01
	leafPage     = 0x02
	freelistPage = 0x10
	bucketFlag   = 0x01
)

// Visit gets the keys of each bucket in order. It must neither change the bytes nor keep them. Its error ends
// the read.
type Visit func(bucket string, key, value []byte) error

// Info describes a file whose content is complete.
type Info struct {
	Transaction uint64 // bbolt's id of the last one
	Bytes       int64  // that were read
	// Flaw is damage that has destroyed no content. bbolt must not open the file all the same.
	Flaw error
}

// Read checks the structure of a file, and passes its content to visit. It changes nothing. Buckets
// must not be nested.
func Read(path string, visit Visit) (Info, error) {
	f, err := os.Open(path) //nolint:forbidigo // bbolt keeps its files outside log/vfs
	if errors.Is(err, fs.ErrNotExist) {
		return Info{}, ErrEmpty
	}
	if err != nil {
		return Info{}, asDamage(err)
	}
	info, err := read(f, nil, visit)
	return info, errors.Join(err, f.Close())
}

// asDamage returns ErrDamaged in place of an error by which the file system calls a file unreadable.
func asDamage(err error) error {
	if diskerr.IsUnreadable(err) {
		return Damagef("%s", err.Error())
	}
	return err
}

// reader is one pass over a file.
type reader struct {
	Info
	meta
	file  *os.File
	size  uint64
	keys  [][]byte // sorted; if not nil, only the pages on the way to these keys, and their neighbours, are read
	visit Visit    // may be nil
	used  map[uint64]bool
	spare *spareBuffers
}

// buffers has the memory for one page.
type buffers struct {
	page     []byte
	elements []element
}

// spareBuffers are the unused buffers of one pass, which needs only as many as the tree is deep.
type spareBuffers []*buffers

// sparePool hands them on to the next pass, so that the check before each write allocates no pages.
var sparePool = sync.Pool{New: func() any { return &spareBuffers{} }}

func (s *spareBuffers) get() *buffers {
	if len(*s) == 0 {
		return &buffers{}
	}
	last := (*s)[len(*s)-1]
	*s = (*s)[:len(*s)-1]
	return last
}

func (s *spareBuffers) put(b *buffers) { *s = append(*s, b) }

func read(f *os.File, keys [][]byte, visit Visit) (Info, error) {
	stat, err := f.Stat()
	if err != nil {
		return Info{}, asDamage(err)
	}
	if stat.Size() == 0 {
		return Info{}, ErrEmpty
	}
	r := &reader{file: f, size: uint64(stat.Size()), keys: keys, visit: visit, used: map[uint64]bool{}}
	r.spare = sparePool.Get().(*spareBuffers)
	defer sparePool.Put(r.spare)
	if err := r.readMeta(); err != nil {
		return Info{}, err
	}
	if err := r.tree("", r.root, nil, nil); err != nil {
		return Info{}, err
	}
	if r.pages*r.pageSize > r.size {
		r.Flaw = Damagef("it ends before its page %d", r.pages-1)
	}
	err = r.checkFreelist()
	return r.Info, err
}

// bytesAt uses the memory of b, which may be nil.
func (r *reader) bytesAt(b []byte, offset, n uint64) ([]byte, error) {
	if offset+n > r.size {
		return nil, Damagef("it ends at byte %d, but needs %d", r.size, offset+n)
	}
	b = slices.Grow(b[:0], int(n))[:n]
	if _, err := io.ReadFull(io.NewSectionReader(r.file, int64(offset), int64(n)), b); err != nil {
		return nil, Damagef("byte %d cannot be read: %s", offset, err.Error())
	}
	r.Bytes += int64(n)
	return b, nil
}

// meta is the content of one of the first two pages. Transactions overwrite them in turn.
type meta struct {
	pageSize, root, freelist, pages, transaction uint64
}

func parseMeta(b []byte) (m meta, valid bool) {
	sum := fnv.New64a()
	sum.Write(b[:metaLen-8])
	m = meta{
		pageSize: u32(b[8:]), root: u64(b[16:]), freelist: u64(b[32:]), pages: u64(b[40:]), transaction: u64(b[48:]),
	}
	return m, u32(b) == magic && sum.Sum64() == u64(b[metaLen-8:]) && m.pageSize >= 512
}

// readMeta finds the last transaction. bbolt ignores an invalid page, and so may forget a vote.
func (r *reader) readMeta() error {
	first, err := r.bytesAt(nil, headerLen, metaLen)
	if err != nil {
		return err
	}
	m0, valid0 := parseMeta(first)
	if !valid0 {
		m0.pageSize = uint64(os.Getpagesize())
	}
	second, err := r.bytesAt(nil, m0.pageSize+headerLen, metaLen)
	if err != nil {
		return err
	}
	switch m1, valid1 := parseMeta(second); {
	case valid0 && valid1 && m0.transaction > m1.transaction:
		r.meta = m0
	case valid0 && valid1:
		r.meta = m1
	case valid0 && precedes(second, m0):
		r.meta, r.Flaw = m0, Damagef("page 1 has a wrong checksum")
	case valid1 && precedes(first, m1):
		r.meta, r.Flaw = m1, Damagef("page 0 has a wrong checksum")
	case valid0:
		return Damagef("page 1 has a wrong checksum, and may have had the last write")
	case valid1:
		return Damagef("page 0 has a wrong checksum, and may have had the last write")
	default:
		return Damagef("its first two pages have wrong checksums")
	}
	r.Transaction = r.transaction
	return nil
}

// precedes reports whether an invalid page is that of the transaction before a valid one. It must say
// so, and the damage must not be that very number.
func precedes(invalid []byte, valid meta) bool {
	asLater := bytes.Clone(invalid)
	binary.NativeEndian.PutUint64(asLater[48:], valid.transaction+1)
	_, isLater := parseMeta(asLater)
	return u64(invalid[48:])+1 == valid.transaction && !isLater
}

// page returns a page with its overflow. No page may be used twice, so the tree has no cycle. It uses
// the memory of b, which may be nil.
func (r *reader) page(b []byte, id uint64) ([]byte, error) {
	if id < 2 || id >= r.pages {
		return nil, Damagef("it refers to page %d of %d", id, r.pages)
	}
	b, err := r.bytesAt(b, id*r.pageSize, r.pageSize)
	if err != nil {
		return nil, err
	}
	last := id + u32(b[12:])
	if u64(b) != id || last >= r.pages {
		return nil, Damagef("page %d has a wrong header", id)
	}
	for one := id; one <= last; one++ {
		if r.used[one] {
			return nil, Damagef("page %d is used twice", one)
		}
		r.used[one] = true
	}
	if last == id {
		return b, nil
	}
	return r.bytesAt(b, id*r.pageSize, (last-id+1)*r.pageSize)
}

// element is a key of a page, with a value or a child page.
type element struct {
	key, value   []byte
	flags, child uint64
}

// parseElements returns the elements of a branch or a leaf, and where they end. bbolt writes them without
// gaps, which shows most wrong counts and sizes. It uses the memory of spare, which may be nil.
func parseElements(spare []element, page []byte) (elements []element, end uint64, ok bool) {
	if len(page) < headerLen {
		return nil, 0, false
	}
	flags, count := u16(page[8:]), u16(page[10:])
	end = headerLen + count*elementLen
	if end > uint64(len(page)) || flags != leafPage && (flags != branchPage || count == 0) {
		return nil, 0, false
	}
	elements = slices.Grow(spare[:0], int(count))[:count]
	clear(elements)
	for i := range elements {
		at, e := uint64(headerLen+i*elementLen), &elements[i]
		b := page[at:]
		var position, keyLen, valueLen uint64
		if flags == leafPage {
			e.flags, position, keyLen, valueLen = u32(b), u32(b[4:]), u32(b[8:]), u32(b[12:])
		} else {
			position, keyLen, e.child = u32(b), u32(b[4:]), u64(b[8:])
		}
		if at+position != end || keyLen == 0 || end+keyLen+valueLen > uint64(len(page)) {
			return nil, 0, false
		}
		e.key, e.value = page[end:end+keyLen], page[end+keyLen:end+keyLen+valueLen]
		if end += keyLen + valueLen; i > 0 && bytes.Compare(elements[i-1].key, e.key) >= 0 {
			return nil, 0, false
		}
	}
	// A page whose count was cleared still has its first element.
	rest := page[end:min(end+elementLen, uint64(len(page)))]
	return elements, end, count > 0 || !slices.ContainsFunc(rest, func(b byte) bool { return b != 0 })
}

// tree reads a page and those below it. Its keys must begin with first, and stay below limit, unless
// these are nil. The bucket "" has the other buckets.
func (r *reader) tree(bucket string, id uint64, first, limit []byte) error {
	own := r.spare.get()
	defer r.spare.put(own)
	page, err := r.page(own.page, id)
	if err != nil {
		return err
	}
	elements, end, ok := parseElements(own.elements, page)
	own.page, own.elements = page, elements
	n := len(elements)
	if !ok || end+r.pageSize < uint64(len(page)) || first != nil && (n == 0 || !bytes.Equal(elements[0].key, first)) ||
		limit != nil && bytes.Compare(elements[n-1].key, limit) >= 0 {
		return Damagef("page %d is malformed", id)
	}
	if u16(page[8:]) == leafPage {
		return r.leaf(bucket, elements)
	}
	for i, e := range elements {
		below := limit
		if i+1 < n {
			below = elements[i+1].key
		}
		if bucket == "" || r.wants(elements, i, limit) {
			if err := r.tree(bucket, e.child, e.key, below); err != nil {
				return err
			}
		}
	}
	return nil
}

// wants reports whether one of r.keys leads to a child of a branch, or to one beside it: after a deletion
// bbolt may merge the two. The first child also gets the lower keys. limit is that of the branch.
func (r *reader) wants(children []element, child int, limit []byte) bool {
	if r.keys == nil {
		return true
	}
	var first []byte
	if child > 1 {
		first = children[child-1].key
	}
	if child+2 < len(children) {
		limit = children[child+2].key
	}
	i, _ := slices.BinarySearchFunc(r.keys, first, bytes.Compare)
	return i < len(r.keys) && (limit == nil || bytes.Compare(r.keys[i], limit) < 0)
}

func (r *reader) leaf(bucket string, elements []element) error {
	for _, e := range elements {
		var err error
		switch {
		case bucket == "" && e.flags == bucketFlag && len(e.value) >= bucketLen:
			err = r.bucket(string(e.key), e.value)
		case bucket == "" || e.flags != 0:
			err = Damagef("key %.40q is malformed", e.key)
		case r.visit != nil:
			err = r.visit(bucket, e.key, e.value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// bucket reads a bucket. A small one has its only page in its value.
func (r *reader) bucket(name string, value []byte) error {
	root, page := u64(value), value[bucketLen:]
	if root != 0 && len(page) == 0 {
		return r.tree(name, root, nil, nil)
	}
	elements, end, ok := parseElements(nil, page)
	if !ok || root != 0 || end != uint64(len(page)) || u64(page) != 0 || u16(page[8:]) != leafPage {
		return Damagef("bucket %.40q is malformed", name)
	}
	return r.leaf(name, elements)
}

// checkFreelist checks the list of free pages. A list that cannot be read is only a flaw. A page that is both
// free and used is worse: the tree may refer to an outdated page.
func (r *reader) checkFreelist() error {
	if r.freelist == noFreelist {
		return nil
	}
	own := r.spare.get()
	defer r.spare.put(own)
	page, err := r.page(own.page, r.freelist)
	if err != nil {
		r.Flaw = err
		return nil
	}
	flaw := Damagef("page %d, the list of free pages, is malformed", r.freelist)
	count, ids := u16(page[10:]), page[headerLen:]
	if count == 0xFFFF {
		count, ids = u64(ids), ids[8:]
	}
	if u16(page[8:]) != freelistPage || count > uint64(len(ids)/8) {
		r.Flaw = flaw
		return nil
	}
	before := uint64(1)
	for i := range count {
		id := u64(ids[8*i:])
		if id <= before || id >= r.pages {
			r.Flaw = flaw
			return nil
		}
		if before = id; r.used[id] {
			return Damagef("page %d is both used and free", id)
		}
	}
	return nil
}

func u16(b []byte) uint64 { return uint64(binary.NativeEndian.Uint16(b)) }
func u32(b []byte) uint64 { return uint64(binary.NativeEndian.Uint32(b)) }
func u64(b []byte) uint64 { return binary.NativeEndian.Uint64(b) }
