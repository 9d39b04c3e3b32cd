package e2e

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"iter"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/tlog"
)

var dishonestSeeds = flag.Uint64("dishonest", 2, "number of seeds for TestDishonestProxy")

// TestDishonestProxy makes random calls with a verifying client, through a proxy that tampers with
// two calls out of three. A tampered call must return an error, or the answer that was correct at
// some size no smaller than any that the client knew. Any other call must return the current answer.
func TestDishonestProxy(t *testing.T) {
	t.Parallel()
	for seed := range *dishonestSeeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			w := newProxiedLedger(t, seed)
			for range 600 {
				w.changeLedger()
				w.runCall()
			}
			if w.rejected < 50 || w.survived < 20 {
				t.Errorf("of the tampered calls, %d failed and %d succeeded; want many of each", w.rejected, w.survived)
			}
		})
	}
}

// A proxiedLedger is a node with a verifying client behind a dishonest proxy.
type proxiedLedger struct {
	t       *testing.T
	rand    *rand.Rand
	node    *process
	direct  *client.Client
	proxy   *dishonestProxy
	c       *client.Client
	entries []*client.Entry // the model, indexed by seq

	reconnect func() // replaces the client

	written            uint64 // one more than the seq of c's last write
	sleeps             int    // during the current call
	rejected, survived int    // tampered calls that failed and that succeeded
}

func newProxiedLedger(t *testing.T, seed uint64) *proxiedLedger {
	w := &proxiedLedger{t: t, rand: rand.New(rand.NewPCG(seed, 0)), node: start(t, options{quiet: true})}
	keys := []string{"a", "a\x00", "a/1", "a/2", "a//b", "a+b c", "../x", "%2F?x=1#", "00", "\xff", "\xff\xff", "é", "q\"\r\n<",
		strings.Repeat("\xfe", 4096)}
	for range 3 {
		keys = append(keys, "r"+string(w.randomBytes(w.rand.IntN(20))))
	}
	transport := &http.Transport{DisableCompression: true}
	t.Cleanup(transport.CloseIdleConnections)
	w.proxy = &dishonestProxy{rand: w.rand, transport: transport, keys: keys}
	var err error
	if w.direct, err = client.New([]string{w.node.url("")}, client.Options{}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.direct.CloseIdleConnections)
	w.newClient(tlog.Checkpoint{})
	w.reconnect = func() { w.newClient(pick(w.rand, w.c.Pin(), tlog.Checkpoint{})) }
	return w
}

func (w *proxiedLedger) newClient(pin tlog.Checkpoint) {
	w.written = 0
	w.c = verifyingClient(w.t, w.node.url(""), w.node.verifierKey(), client.Options{Pin: pin,
		HTTPClient: &http.Client{Transport: w.proxy},
		Sleep: func(context.Context, time.Duration) error {
			if w.sleeps++; w.sleeps > 10 {
				return errors.New("the call retries without end")
			}
			return nil
		}})
}

func (w *proxiedLedger) randomBytes(n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(w.rand.Uint32())
	}
	return b
}

func (w *proxiedLedger) randomKey() string { return pick(w.rand, w.proxy.keys...) }

func (w *proxiedLedger) randomPrefix() string {
	return pick(w.rand, "", "", "a", "a/", "0", "\xff", "r")
}

// randomSeq returns a seq that is usually recent, and sometimes beyond the ledger.
func (w *proxiedLedger) randomSeq() uint64 {
	return uint64(max(0, len(w.entries)+2-w.rand.IntN(pick(w.rand, 8, 40, len(w.entries)+3))))
}

// randomTime returns a time at or next to that of an entry.
func (w *proxiedLedger) randomTime() time.Time {
	if seq := w.randomSeq(); seq < uint64(len(w.entries)) {
		return w.entries[seq].Time.Add(pick(w.rand, 0, -time.Nanosecond, time.Nanosecond))
	}
	return time.Now().Add(pick(w.rand, -time.Hour, time.Hour))
}

func (w *proxiedLedger) randomPut() client.BatchOp {
	op := client.BatchOp{Op: client.OpPut, Key: w.randomKey(), Value: []byte(pick(w.rand, "", "same", "same", "\u2028<\x00"))}
	if w.rand.IntN(3) == 0 {
		op.Value = w.randomBytes(pick(w.rand, 1, 9, 9, 9, 300, 300, 70_000))
	}
	op.ContentType = pick(w.rand, "", "", "application/octet-stream", "text/plain; a=\"b\"\tc", "é/\u2028<", strings.Repeat("x", 255))
	return op
}

