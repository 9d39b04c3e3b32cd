package e2e

import (
	"bytes"
	"cmp"
	"context"
	"errors"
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

// A ProxiedLedger is a node with a verifying client behind a dishonest proxy.
type ProxiedLedger struct {
	T       *testing.T
	Rand    *rand.Rand
	Node    *Process
	direct  *client.Client
	Proxy   *DishonestProxy
	c       *client.Client
	Entries []*client.Entry // the model, indexed by seq

	Reconnect func() // replaces the client

	skew time.Duration // of the client's clock

	Written            uint64 // one more than the seq of c's last write
	sleeps             int    // during the current call
	Rejected, Survived int    // tampered calls that failed and that succeeded
}

func NewProxiedLedger(t *testing.T, seed uint64) *ProxiedLedger {
	w := &ProxiedLedger{T: t, Rand: rand.New(rand.NewPCG(seed, 0)), Node: Start(t, Options{Quiet: true})}
	keys := []string{"a", "a\x00", "a/1", "a/2", "a//b", "a+b c", "../x", "%2F?x=1#", "00", "\xff", "\xff\xff", "é", "q\"\r\n<",
		strings.Repeat("\xfe", 4096)}
	for range 3 {
		keys = append(keys, "r"+string(w.randomBytes(w.Rand.IntN(20))))
	}
	transport := &http.Transport{DisableCompression: true}
	t.Cleanup(transport.CloseIdleConnections)
	w.Proxy = &DishonestProxy{Rand: w.Rand, Transport: transport, keys: keys}
	var err error
	if w.direct, err = client.New([]string{w.Node.URL("")}, client.Options{}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.direct.CloseIdleConnections)
	w.newClient(tlog.Checkpoint{})
	w.Reconnect = func() { w.newClient(Pick(w.Rand, w.c.Pin(), tlog.Checkpoint{})) }
	return w
}

func (w *ProxiedLedger) newClient(pin tlog.Checkpoint) {
	w.Written = 0
	w.c = VerifyingClient(w.T, w.Node.URL(""), w.Node.VerifierKey(), client.Options{Pin: pin,
		HTTPClient: &http.Client{Transport: w.Proxy},
		Now:        func() time.Time { return time.Now().Add(w.skew) },
		Sleep: func(context.Context, time.Duration) error {
			w.sleeps++
			if w.sleeps > 10 {
				return errors.New("the call retries without end")
			}
			return nil
		}})
}

func (w *ProxiedLedger) randomBytes(n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(w.Rand.Uint32())
	}
	return b
}

func (w *ProxiedLedger) RandomKey() string { return Pick(w.Rand, w.Proxy.keys...) }

func (w *ProxiedLedger) RandomPrefix() string {
	return Pick(w.Rand, "", "", "a", "a/", "0", "\xff", "r")
}

// RandomSeq returns a seq that the ledger has reached, and usually a recent one.
func (w *ProxiedLedger) RandomSeq() uint64 {
	return uint64(max(0, len(w.Entries)-1-w.Rand.IntN(Pick(w.Rand, 8, 40, len(w.Entries)+1))))
}

// RandomTime returns a time that is usually at or next to that of an entry.
func (w *ProxiedLedger) RandomTime() time.Time {
	if seq := w.RandomSeq(); seq < uint64(len(w.Entries)) && w.Rand.IntN(6) > 0 {
		return w.Entries[seq].Time.Add(Pick(w.Rand, 0, -time.Nanosecond, time.Nanosecond))
	}
	return time.Now().Add(Pick(w.Rand, -time.Hour, time.Hour))
}

func (w *ProxiedLedger) randomPut() client.BatchOp {
	op := client.BatchOp{Op: client.OpPut, Key: w.RandomKey(), Value: []byte(Pick(w.Rand, "", "same", "same", "\u2028<\x00"))}
	if w.Rand.IntN(3) == 0 {
		op.Value = w.randomBytes(Pick(w.Rand, 1, 9, 9, 9, 300, 300, 70_000))
	}
	op.ContentType = Pick(w.Rand, "", "", "application/octet-stream", "text/plain; a=\"b\"\tc", "é/\u2028<", strings.Repeat("x", 255))
	return op
}

// ChangeLedger does what other clients and the ledger's maintenance would do between two calls.
func (w *ProxiedLedger) ChangeLedger() {
	var err error
	switch ctx, op := w.T.Context(), w.randomPut(); w.Rand.IntN(60) {
	case 0:
		_, err = w.direct.Seal(ctx)
	case 1:
		_, err = w.direct.Compact(ctx, false)
	case 2, 3, 4, 5:
		_, err = w.direct.Delete(ctx, op.Key, client.DeleteOptions{})
	case 6, 7, 8, 9, 10, 11, 12, 13, 14, 15:
		_, err = w.direct.Put(ctx, op.Key, op.Value, client.PutOptions{ContentType: op.ContentType})
	case 16:
		w.Reconnect()
	case 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28: // A client that was refused state proofs asks for them again.
		w.skew += time.Minute
	}
	if err != nil && !client.IsCode(err, client.CodeKeyNotFound) {
		w.T.Fatal(err)
	}
	w.updateModel()
}

