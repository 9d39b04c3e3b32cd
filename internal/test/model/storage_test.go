package model

import "time"

// The operations in this file must change no answer.

func (w *world) seal() {
	_, err := w.plain.Seal(w.ctx)
	w.must(err)
}

func (w *world) compact() {
	r, err := w.plain.Compact(w.ctx, true)
	w.must(err)
	w.reach("compaction", r.Merged > 0)
}

func (w *world) evict() {
	w.seal()
	r, err := w.plain.Tier(w.ctx, true)
	w.must(err)
	for _, v := range w.oracle.all() {
		v.wasEvicted = v.wasEvicted || len(r.Evicted) > 0
	}
	if r.Published > 0 {
		w.auditArchive("archive", w.server.archive)
	}
}

func (w *world) restart() {
	w.server.stop()
	w.start(w.server)
}

// wait lets background work run, and the overlap of signing keys end.
func (w *world) wait() { time.Sleep(2 * keyOverlap) }
