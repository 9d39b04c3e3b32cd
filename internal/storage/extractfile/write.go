package extractfile

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"io"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/merkle"
)

const (
	groupRecords = 4
	trailerBytes = 4
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// A Source returns canonical records by key and then newest first, and nil after the last. The records
// stay valid.
type Source func() ([]byte, error)

// A version is the position of a record in that order.
type version struct {
	key []byte
	seq uint64
}

func versionOf(record []byte) version {
	return version{record[20:][:binary.BigEndian.Uint16(record[18:])], binary.BigEndian.Uint64(record[2:])}
}

func (a version) compare(b version) int {
	return cmp.Or(bytes.Compare(a.key, b.key), cmp.Compare(b.seq, a.seq))
}

// Compare orders two canonical records as a Source does.
func Compare(a, b []byte) int { return versionOf(a).compare(versionOf(b)) }

// Merge returns the records of all sources, of which there must be at least one.
func Merge(sources []Source) Source {
	if len(sources) == 1 {
		return sources[0]
	}
	halves := [2]Source{Merge(sources[:len(sources)/2]), Merge(sources[len(sources)/2:])}
	var heads [2][]byte
	var isLoaded [2]bool
	return func() (_ []byte, err error) {
		for i := range heads {
			if !isLoaded[i] {
				if heads[i], err = halves[i](); err != nil {
					return nil, err
				}
				isLoaded[i] = true
			}
		}
		i := 0
		if heads[0] == nil || (heads[1] != nil && Compare(heads[1], heads[0]) < 0) {
			i = 1
		}
		isLoaded[i] = heads[i] == nil
		return heads[i], nil
	}
}

// A subtree has been written, and has no parent yet.
type subtree struct {
	count, bytes, nodeBytes uint64
	hash                    merkle.Hash
	first                   version
}

type writer struct {
	out   *bufio.Writer
	err   error // the first error of out
	node  []byte
	stack []subtree
}

// Write writes the file of the records, and returns their number and root.
func Write(out io.Writer, next Source) (count uint64, root merkle.Hash, err error) {
	w := writer{out: bufio.NewWriter(out)}
	for isFull := true; isFull; {
		if isFull, err = w.addGroup(next); err != nil {
			return 0, root, err
		}
		for n := len(w.stack); n > 1 && (!isFull || w.stack[n-2].count == w.stack[n-1].count); n-- {
			w.stack = append(w.stack[:n-2], w.join(w.stack[n-2], w.stack[n-1]))
		}
	}
	top := w.stack[0]
	w.out.Write(binary.BigEndian.AppendUint32(nil, uint32(top.nodeBytes)))
	return top.count, top.hash, w.out.Flush()
}

// addGroup writes the next node of records. Only an empty file has one without records.
func (w *writer) addGroup(next Source) (isFull bool, _ error) {
	var s subtree
	var leaves [groupRecords]merkle.Hash
	for ; s.count < groupRecords; s.count++ {
		record, err := next()
		if err != nil {
			return false, err
		}
		if record == nil {
			break
		}
		if s.count == 0 {
			s.first = versionOf(record)
		}
		w.node, leaves[s.count] = wire.AppendBytes(w.node, record), merkle.LeafHash(record)
	}
	if s.count > 0 || len(w.stack) == 0 {
		s.hash = merkle.RootOf(leaves[:s.count])
		w.stack = append(w.stack, w.endNode(s))
	}
	return s.count == groupRecords, w.err
}

func (w *writer) join(left, right subtree) subtree {
	for _, n := range [...]uint64{left.bytes, left.nodeBytes, right.nodeBytes} {
		w.node = binary.AppendUvarint(w.node, n)
	}
	w.node = append(append(w.node, left.hash[:]...), right.hash[:]...)
	w.node = wire.AppendBytes(binary.AppendUvarint(w.node, right.first.seq), right.first.key)
	return w.endNode(subtree{count: left.count + right.count, bytes: left.bytes + right.bytes,
		hash: merkle.NodeHash(left.hash, right.hash), first: left.first})
}

// endNode writes w.node as the node of s.
func (w *writer) endNode(s subtree) subtree {
	w.node = binary.BigEndian.AppendUint32(w.node, crc32.Checksum(w.node, castagnoli))
	_, w.err = w.out.Write(w.node)
	s.nodeBytes, w.node = uint64(len(w.node)), w.node[:0]
	s.bytes += s.nodeBytes
	return s
}