// SealWithFilter seals the newest entries into a segment that is large enough for a key filter.
func (w *ProxiedLedger) SealWithFilter() {
	ctx, filler := w.T.Context(), client.BatchOp{Op: client.OpPut, Key: "filler"}
	_, putErr := w.direct.Batch(ctx, slices.Repeat([]client.BatchOp{filler}, 1000), "")
	_, deleteErr := w.direct.Delete(ctx, filler.Key, client.DeleteOptions{})
	if _, err := w.direct.Seal(ctx); cmp.Or(putErr, deleteErr, err) != nil {
		w.T.Fatal(putErr, deleteErr, err)
	}
	w.updateModel()
}

func (w *ProxiedLedger) updateModel() {
	for e, err := range w.direct.Entries(w.T.Context(), client.EntriesOptions{From: uint64(len(w.Entries))}) {
		if err != nil {
			w.T.Fatal(err)
		}
		w.Entries = append(w.Entries, e)
	}
}

// A CallResult is the result of a call, with a function that computes it from the model.
type CallResult struct {
	Call string
	Got  []string // what the call returned, possibly before an error
	Err  error
	// Want returns the correct result for a ledger with these entries.
	Want func(entries []*client.Entry) []string
}

func (w *ProxiedLedger) RunCall() {
	w.CheckCall(w.c.Pin().Size, Pick(w.Rand, w.get, w.get, w.get, w.getMany, w.latest, w.history, w.listRange, w.listRange, w.feed, w.write, w.write))
}

