package extractfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/bits"
	"slices"
	"sync"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// ErrUnreadable is wrapped by every error of a Reader. It is not a *vfs.CorruptError, because no data
// is lost.
var ErrUnreadable = errors.New("the file of an extract is unreadable")

const (
	// A subtree of up to this size is read whole, by a search and by a scan.
	searchBytes, scanBytes = 4 << 10, 256 << 10
	maxNodeBytes           = (groupRecords + 1) * tlog.MaxRecordBytes
)

// A Reader keeps the nodes that it has searched, so use one per proof. It is safe for concurrent use.
type Reader struct {
	file io.ReaderAt
	mu   sync.Mutex
	root node
}

// A node is the root of a subtree.
type node struct {
	offset, bytes, nodeBytes uint64
	first, count             uint64 // its ordinals
	hash                     merkle.Hash
	data                     []byte // of the subtree, if it has been read whole

	// load sets either records, or children and split.
	records  [][]byte
	children *[2]node
	split    version
}

// Open returns a reader of a file with size bytes, which must have that many records and that root.
func Open(file io.ReaderAt, size, count uint64, root merkle.Hash) (*Reader, error) {
	r := &Reader{file: file}
	trailer, err := r.read(size-trailerBytes, trailerBytes)
	if err != nil {
		return nil, err
	}
	r.root = node{bytes: size - trailerBytes, nodeBytes: uint64(binary.BigEndian.Uint32(trailer)), count: count, hash: root}
	if err := r.load(&r.root, searchBytes); err != nil {
		return nil, err
	}
	return r, r.root.verify()
}

func (r *Reader) read(offset, n uint64) ([]byte, error) {
	b := make([]byte, n)
	if got, err := r.file.ReadAt(b, int64(offset)); got < len(b) {
		return nil, fmt.Errorf("%w: %v", ErrUnreadable, err)
	}
	return b, nil
}

// load decodes n, unless that was done before.
func (r *Reader) load(n *node, wholeBytes uint64) (err error) {
	if n.records != nil || n.children != nil {
		return nil
	}
	if n.nodeBytes < crc32.Size || n.nodeBytes > min(n.bytes, maxNodeBytes) {
		return ErrUnreadable
	}
	b, below := n.data, n.bytes-n.nodeBytes
	if b == nil && n.bytes <= wholeBytes {
		b, err = r.read(n.offset, n.bytes)
		n.data = b
	} else if b == nil {
		b, err = r.read(n.offset+below, n.nodeBytes)
	}
	if err != nil {
		return err
	}
	body, sum := b[uint64(len(b))-n.nodeBytes:len(b)-crc32.Size], b[len(b)-crc32.Size:]
	if crc32.Checksum(body, castagnoli) != binary.BigEndian.Uint32(sum) || !n.decode(wire.NewDecoder(body)) {
		n.records, n.children = nil, nil
		return ErrUnreadable
	}
	return nil
}

func (n *node) decode(d wire.Decoder) bool {
	if n.count <= groupRecords {
		n.records = make([][]byte, n.count)
		for i := range n.records {
			record := d.Take(d.Uvarint())
			d.FailIf(len(record) < 20 || len(record) < 20+int(binary.BigEndian.Uint16(record[18:])))
			n.records[i] = record
		}
		return d.Done()
	}
	below, half := n.bytes-n.nodeBytes, uint64(1)<<(bits.Len64(n.count-1)-1)
	left := node{offset: n.offset, bytes: d.Uvarint(), nodeBytes: d.Uvarint(), first: n.first, count: half}
	right := node{offset: n.offset + left.bytes, bytes: below - left.bytes, nodeBytes: d.Uvarint(), first: n.first + half, count: n.count - half}
	d.Copy(left.hash[:])
	d.Copy(right.hash[:])
	n.split = (version{seq: d.Uvarint(), key: d.Take(d.Uvarint())})
	if left.bytes > below {
		return false
	}
	if n.data != nil {
		left.data, right.data = n.data[:left.bytes], n.data[left.bytes:below]
	}
	n.children = &[2]node{left, right}
	return d.Done()
}

