package model

import (
	"bytes"
	"strings"

	"github.com/scribe-ledger/scribe/client"
)

// A write is an operation with the document that it puts.
type write struct {
	client.BatchOp
	document
}

// drawPut returns a put that names a subject, opts out, or inherits.
func (w *world) drawPut() write {
	d := w.drawDocument()
	op := client.BatchOp{Op: client.OpPut, Key: pick(w.rand, w.config.keys), Value: []byte(d.text)}
	if len(w.config.subjects) > 0 && w.oneIn(3) {
		op.Subject = pick(w.rand, w.config.subjects)
	} else {
		op.NoSubject = w.oneIn(4)
	}
	return write{op, d}
}

// apply sends writes, which take effect together, and adds them to the oracle unless they must be
// rejected. send returns their last seq.
func (w *world) apply(writes []write, send func() (uint64, error)) {
	w.t.Helper()
	next, mustFail := w.oracle.clone(), false
	var added []*version
	for _, x := range writes {
		v := &version{document: x.document, key: x.Key, subject: x.Subject, isDelete: x.Op == client.OpDelete}
		if last := next.lastPut(x.Key); !v.isDelete && x.Subject == "" && !x.NoSubject && last != nil && last.subject != "" {
			v.subject, v.isInherited, mustFail = last.subject, true, mustFail || last.isErased
		}
		w.logf("%v inherited=%t", v.result(), v.isInherited)
		next[x.Key], added = append(next[x.Key], v), append(added, v)
	}
	seq, err := send()
	if w.reach("rejected put on an erased key", mustFail); mustFail {
		if !client.IsCode(err, client.CodeSubjectRequired) {
			w.t.Fatalf("a put on an erased key: got %v, want subject_required", err)
		}
		return
	}
	w.must(err)
	for _, v := range added {
		v.seq = seq
		w.reach("inherited subject", v.isInherited)
		w.reach("deleted key", v.isDelete)
		w.reach("long key", v.key == longKey)
	}
	w.oracle = next
}

func (w *world) put() {
	x, c, isUpload := w.drawPut(), pick(w.rand, w.clients()), w.oneIn(4)
	o := client.PutOptions{Subject: x.Subject, NoSubject: x.NoSubject, Prove: w.oneIn(2)}
	w.apply([]write{x}, func() (uint64, error) {
		if isUpload {
			r, err := c.PutReader(w.ctx, x.Key, bytes.NewReader(x.Value), o)
			return r.Seq, err
		}
		r, err := c.Put(w.ctx, x.Key, x.Value, o)
		return r.Seq, err
	})
}

func (w *world) putInStream() {
	x, c := w.drawPut(), pick(w.rand, w.clients())
	w.apply([]write{x}, func() (uint64, error) {
		var written client.Written
		stream := c.NewWriter(func(r client.Written) error {
			written = r
			return nil
		})
		w.must(stream.Write(w.ctx, x.BatchOp))
		w.must(stream.Flush(w.ctx))
		return written.Receipt.Seq, written.Err
	})
}

func (w *world) delete() {
	key, c := pick(w.rand, w.config.keys), pick(w.rand, w.clients())
	if w.oracle.current(key) == nil {
		return
	}
	w.apply([]write{{BatchOp: client.BatchOp{Op: client.OpDelete, Key: key}}}, func() (uint64, error) {
		r, err := c.Delete(w.ctx, key, client.DeleteOptions{})
		return r.Seq, err
	})
}

// writeBatch can put a key several times.
func (w *world) writeBatch() {
	var writes []write
	var ops []client.BatchOp
	for range 1 + w.rand.IntN(5) {
		x := w.drawPut()
		writes, ops = append(writes, x), append(ops, x.BatchOp)
	}
	send := pick(w.rand, w.clients()).Batch
	if w.oneIn(3) {
		send = w.verifying.BatchProven
	}
	w.apply(writes, func() (uint64, error) {
		r, err := send(w.ctx, ops, "")
		return r.LastSeq, err
	})
}

// copyInTransaction copies a document with its subject. If the subject is erased between the read and
// the commit, the copy must not be written.
func (w *world) copyInTransaction() {
	readable := filter(w.oracle.live(), func(v *version) bool { return !v.isErased && !strings.Contains(v.key, neighborMark) })
	if len(readable) == 0 {
		return
	}
	from, c := pick(w.rand, readable), pick(w.rand, w.clients())
	x := write{client.BatchOp{Op: client.OpPut, Key: pick(w.rand, w.config.keys), Subject: from.subject, NoSubject: from.subject == ""}, from.document}
	isRacing := from.subject != "" && w.oneIn(3)
	transact := func() (uint64, error) {
		r, err := c.TransactWith(w.ctx, client.TxOptions{}, func(tx *client.Tx) error {
			read, err := tx.Get(from.key)
			if err != nil {
				return err
			}
			if isRacing && !from.isErased {
				w.erase(from.subject)
			}
			return tx.PutWith(x.Key, read.Data, client.TxPutOptions{Subject: x.Subject, NoSubject: x.NoSubject})
		})
		return r.Receipt.LastSeq, err
	}
	if w.reach("transaction raced with an erasure", isRacing); !isRacing {
		w.apply([]write{x}, transact)
	} else if _, err := transact(); !client.IsCode(err, client.CodeErased) {
		w.t.Fatalf("a transaction that read a value before its erasure: got %v, want erased", err)
	}
}