// CheckCall decides whether to tamper, makes a call with a client whose pin has the given size, and
// compares the result with the model.
func (w *ProxiedLedger) CheckCall(pinned uint64, call func() CallResult) {
	w.Proxy.Rate, w.Proxy.Frozen = Pick(w.Rand, 0, 0, 0.15, 0.3, 0.6), w.Rand.IntN(8) == 0
	honest := w.Proxy.Rate == 0 && !w.Proxy.Frozen
	w.Proxy.Log, w.sleeps = nil, 0
	known := max(pinned, w.Written)
	if honest {
		known = uint64(len(w.Entries))
	}
	o := call()
	w.updateModel()
	correct := false
	for size := int(known); size <= len(w.Entries) && !correct; size++ {
		want := o.Want(w.Entries[:size])
		if o.Err != nil {
			want = want[:min(len(want), len(o.Got))]
		}
		correct = slices.Equal(o.Got, want)
	}
	// RandomSeq names a seq that does not exist only while the ledger is empty.
	isBeyondEnd := known == 0 && errors.Is(o.Err, client.ErrNotReached)
	switch {
	case !correct || (honest && o.Err != nil && !isBeyondEnd):
		w.T.Fatalf("%.500s, knowing %d of %d entries:\ngot  %.200q, %v\nwant %.200q\n%s", o.Call, known, len(w.Entries), o.Got, o.Err,
			o.Want(w.Entries), strings.Join(w.Proxy.Log, "\n"))
	case !honest && o.Err != nil:
		w.Rejected++
	case !honest:
		w.Survived++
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

func (o *CallResult) collect(list iter.Seq2[*client.Entry, error], limit uint64, withValues bool) {
	for e, err := range list {
		o.Err = err
		if err != nil {
			return
		}
		o.Got = append(o.Got, describeEntry(e, withValues))
		if uint64(len(o.Got)) == limit {
			return
		}
	}
}

// acceptNotFound treats "not found" as an empty result.
func (o *CallResult) acceptNotFound() {
	if client.IsCode(o.Err, client.CodeKeyNotFound, client.CodeVersionNotFound) {
		o.Err = nil
	}
}

// VersionsWhere returns the puts and deletes that match, newest first.
func VersionsWhere(entries []*client.Entry, match func(*client.Entry) bool) (out []*client.Entry) {
	for _, e := range slices.Backward(entries) {
		if e.Op != client.OpSegment && match(e) {
			out = append(out, e)
		}
	}
	return out
}

// LiveWhere returns the newest matching version of each key, in key order and without deletes.
func LiveWhere(entries []*client.Entry, match func(*client.Entry) bool) (out []*client.Entry) {
	newest := make(map[string]*client.Entry)
	for _, e := range VersionsWhere(entries, match) {
		newest[e.Key] = cmp.Or(newest[e.Key], e)
	}
	for _, key := range slices.Sorted(maps.Keys(newest)) {
		if newest[key].Op == client.OpPut {
			out = append(out, newest[key])
		}
	}
	return out
}

func (w *ProxiedLedger) get() (o CallResult) {
	key, seq, at := w.RandomKey(), w.RandomSeq(), w.RandomTime()
	var opts client.GetOptions
	selects := func(*client.Entry) bool { return true }
	switch w.Rand.IntN(5) {
	case 0:
		if seq < uint64(len(w.Entries)) && w.Rand.IntN(4) > 0 {
			key = w.Entries[seq].Key
		}
		opts.Version, selects = client.AtSeq(seq), func(e *client.Entry) bool { return e.Seq == seq }
	case 1:
		opts.Version, selects = client.AsOfSeq(seq), func(e *client.Entry) bool { return e.Seq <= seq }
	case 2:
		opts.Version, selects = client.AsOfTime(at), func(e *client.Entry) bool { return !e.Time.After(at) }
	}
	o.Call = fmt.Sprintf("Get(%.50q, %+v)", key, opts)
	var r *client.ValueReader
	r, o.Err = w.c.GetReader(w.T.Context(), key, opts)
	if o.Err == nil {
		e := client.Entry{Seq: r.Seq, Op: client.OpPut, Time: r.Time, Key: key, ContentType: r.ContentType}
		e.Value, o.Err = io.ReadAll(r)
		o.Got = []string{describeEntry(&e, true)}
	}
	o.acceptNotFound()
	o.Want = func(entries []*client.Entry) []string {
		return describeEntries(LiveWhere(entries, func(e *client.Entry) bool { return e.Key == key && selects(e) }), 0, true)
	}
	return o
}

// getMany reads several keys, which must all be from one state.
func (w *ProxiedLedger) getMany() (o CallResult) {
	keys := []string{w.RandomKey(), w.RandomKey(), w.RandomKey()}
	o.Call = fmt.Sprintf("GetMany(%.50q)", keys)
	var got *client.Values
	got, o.Err = w.c.GetMany(w.T.Context(), keys, client.GetOptions{})
	if o.Err == nil {
		for i, v := range got.Values {
			if v != nil {
				o.Got = append(o.Got, describeEntry(&client.Entry{Seq: v.Seq, Op: client.OpPut, Time: v.Time, Key: keys[i],
					ContentType: v.ContentType, Value: v.Data}, true))
			}
		}
	}
	o.Want = func(entries []*client.Entry) (want []string) {
		for _, key := range keys {
			want = append(want, describeEntries(LiveWhere(entries, func(e *client.Entry) bool { return e.Key == key }), 0, true)...)
		}
		return want
	}
	return o
}

func (w *ProxiedLedger) latest() (o CallResult) {
	key := w.RandomKey()
	o.Call = fmt.Sprintf("VerifyLatest(%.50q)", key)
	var l *client.Latest
	l, o.Err = w.c.VerifyLatest(w.T.Context(), key, client.LatestOptions{})
	if o.Err == nil && l.Newest != nil {
		r := l.Newest
		o.Got = []string{describeEntry(&client.Entry{Seq: r.Seq, Op: client.Op(r.Op.String()), Time: time.UnixMicro(r.Time),
			Key: string(r.Key), ContentType: r.ContentType}, false)}
	}
	o.acceptNotFound()
	o.Want = func(entries []*client.Entry) []string {
		return describeEntries(VersionsWhere(entries, func(e *client.Entry) bool { return e.Key == key }), 1, false)
	}
	return o
}

func (w *ProxiedLedger) history() (o CallResult) {
	key := w.RandomKey()
	opts := client.HistoryOptions{Before: Pick(w.Rand, nil, new(w.RandomSeq())), Limit: w.Rand.Uint64N(6), PageSize: w.Rand.Uint64N(4),
		Values: w.Rand.IntN(2) == 0}
	o.Call = fmt.Sprintf("History(%.50q, %+v)", key, opts)
	o.collect(w.c.History(w.T.Context(), key, opts), 0, opts.Values)
	o.acceptNotFound()
	o.Want = func(entries []*client.Entry) []string {
		return describeEntries(VersionsWhere(entries, func(e *client.Entry) bool {
			return e.Key == key && (opts.Before == nil || e.Seq < *opts.Before)
		}), opts.Limit, opts.Values)
	}
	return o
}

func (w *ProxiedLedger) listRange() (o CallResult) {
	opts := client.RangeOptions{Prefix: w.RandomPrefix(), Start: Pick(w.Rand, "", "", w.RandomKey()), End: Pick(w.Rand, "", "", w.RandomKey()),
		Limit: w.Rand.Uint64N(6), PageSize: w.Rand.Uint64N(4), Reverse: w.Rand.IntN(2) == 0, KeysOnly: w.Rand.IntN(2) == 0}
	switch w.Rand.IntN(4) {
	case 0:
		opts.AsOfSeq = new(w.RandomSeq())
	case 1:
		opts.AsOfTime = w.RandomTime()
	}
	o.Call = fmt.Sprintf("Range(%+.50v)", opts)
	o.collect(w.c.Range(w.T.Context(), opts), 0, !opts.KeysOnly)
	o.acceptNotFound()
	o.Want = func(entries []*client.Entry) []string {
		live := LiveWhere(entries, func(e *client.Entry) bool {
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
func (w *ProxiedLedger) feed() (o CallResult) {
	opts := client.EntriesOptions{From: w.RandomSeq(), Prefix: w.RandomPrefix(), Limit: w.Rand.Uint64N(6), PageSize: Pick[uint64](w.Rand, 0, 3),
		KeysOnly: w.Rand.IntN(2) == 0}
	o.Want = func(entries []*client.Entry) []string {
		return describeEntries(slices.DeleteFunc(slices.Clone(entries), func(e *client.Entry) bool {
			return e.Seq < opts.From || (opts.Prefix != "" && (e.Op == client.OpSegment || !strings.HasPrefix(e.Key, opts.Prefix)))
		}), opts.Limit, !opts.KeysOnly)
	}
	if existing := len(o.Want(w.Entries)); existing > 0 && w.Rand.IntN(2) == 0 {
		opts.Limit = uint64(existing)
		o.Call = fmt.Sprintf("Watch(%+v)", opts)
		o.collect(w.c.Watch(w.T.Context(), client.WatchOptions{From: &opts.From, Prefix: opts.Prefix, KeysOnly: opts.KeysOnly}),
			opts.Limit, !opts.KeysOnly)
	} else {
		o.Call = fmt.Sprintf("Entries(%+v)", opts)
		o.collect(w.c.Entries(w.T.Context(), opts), 0, !opts.KeysOnly)
	}
	o.acceptNotFound()
	return o
}

// RandomWrite returns a put or a delete, and a function that reports whether a ledger with the
// given entries accepts it.
func (w *ProxiedLedger) RandomWrite() (op client.BatchOp, holds func([]*client.Entry) bool) {
	op = w.randomPut()
	hasKey := func(e *client.Entry) bool { return e.Key == op.Key }
	accepts := func([]*client.Entry) bool { return true }
	versions := VersionsWhere(w.Entries, hasKey)
	switch choice := w.Rand.IntN(6); {
	case choice == 0:
		op.If, accepts = client.IfAbsent(), func(live []*client.Entry) bool { return len(live) == 0 }
	case choice == 1 && len(versions) > 0:
		seq := Pick(w.Rand, versions[:min(2, len(versions))]...).Seq
		op.If, accepts = client.IfSeq(seq), func(live []*client.Entry) bool { return len(live) == 1 && live[0].Seq == seq }
	case choice == 2:
		op, accepts = client.BatchOp{Op: client.OpDelete, Key: op.Key}, func(live []*client.Entry) bool { return len(live) == 1 }
	}
	return op, func(entries []*client.Entry) bool { return accepts(LiveWhere(entries, hasKey)) }
}

// write makes a put or a delete with a proof. A receipt must name a new entry that matches the
// request, and whose condition held. A rejection must have been correct at some size.
func (w *ProxiedLedger) write() (o CallResult) {
	ctx := w.T.Context()
	op, holds := w.RandomWrite()
	o.Call = fmt.Sprintf("%+.50v", op)
	known := max(w.c.Pin().Size, w.Written)
	var r client.Receipt
	if op.Op == client.OpDelete {
		r, o.Err = w.c.Delete(ctx, op.Key, client.DeleteOptions{Prove: true})
	} else {
		r, o.Err = w.c.PutReader(ctx, op.Key, bytes.NewReader(op.Value), client.PutOptions{ContentType: op.ContentType, If: op.If, Prove: true})
	}
	switch {
	case errors.As(o.Err, new(*client.OutcomeUnknownError)):
	case client.IsCode(o.Err, client.CodeKeyNotFound, client.CodePreconditionFailed):
		o.Got, o.Err = []string{"rejected"}, nil
	case o.Err == nil && r.Proof == "":
		o.Err = fmt.Errorf("the receipt has no proof: %s", r.Unproven)
	case o.Err == nil:
		e := client.Entry{Seq: r.Seq, Op: op.Op, Time: r.Time, Key: op.Key, Value: op.Value, ContentType: op.ContentType}
		o.Got, w.Written = []string{describeEntry(&e, true)}, r.Seq+1
	}
	o.Want = func(entries []*client.Entry) []string {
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