// verify checks a loaded node against its hash.
func (n *node) verify() error {
	if c := n.children; (c != nil && merkle.NodeHash(c[0].hash, c[1].hash) == n.hash) || (c == nil && rootOf(n.records) == n.hash) {
		return nil
	}
	return ErrUnreadable
}

func rootOf(records [][]byte) merkle.Hash {
	var leaves [groupRecords]merkle.Hash
	for i, record := range records {
		leaves[i] = merkle.LeafHash(record)
	}
	return merkle.RootOf(leaves[:len(records)])
}

// descend returns the node of records that goesLeft leads to.
func (r *Reader) descend(goesLeft func(*node) bool) (*node, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for n := &r.root; ; {
		switch err := r.load(n, searchBytes); {
		case err != nil || n.children == nil:
			return n, err
		case goesLeft(n):
			n = &n.children[0]
		default:
			n = &n.children[1]
		}
	}
}

// Search returns the ordinal of the newest version of key with seq <= maxSeq, or the ordinal that this
// version would have.
func (r *Reader) Search(key []byte, maxSeq uint64) (uint64, error) {
	want := version{key, maxSeq}
	n, err := r.descend(func(n *node) bool { return want.compare(n.split) < 0 })
	if err != nil {
		return 0, err
	}
	i := uint64(0)
	for i < n.count && versionOf(n.records[i]).compare(want) < 0 {
		i++
	}
	return n.first + i, nil
}

// At returns the record at an ordinal, which must exist.
func (r *Reader) At(ordinal uint64) ([]byte, error) {
	n, err := r.descend(func(n *node) bool { return ordinal < n.children[1].first })
	if err != nil {
		return nil, err
	}
	return n.records[ordinal-n.first], nil
}

// MultiProof returns the merkle.MultiProof of ordinals, which must ascend and exist. It does not verify it.
func (r *Reader) MultiProof(ordinals []uint64) ([]merkle.Hash, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.appendProof(nil, &r.root, ordinals)
}

func (r *Reader) appendProof(proof []merkle.Hash, n *node, ordinals []uint64) (_ []merkle.Hash, err error) {
	if len(ordinals) == 0 {
		return append(proof, n.hash), nil
	}
	if err := r.load(n, searchBytes); err != nil || uint64(len(ordinals)) == n.count {
		return proof, err
	}
	if n.children == nil {
		within := make([]uint64, 0, groupRecords)
		for _, ordinal := range ordinals {
			within = append(within, ordinal-n.first)
		}
		hashes, err := merkle.MultiProof(within, n.count, func(level uint, i uint64) (merkle.Hash, error) {
			return rootOf(n.records[i<<level : (i+1)<<level]), nil
		})
		return append(proof, hashes...), err
	}
	left, _ := slices.BinarySearch(ordinals, n.children[1].first)
	if proof, err = r.appendProof(proof, &n.children[0], ordinals[:left]); err != nil {
		return nil, err
	}
	return r.appendProof(proof, &n.children[1], ordinals[left:])
}

// Scan returns all records, verified against the root. It keeps no nodes, and must not run beside a search.
func (r *Reader) Scan() Source {
	stack := []node{r.root}
	var records [][]byte
	return func() (record []byte, _ error) {
		for len(records) == 0 {
			if len(stack) == 0 {
				return nil, nil
			}
			n := stack[len(stack)-1]
			if err := errors.Join(r.load(&n, scanBytes), n.verify()); err != nil {
				return nil, err
			}
			stack, records = stack[:len(stack)-1], n.records
			if n.children != nil {
				stack = append(stack, n.children[1], n.children[0])
			}
		}
		record, records = records[0], records[1:]
		return record, nil
	}
}
