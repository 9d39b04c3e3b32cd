package model

import (
	"slices"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/client"
)

// The reads in this file are split into several requests or chunks once a ledger is large.

func (w *world) checkMoreReads() {
	for _, c := range w.clients() {
		w.checkGetMany(c)
		w.checkReverseRange(c)
	}
	w.checkWatchedErasures(pick(w.rand, w.clients()))
}

func (w *world) checkGetMany(c *client.Client) {
	many, err := c.GetMany(w.ctx, w.config.keys, client.GetOptions{})
	w.must(err)
	for i, key := range w.config.keys {
		got, want := many.Values[i], w.oracle.current(key)
		if got == nil && want == nil {
			continue
		}
		if got == nil || want == nil || want.result() != (result{key, string(got.Data), got.Subject, false, got.Erased}) {
			w.t.Fatalf("get %.12s among many: got %+v, want %+v", key, got, want)
		}
	}
}

func (w *world) checkReverseRange(c *client.Client) {
	o := client.RangeOptions{Prefix: "t/a", Reverse: true, AsOfSeq: w.drawAsOf(), PageSize: w.drawPageSize()}
	want := filter(w.oracle.asOf(o.AsOfSeq).live(), func(v *version) bool { return strings.HasPrefix(v.key, o.Prefix) })
	slices.Reverse(want)
	w.wantResults("reverse range", w.collect(c.Range(w.ctx, o)), resultsOf(want))
}

// checkWatchedErasures watches the whole ledger. The watch must yield every version once, and
// report the erasure of every erased one.
func (w *world) checkWatchedErasures(c *client.Client) {
	if len(w.oracle) == 0 {
		return
	}
	signed := w.fetchSignedSize(c)
	reported := map[string]bool{}
	o := client.WatchOptions{From: new(uint64(0)), Until: signed, Erased: func(e client.Erasure) error {
		reported[e.SubjectID] = true
		return nil
	}}
	var got []result
	var erased []string
	for e, err := range c.Watch(w.ctx, o) {
		w.must(err)
		if strings.HasPrefix(e.Key, "t") || strings.HasPrefix(e.Key, "u") {
			got = append(got, result{e.Key, string(e.Value), e.Subject, e.Op == client.OpDelete, e.Erased})
		}
		if e.Erased {
			erased = append(erased, e.SubjectID)
		}
	}
	slices.SortStableFunc(got, func(a, b result) int { return strings.Compare(a.key, b.key) })
	w.wantResults("watch with erasures", got, resultsOf(w.oracle.all()))
	for _, id := range erased {
		if !reported[id] {
			w.t.Fatalf("the watch has not reported the erasure of the subject %q, only %v", id, reported)
		}
	}
}

// fetchSignedSize returns the ledger's size once all entries are signed. It needs no operator's role.
func (w *world) fetchSignedSize(c *client.Client) uint64 {
	note, err := c.Document(w.ctx, "/checkpoint?current=1")
	w.must(err)
	size, err := strconv.ParseUint(strings.Split(string(note), "\n")[1], 10, 64)
	w.must(err)
	return size
}
