//go:build large

package large

import (
	"fmt"
	"io"
	"slices"

	"github.com/scribe-ledger/scribe/client"
)

// sampleKeys returns keys of all ages, and keys next to them that were never written.
func sampleKeys(all versions) (keys []string) {
	const samples = 24
	for i := range samples + 1 {
		key := all[i*(len(all)-1)/samples].key
		keys = append(keys, key)
		if i%4 == 0 {
			keys = append(keys, key+"-absent")
		}
	}
	return keys
}

// getKeys reads live, overwritten, deleted and absent keys of every tenant, now and in the past.
func getKeys(l *ledger) {
	for _, tenant := range tenants {
		all := l.model.writes.where(func(w *write) bool { return w.kind.tenant == tenant })
		keys := sampleKeys(all)
		deletes := all.where((*write).isDelete)
		if len(deletes) > 0 {
			keys = append(keys, deletes[0].key, deletes.last().key)
		}
		slices.Sort(keys)
		keys = slices.Compact(keys)

		past := all.past()
		sampled := all.where(func(w *write) bool { return slices.Contains(keys, w.key) })
		for _, r := range l.readers(tenant) {
			r.wantValues("now", keys, client.Selector{}, sampled)
			r.wantValues("as of a seq", keys, client.AsOfSeq(past.seq), sampled.asOfSeq(past.seq))
			r.wantValues("as of a time", keys, client.AsOfTime(past.time()), sampled.asOfTime(past.time()))
		}
	}
}

// wantValues reads keys one by one and together. Each must have its newest version in state, or none.
func (r *reader) wantValues(when string, keys []string, version client.Selector, state versions) {
	l := r.ledger
	newest := state.newest()
	options := client.GetOptions{Version: version}
	for _, key := range keys {
		what := r.describe(fmt.Sprintf("get %s %s", key, when))
		got, err := r.Get(l.ctx, key, options)
		switch want := newest[key]; {
		case want == nil:
			l.wantCode(what, err, client.CodeKeyNotFound)
		case want.isErased:
			l.wantCode(what, err, client.CodeErased)
		default:
			l.check(what, err)
			l.wantRow(what, valueRow(key, got), want)
			isProvenCurrent := got.Proven.Guarantee == client.Current && got.Proven.Signed == r.isTenant()
			if !isProvenCurrent {
				l.t.Fatalf("%s: the proof is %+v", what, got.Proven)
			}
		}
	}

	many, err := r.GetMany(l.ctx, keys, options)
	l.check(r.describe("get many keys "+when), err)
	for i, key := range keys {
		what := r.describe(fmt.Sprintf("get %s among many keys %s", key, when))
		got, want := many.Values[i], newest[key]
		if (got == nil) != (want == nil) {
			l.t.Fatalf("%s: got %+v, want %+v", what, got, want)
		}
		if want != nil {
			l.wantRow(what, valueRow(key, got), want)
		}
	}
}

func (l *ledger) wantCode(what string, err error, code client.Code) {
	l.t.Helper()
	if !client.IsCode(err, code) {
		l.t.Fatalf("%s: the error is %v, want %s", what, err, code)
	}
}

func getLargeValue(l *ledger) {
	want := l.model.writes.under("clinic/scans/")[0]
	for _, r := range l.readers("clinic") {
		what := r.describe("download " + want.key)
		download, err := r.GetReader(l.ctx, want.key, client.GetOptions{})
		l.check(what, err)
		got, err := io.ReadAll(download)
		l.check(what, err)
		l.check(what, download.Close())
		if string(got) != want.row().Value {
			l.t.Fatalf("%s: the %d bytes differ from the generator's", what, len(got))
		}
	}
}

// verifyWithCommand reads the oldest invoice with scribe, and checks its portable proof offline.
func verifyWithCommand(l *ledger) {
	want := l.model.writes.ofKey(invoiceKey(0)).last()
	for _, r := range l.readers("shop") {
		l.wantText("scribe get", r.scribe("get", want.key), want.row().Value)
		r.scribe("verify", want.key, "--save", r.key+".tlog-proof")
		l.scribe("", "verify", "--proof", r.key+".tlog-proof", "--verifier-key", "ledger.key")
		l.wantText("scribe verify --latest", r.scribe("verify", want.key, "--latest", "--json"), fmt.Sprintf(`"seq":%d,`, want.seq))
	}
}
