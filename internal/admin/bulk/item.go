package bulk

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxValueBytes is the largest value that any ledger takes.
const maxValueBytes = 64 << 20

// item is a record on its way through a sorter.
type item struct {
	Record
	order    uint64 // its place in the input; its seq in an export
	source   uint64 // index of its file or folder
	replaces uint64 // 1 + the seq of its key's live version; 0 for none
}

// heldBy says whether a key needs no write, given its live version or nil. A record without a content type matches any type.
func (it *item) heldBy(e *client.Entry) bool {
	if e == nil || it.Delete {
		return e == nil && it.Delete
	}
	r := tlog.Record{Op: tlog.OpPut, Seq: e.Seq, Time: e.Time.UnixMicro(), Principal: e.Principal, Key: []byte(it.Key),
		ContentType: cmp.Or(it.ContentType, e.ContentType), ValueSize: uint64(len(it.Value)), ValueHash: sha256.Sum256(it.Value)}
	return r.LeafHash() == e.LeafHash
}

// op is the write of an item, which can be applied only once.
func (it *item) op() client.BatchOp {
	op := client.BatchOp{Op: client.OpPut, Key: it.Key, Value: it.Value, ContentType: it.ContentType, If: client.IfAbsent()}
	if it.Delete {
		op.Op = client.OpDelete
	}
	if it.replaces > 0 {
		op.If = client.IfSeq(it.replaces - 1)
	}
	return op
}

// writeTo writes an item as runReader reads it, and returns its size. The writer keeps any error.
func (it *item) writeTo(out *bufio.Writer) int64 {
	b, deletes := out.AvailableBuffer(), uint64(0)
	if it.Delete {
		deletes = 1
	}
	for _, n := range []uint64{it.order, it.source, it.replaces, uint64(it.Line), deletes} {
		b = binary.AppendUvarint(b, n)
	}
	for _, text := range []string{it.Key, it.ContentType} {
		b = append(binary.AppendUvarint(b, uint64(len(text))), text...)
	}
	b = binary.AppendUvarint(b, uint64(len(it.Value)))
	out.Write(b)
	out.Write(it.Value)
	return int64(len(b) + len(it.Value))
}

// runReader reads the items of a run, and keeps its first error.
type runReader struct {
	in   *bufio.Reader
	head *item // without its value, which comes next: a merge holds one value, not one of each run
	left int   // items behind head
	err  error
}

func (r *runReader) readHead() {
	it := &item{order: r.number(), source: r.number(), replaces: r.number()}
	it.Line, it.Delete = int(r.number()), r.number() == 1
	it.Key, it.ContentType = string(r.bytes()), string(r.bytes())
	r.head, r.left = it, r.left-1
}

func (r *runReader) number() (n uint64) {
	if r.err == nil {
		n, r.err = binary.ReadUvarint(r.in)
	}
	return n
}

func (r *runReader) bytes() (b []byte) {
	if n := r.number(); n > maxValueBytes {
		r.err = errors.New("the file is damaged")
	} else if r.err == nil {
		b = make([]byte, n)
		_, r.err = io.ReadFull(r.in, b)
	}
	return b
}