// changeLedger does what other clients and the ledger's maintenance would do between two calls.
func (w *proxiedLedger) changeLedger() {
	var err error
	switch ctx, op := w.t.Context(), w.randomPut(); w.rand.IntN(60) {
	case 0:
		_, err = w.direct.Seal(ctx)
	case 1:
		_, err = w.direct.Compact(ctx, false)
	case 2, 3, 4, 5:
		_, err = w.direct.Delete(ctx, op.Key, client.DeleteOptions{})
	case 6, 7, 8, 9, 10, 11, 12, 13, 14, 15:
		_, err = w.direct.Put(ctx, op.Key, op.Value, client.PutOptions{ContentType: op.ContentType})
	case 16:
		w.reconnect()
	}
	if err != nil && !client.IsCode(err, client.CodeKeyNotFound) {
		w.t.Fatal(err)
	}
	w.updateModel()
}

func (w *proxiedLedger) updateModel() {
	for e, err := range w.direct.Entries(w.t.Context(), client.EntriesOptions{From: uint64(len(w.entries))}) {
		if err != nil {
			w.t.Fatal(err)
		}
		w.entries = append(w.entries, e)
	}
}

// A callResult is the result of a call, with a function that computes it from the model.
type callResult struct {
	call string
	got  []string // what the call returned, possibly before an error
	err  error
	// want returns the correct result for a ledger with these entries.
	want func(entries []*client.Entry) []string
}

func (w *proxiedLedger) runCall() {
	w.checkCall(w.c.Pin().Size, pick(w.rand, w.get, w.get, w.get, w.latest, w.history, w.listRange, w.listRange, w.feed, w.write, w.write))
}

// checkCall decides whether to tamper, makes a call with a client whose pin has the given size, and
// compares the result with the model.
func (w *proxiedLedger) checkCall(pinned uint64, call func() callResult) {
	w.proxy.rate, w.proxy.frozen = pick(w.rand, 0, 0, 0.15, 0.3, 0.6), w.rand.IntN(8) == 0
	honest := w.proxy.rate == 0 && !w.proxy.frozen
	w.proxy.log, w.sleeps = nil, 0
	known := max(pinned, w.written)
	if honest {
		known = uint64(len(w.entries))
	}
	o := call()
	w.updateModel()
	correct := false
	for size := int(known); size <= len(w.entries) && !correct; size++ {
		want := o.want(w.entries[:size])
		if o.err != nil {
			want = want[:min(len(want), len(o.got))]
		}
		correct = slices.Equal(o.got, want)
	}
	switch {
	case !correct || honest && o.err != nil:
		w.t.Fatalf("%.500s, knowing %d of %d entries:\ngot  %.200q, %v\nwant %.200q\n%s", o.call, known, len(w.entries), o.got, o.err,
			o.want(w.entries), strings.Join(w.proxy.log, "\n"))
	case !honest && o.err != nil:
		w.rejected++
	case !honest:
		w.survived++
	}
}

// describeEntry returns the fields of an entry that every call reports.
func describeEntry(e *client.Entry, withValue bool) string {
	var value []byte
	if withValue {
		value = e.Value
	}
	return fmt.Sprintf("%d %s %d %s %s %s", e.Seq, e.Op, e.Time.UnixMicro(),
		cmp.Or(e.ContentType, "application/octet-stream"), e.Key, value)
}

func describeEntries(entries []*client.Entry, limit uint64, withValues bool) (out []string) {
	for _, e := range entries {
		if limit == 0 || uint64(len(out)) < limit {
			out = append(out, describeEntry(e, withValues))
		}
	}
	return out
}

func (o *callResult) collect(list iter.Seq2[*client.Entry, error], limit uint64, withValues bool) {
	for e, err := range list {
		if o.err = err; err != nil {
			return
		}
		if o.got = append(o.got, describeEntry(e, withValues)); uint64(len(o.got)) == limit {
			return
		}
	}
}

// acceptNotFound treats "not found" as an empty result.
func (o *callResult) acceptNotFound() {
	if client.IsCode(o.err, client.CodeKeyNotFound, client.CodeVersionNotFound) {
		o.err = nil
	}
}

// versionsWhere returns the puts and deletes that match, newest first.
func versionsWhere(entries []*client.Entry, match func(*client.Entry) bool) (out []*client.Entry) {
	for _, e := range slices.Backward(entries) {
		if e.Op != client.OpSegment && match(e) {
			out = append(out, e)
		}
	}
	return out
}

