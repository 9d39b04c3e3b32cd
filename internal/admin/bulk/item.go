package bulk

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
	"math"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/bulk/datafile"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxValueBytes is the largest value that any ledger accepts.
const maxValueBytes = 64 << 20

// item is a record in a sorter.
type item struct {
	datafile.Record
	order    uint64 // position in the input, or seq in an export
	source   uint64 // index of its file or directory
	replaces uint64 // 1 + the seq of its key's live version; 0 for none; or replacesErased

	// revivesExpired indicates that the key's value has expired. A sorter does not keep it.
	revivesExpired bool
}

// replacesErased marks a write over an erased value. It has no condition, because one on that
// version would fail.
const replacesErased = math.MaxUint64

// isSatisfiedBy reports whether the item needs no write. It takes the live version of the item's
// key, which is nil if the key has no value. A record without a content type matches any type. The
// leaf hash of an encrypted version does not reveal its value, so e must include the value.
func (it *item) isSatisfiedBy(e *client.Entry) bool {
	if e == nil || it.Delete {
		return e == nil && it.Delete
	}
	if it.ContentType != "" && it.ContentType != integer.WithoutCommitment(e.ContentType) {
		return false
	}
	if it.Subject != "" || e.SubjectID != "" {
		return e.HasValue && it.Subject == e.Subject && bytes.Equal(it.Value, e.Value)
	}
	r := tlog.Record{Op: tlog.OpPut, Seq: e.Seq, Time: e.Time.UnixMicro(), Principal: e.Principal, Key: []byte(it.Key),
		ContentType: e.ContentType, ValueSize: uint64(len(it.Value)), ValueHash: sha256.Sum256(it.Value)}
	return r.LeafHash() == e.LeafHash
}

// isCopyOfBalance reports whether the item's content type states an account's terms, or that it has none.
func (it *item) isCopyOfBalance() bool {
	start, _ := integer.CutParameters(it.ContentType)
	return start == integer.ContentType
}

// batchOp returns the item's conditional write, which can be applied at most once.
func (it *item) batchOp() client.BatchOp {
	op := client.BatchOp{Op: client.OpPut, Key: it.Key, Value: it.Value, ContentType: it.ContentType, Subject: it.Subject, If: client.IfAbsent()}
	if it.Delete {
		op.Op = client.OpDelete
	}
	if it.replaces == replacesErased {
		op.If = client.Condition{}
	} else if it.replaces > 0 {
		op.If = client.IfSeq(it.replaces - 1)
	}
	return op
}

// writeTo writes the item in runReader's format and returns its size. A write error is stored in
// out.
func (it *item) writeTo(out *bufio.Writer) int64 {
	b, deletes := out.AvailableBuffer(), uint64(0)
	if it.Delete {
		deletes = 1
	}
	for _, n := range []uint64{it.order, it.source, it.replaces, uint64(it.Line), deletes} {
		b = binary.AppendUvarint(b, n)
	}
	for _, text := range []string{it.Key, it.ContentType, it.Subject} {
		b = append(binary.AppendUvarint(b, uint64(len(text))), text...)
	}
	b = binary.AppendUvarint(b, uint64(len(it.Value)))
	out.Write(b)
	out.Write(it.Value)
	return int64(len(b) + len(it.Value))
}

// runReader reads the items of a sorted run and keeps its first error.
type runReader struct {
	in   *bufio.Reader
	head *item // its value is read later, so a merge holds one value instead of one per run
	left int   // items after head
	err  error
}

func (r *runReader) readHead() {
	it := &item{order: r.readUvarint(), source: r.readUvarint(), replaces: r.readUvarint()}
	it.Line, it.Delete = int(r.readUvarint()), r.readUvarint() == 1
	it.Key, it.ContentType, it.Subject = string(r.readBytes()), string(r.readBytes()), string(r.readBytes())
	r.head, r.left = it, r.left-1
}

func (r *runReader) readUvarint() (n uint64) {
	if r.err == nil {
		n, r.err = binary.ReadUvarint(r.in)
	}
	return n
}

func (r *runReader) readBytes() (b []byte) {
	if n := r.readUvarint(); n > maxValueBytes {
		r.err = errors.New("the file is corrupt")
	} else if r.err == nil {
		b = make([]byte, n)
		_, r.err = io.ReadFull(r.in, b)
	}
	return b
}
