package httpapi

import (
	"errors"
	"strconv"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
)

// A piece of a watch ends with so many bytes, or when so many entries were looked at.
const (
	watchPiece = 32 << 10
	watchSeen  = 1024
)

// gather encodes the next piece of the entries below end.
func (w *watching) gather(end uint64) error {
	it, err := w.c.feed(w.next, &w.filter, w.values)
	if err != nil {
		return err
	}
	defer it.Close()
	if err := w.c.rejudge(); err != nil { // by keys that are as new as the entries
		return err
	}
	it.most = int(min(end-w.next, watchSeen))
	for size := len(w.out.buf); it.Next(); {
		e := it.Entry()
		if err := w.add(e); err != nil {
			return err
		}
		w.next = e.Seq + 1
		if size += encodedLen(e, w.values); size >= watchPiece {
			break
		}
	}
	switch {
	case it.Err() != nil:
		return it.Err()
	case it.seen == 0: // the hub reads a ledger that has taken the place of this one
		return ledger.ErrRebuilding
	}
	w.next = it.lastSeq + 1
	return nil
}

func (w *watching) add(e *ledger.Entry) error {
	if !w.values {
		e.Value = nil // so that it is not charged
	}
	if len(e.Value) > smallBytes {
		share, err := w.c.api.unread.acquire(w.c.r.Context(), 0, int64(len(e.Value)))
		if err != nil {
			return overloaded("too many bytes wait for the clients of watches and streams")
		}
		defer w.c.api.unread.release(share)
	}
	before := len(w.out.buf)
	if w.sse {
		w.out.buf = strconv.AppendUint(append(w.out.buf, "id: "...), e.Seq, 10)
	}
	w.frame("\nevent: entry\ndata: ")
	switch err := w.out.add(e, w.values, 0); {
	case errors.As(err, new(*problem)): // the budget has no room for its value
		w.out.buf = w.out.buf[:before]
		return err
	case err != nil:
		return errGone
	}
	w.frame("\n")
	w.unsent = true
	return nil
}

// frame adds text that only Server-Sent Events have.
func (w *watching) frame(text string) {
	if w.sse {
		w.out.buf = append(w.out.buf, text...)
	}
}

// send sends what is gathered. A client that takes half of its time for that is told to go, while it still can be told.
func (w *watching) send() error {
	if !w.unsent {
		return nil
	}
	w.unsent = false
	c := w.c
	if w.out.spill() != nil || c.flush() != nil {
		return errGone
	}
	if time.Since(c.last) > c.api.opt.WriteTimeout/2 {
		return overloaded("the entries of this watch are read too slowly")
	}
	w.out.buf = trim(w.out.buf)
	c.throttle(c.r.Context(), 0)
	return nil
}