// liveWhere returns the newest matching version of each key, in key order and without deletes.
func liveWhere(entries []*client.Entry, match func(*client.Entry) bool) (out []*client.Entry) {
	newest := make(map[string]*client.Entry)
	for _, e := range versionsWhere(entries, match) {
		newest[e.Key] = cmp.Or(newest[e.Key], e)
	}
	for _, key := range slices.Sorted(maps.Keys(newest)) {
		if newest[key].Op == client.OpPut {
			out = append(out, newest[key])
		}
	}
	return out
}

func (w *proxiedLedger) get() (o callResult) {
	key, seq, at := w.randomKey(), w.randomSeq(), w.randomTime()
	var opts client.GetOptions
	selects := func(*client.Entry) bool { return true }
	switch w.rand.IntN(5) {
	case 0:
		if seq < uint64(len(w.entries)) && w.rand.IntN(4) > 0 {
			key = w.entries[seq].Key
		}
		opts.Version, selects = client.AtSeq(seq), func(e *client.Entry) bool { return e.Seq == seq }
	case 1:
		opts.Version, selects = client.AsOfSeq(seq), func(e *client.Entry) bool { return e.Seq <= seq }
	case 2:
		opts.Version, selects = client.AsOfTime(at), func(e *client.Entry) bool { return !e.Time.After(at) }
	}
	o.call = fmt.Sprintf("Get(%.50q, %+v)", key, opts)
	var r *client.ValueReader
	if r, o.err = w.c.GetReader(w.t.Context(), key, opts); o.err == nil {
		e := client.Entry{Seq: r.Seq, Op: client.OpPut, Time: r.Time, Key: key, ContentType: r.ContentType}
		e.Value, o.err = io.ReadAll(r)
		o.got = []string{describeEntry(&e, true)}
	}
	o.acceptNotFound()
	o.want = func(entries []*client.Entry) []string {
		return describeEntries(liveWhere(entries, func(e *client.Entry) bool { return e.Key == key && selects(e) }), 0, true)
	}
	return o
}

func (w *proxiedLedger) latest() (o callResult) {
	key := w.randomKey()
	o.call = fmt.Sprintf("VerifyLatest(%.50q)", key)
	var l *client.Latest
	if l, o.err = w.c.VerifyLatest(w.t.Context(), key, client.LatestOptions{}); o.err == nil && l.Newest != nil {
		r := l.Newest
		o.got = []string{describeEntry(&client.Entry{Seq: r.Seq, Op: client.Op(r.Op.String()), Time: time.UnixMicro(r.Time),
			Key: string(r.Key), ContentType: r.ContentType}, false)}
	}
	o.acceptNotFound()
	o.want = func(entries []*client.Entry) []string {
		return describeEntries(versionsWhere(entries, func(e *client.Entry) bool { return e.Key == key }), 1, false)
	}
	return o
}

func (w *proxiedLedger) history() (o callResult) {
	key := w.randomKey()
	opts := client.HistoryOptions{Before: pick(w.rand, nil, new(w.randomSeq())), Limit: w.rand.Uint64N(6), PageSize: w.rand.Uint64N(4),
		Values: w.rand.IntN(2) == 0}
	o.call = fmt.Sprintf("History(%.50q, %+v)", key, opts)
	o.collect(w.c.History(w.t.Context(), key, opts), 0, opts.Values)
	o.acceptNotFound()
	o.want = func(entries []*client.Entry) []string {
		return describeEntries(versionsWhere(entries, func(e *client.Entry) bool {
			return e.Key == key && (opts.Before == nil || e.Seq < *opts.Before)
		}), opts.Limit, opts.Values)
	}
	return o
}

func (w *proxiedLedger) listRange() (o callResult) {
	opts := client.RangeOptions{Prefix: w.randomPrefix(), Start: pick(w.rand, "", "", w.randomKey()), End: pick(w.rand, "", "", w.randomKey()),
		Limit: w.rand.Uint64N(6), PageSize: w.rand.Uint64N(4), Reverse: w.rand.IntN(2) == 0, KeysOnly: w.rand.IntN(2) == 0}
	switch w.rand.IntN(4) {
	case 0:
		opts.AsOfSeq = new(w.randomSeq())
	case 1:
		opts.AsOfTime = w.randomTime()
	}
	o.call = fmt.Sprintf("Range(%+.50v)", opts)
	o.collect(w.c.Range(w.t.Context(), opts), 0, !opts.KeysOnly)
	o.acceptNotFound()
	o.want = func(entries []*client.Entry) []string {
		live := liveWhere(entries, func(e *client.Entry) bool {
			return strings.HasPrefix(e.Key, opts.Prefix) && e.Key >= opts.Start && (opts.End == "" || e.Key < opts.End) &&
				(opts.AsOfSeq == nil || e.Seq <= *opts.AsOfSeq) && (opts.AsOfTime.IsZero() || !e.Time.After(opts.AsOfTime))
		})
		if opts.Reverse {
			slices.Reverse(live)
		}
		return describeEntries(live, opts.Limit, !opts.KeysOnly)
	}
	return o
}

