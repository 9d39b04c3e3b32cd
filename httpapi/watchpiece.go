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

// gather encodes the next piece of the walk.
func (w *watching) gather() error {
	if err := w.c.auth.reauthorize(); err != nil { // by keys that are as new as the entries, which were applied before the walk began
		return err
	}
	it := w.out.from
	it.seen, it.bytes, it.most = 0, 0, watchSeen
	for size := len(w.out.buf); it.Next(); {
		e := it.Entry()
		if err := w.add(e); err != nil {
			return err
		}
		w.next = e.Seq + 1
		if size += encodedLen(e, w.out.values); size >= watchPiece {
			break
		}
	}
	if it.Err() == nil {
		w.next = it.Entry().Seq + 1
	}
	return it.Err()
}

func (w *watching) add(e *ledger.Entry) error {
	if w.out.values { // before the event begins, so that the watch can still say why it ends
		if err := w.out.from.prepareValue(); err != nil {
			return err
		}
	}
	if w.sse {
		w.out.buf = strconv.AppendUint(append(w.out.buf, "id: "...), e.Seq, 10)
	}
	w.frame("\nevent: entry\ndata: ")
	if err := w.out.add("", "\n"); err != nil {
		if !errors.Is(err, errGone) {
			w.c.fail(err) // within an event nothing can be said: the connection is cut
		}
		return err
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
	if w.out.spill() != nil || c.resp.flush() != nil {
		return errGone
	}
	if time.Since(c.resp.lastWrite) > w.h.opt.WriteTimeout/2 {
		return overloaded("the entries of this watch are read too slowly")
	}
	w.out.buf = trim(w.out.buf)
	c.usage.throttle(c.req.Context(), 0)
	return nil
}