// feed calls Entries, or watches the entries that exist already.
func (w *proxiedLedger) feed() (o callResult) {
	opts := client.EntriesOptions{From: w.randomSeq(), Prefix: w.randomPrefix(), Limit: w.rand.Uint64N(6), PageSize: pick[uint64](w.rand, 0, 3),
		KeysOnly: w.rand.IntN(2) == 0}
	o.want = func(entries []*client.Entry) []string {
		return describeEntries(slices.DeleteFunc(slices.Clone(entries), func(e *client.Entry) bool {
			return e.Seq < opts.From || opts.Prefix != "" && (e.Op == client.OpSegment || !strings.HasPrefix(e.Key, opts.Prefix))
		}), opts.Limit, !opts.KeysOnly)
	}
	if existing := len(o.want(w.entries)); existing > 0 && w.rand.IntN(2) == 0 {
		opts.Limit = uint64(existing)
		o.call = fmt.Sprintf("Watch(%+v)", opts)
		o.collect(w.c.Watch(w.t.Context(), client.WatchOptions{From: &opts.From, Prefix: opts.Prefix, KeysOnly: opts.KeysOnly}),
			opts.Limit, !opts.KeysOnly)
	} else {
		o.call = fmt.Sprintf("Entries(%+v)", opts)
		o.collect(w.c.Entries(w.t.Context(), opts), 0, !opts.KeysOnly)
	}
	o.acceptNotFound()
	return o
}

// randomWrite returns a put or a delete, and a function that reports whether a ledger with the
// given entries accepts it.
func (w *proxiedLedger) randomWrite() (op client.BatchOp, holds func([]*client.Entry) bool) {
	op = w.randomPut()
	hasKey := func(e *client.Entry) bool { return e.Key == op.Key }
	accepts := func([]*client.Entry) bool { return true }
	versions := versionsWhere(w.entries, hasKey)
	switch choice := w.rand.IntN(6); {
	case choice == 0:
		op.If, accepts = client.IfAbsent(), func(live []*client.Entry) bool { return len(live) == 0 }
	case choice == 1 && len(versions) > 0:
		seq := pick(w.rand, versions[:min(2, len(versions))]...).Seq
		op.If, accepts = client.IfSeq(seq), func(live []*client.Entry) bool { return len(live) == 1 && live[0].Seq == seq }
	case choice == 2:
		op, accepts = client.BatchOp{Op: client.OpDelete, Key: op.Key}, func(live []*client.Entry) bool { return len(live) == 1 }
	}
	return op, func(entries []*client.Entry) bool { return accepts(liveWhere(entries, hasKey)) }
}

// write makes a put or a delete with a proof. A receipt must name a new entry that matches the
// request, and whose condition held. A rejection must have been correct at some size.
func (w *proxiedLedger) write() (o callResult) {
	ctx := w.t.Context()
	op, holds := w.randomWrite()
	o.call = fmt.Sprintf("%+.50v", op)
	known := max(w.c.Pin().Size, w.written)
	var r client.Receipt
	if op.Op == client.OpDelete {
		r, o.err = w.c.Delete(ctx, op.Key, client.DeleteOptions{Prove: true})
	} else {
		r, o.err = w.c.PutReader(ctx, op.Key, bytes.NewReader(op.Value), client.PutOptions{ContentType: op.ContentType, If: op.If, Prove: true})
	}
	switch {
	case errors.As(o.err, new(*client.OutcomeUnknownError)):
	case client.IsCode(o.err, client.CodeKeyNotFound, client.CodePreconditionFailed):
		o.got, o.err = []string{"rejected"}, nil
	case o.err == nil && r.Proof == "":
		o.err = fmt.Errorf("the receipt has no proof: %s", r.Unproven)
	case o.err == nil:
		e := client.Entry{Seq: r.Seq, Op: op.Op, Time: r.Time, Key: op.Key, Value: op.Value, ContentType: op.ContentType}
		o.got, w.written = []string{describeEntry(&e, true)}, r.Seq+1
	}
	o.want = func(entries []*client.Entry) []string {
		if r.Proof != "" && r.Seq >= known && r.Seq < uint64(len(entries)) && holds(entries[:r.Seq]) {
			return describeEntries(entries[r.Seq:], 1, true)
		}
		if r.Proof == "" && !holds(entries) {
			return []string{"rejected"}
		}
		return nil
	}
	return o
}
