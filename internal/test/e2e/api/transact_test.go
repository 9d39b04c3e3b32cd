package api

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// A txFixture runs transactions on the keys below a prefix. The other client makes the concurrent
// changes.
type txFixture struct {
	*testing.T
	c, other *client.Client
	meddler  *e2e.Meddler
	prefix   string
}

// set writes "key=value" pairs, and deletes keys without a value.
func (f *txFixture) set(pairs string) {
	f.Helper()
	for pair := range strings.FieldsSeq(pairs) {
		op := client.BatchOp{Op: client.OpDelete, Key: f.prefix + pair}
		if key, value, isPut := strings.Cut(pair, "="); isPut {
			op = client.BatchOp{Op: client.OpPut, Key: f.prefix + key, Value: []byte(value)}
		}
		if _, err := f.other.Batch(f.Context(), []client.BatchOp{op}, ""); err != nil {
			f.Fatal(err)
		}
	}
}

func (f *txFixture) describe(entries func(func(*client.Entry, error) bool)) string {
	var pairs []string
	for e, err := range entries {
		if err != nil {
			return err.Error()
		}
		pairs = append(pairs, strings.TrimPrefix(e.Key, f.prefix)+"="+string(e.Value))
	}
	return strings.Join(pairs, " ")
}

func (f *txFixture) wantState(want string) {
	f.Helper()
	if got := f.describe(f.other.Range(f.Context(), client.RangeOptions{Prefix: f.prefix})); got != want {
		f.Errorf("the ledger has %q, want %q", got, want)
	}
}

// add adds n to the number that a key has.
func (f *txFixture) add(tx *client.Tx, key string, n int) error {
	v, err := tx.Get(f.prefix + key)
	if err != nil {
		return err
	}
	old, _ := strconv.Atoi(string(v.Data))
	if old+n < 0 {
		return errors.New("insufficient funds")
	}
	return tx.Put(f.prefix+key, []byte(strconv.Itoa(old+n)))
}

func (f *txFixture) mustTransact(fn func(*client.Tx) error) client.TxResult {
	f.Helper()
	result, err := f.c.TransactWith(f.Context(), client.TxOptions{}, fn)
	if err != nil {
		f.Fatal(err)
	}
	return result
}

func TestTransact(t *testing.T) {
	t.Parallel()
	s := e2e.Start(t, e2e.Options{})
	for _, verified := range []bool{false, true} {
		for name, test := range map[string]func(*txFixture){
			"own writes": testOwnWrites, "conflicts": testConflicts, "failures": testFailedTransactions,
			"one snapshot": testOneSnapshot, "applied once": testAppliedOnce, "many keys": testManyKeys,
		} {
			t.Run(fmt.Sprintf("%s verified=%t", name, verified), func(t *testing.T) {
				f := &txFixture{T: t, prefix: t.Name() + "/\xff"}
				f.c, f.meddler = e2e.MeddledClient(t, s, client.Options{})
				f.other = connectThrough(t, s, http.DefaultTransport)
				if !verified {
					f.c = connectThrough(t, s, f.meddler)
				}
				test(f)
			})
		}
	}
}

func connectThrough(t *testing.T, s *e2e.Process, via http.RoundTripper) *client.Client {
	c, err := client.New([]string{s.URL("")}, client.Options{HTTPClient: &http.Client{Transport: via}})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func testOwnWrites(f *txFixture) {
	f.set("a=100 c=3 e=5")
	result := f.mustTransact(func(tx *client.Tx) error { return errors.Join(f.add(tx, "a", -30), f.add(tx, "a", 30)) })
	if f.wantState("a=100 c=3 e=5"); result.Receipt.Count != 1 {
		f.Errorf("a transfer to oneself has the result %+v, want one entry", result)
	}
	result = f.mustTransact(func(tx *client.Tx) error {
		return errors.Join(tx.Delete(f.prefix+"absent"), tx.Put(f.prefix+"brief", nil), tx.Delete(f.prefix+"brief"))
	})
	if result.Receipt.Count != 0 {
		f.Errorf("deletes of absent keys have the result %+v", result)
	}
	f.mustTransact(func(tx *client.Tx) error {
		err := errors.Join(tx.Delete(f.prefix+"a"), tx.Put(f.prefix+"b", []byte("2")), f.add(tx, "c", 1), tx.Put(f.prefix+"f", nil),
			tx.Delete(f.prefix+"g"))
		for want, o := range map[string]client.TxRangeOptions{
			"b=2 c=4 e=5 f=": {}, "f= e=5 c=4 b=2": {Reverse: true}, "b=2 c=4": {Limit: 2}, "f= e=5": {Limit: 2, Reverse: true},
			"c= e=": {Start: f.prefix + "c", End: f.prefix + "f", KeysOnly: true}, "": {End: "\x00"},
		} {
			if o.Prefix = f.prefix; f.describe(tx.Range(o)) != want {
				f.Errorf("%+v: got %q, want %q", o, f.describe(tx.Range(o)), want)
			}
		}
		if _, err := tx.Get(f.prefix + "a"); !client.IsCode(err, client.CodeKeyNotFound) {
			f.Errorf("reading a deleted key: %v", err)
		}
		return err
	})
	f.wantState("b=2 c=4 e=5 f=")
}

func testConflicts(f *txFixture) {
	get := func(key string) func(*client.Tx) { return func(tx *client.Tx) { tx.Get(f.prefix + key) } }
	list := func(o client.TxRangeOptions) func(*client.Tx) {
		return func(tx *client.Tx) { o.Prefix = f.prefix; f.describe(tx.Range(o)) }
	}
	readFirst := func(tx *client.Tx) {
		for range tx.Range(client.TxRangeOptions{Prefix: f.prefix}) {
			break
		}
	}
	base := f.prefix
	for i, tc := range []struct {
		read      func(*client.Tx)
		change    string
		conflicts bool
	}{
		{get("b"), "b=1", true}, {get("b"), "b", true}, {get("b"), "d=2", false}, {get("c"), "c=1", true},
		{list(client.TxRangeOptions{}), "z=1", true}, {list(client.TxRangeOptions{}), "d", true},
		{readFirst, "a=1", true}, {readFirst, "b=2", true}, {readFirst, "b0=1", false},
		{list(client.TxRangeOptions{Limit: 1, Reverse: true}), "e=1", true},
		{list(client.TxRangeOptions{Limit: 1, Reverse: true}), "d=2", true},
		{list(client.TxRangeOptions{Limit: 1, Reverse: true}), "c=1", false},
		{list(client.TxRangeOptions{Limit: 3}), "z=1", true},
	} {
		f.prefix = fmt.Sprint(base, i, "/")
		f.set("b=1 d=1")
		_, err := f.c.TransactWith(f.Context(), client.TxOptions{Attempts: 1}, func(tx *client.Tx) error {
			tc.read(tx)
			f.set(tc.change)
			return tx.Put(base+"result", nil)
		})
		if errors.Is(err, client.ErrConflict) != tc.conflicts || err != nil && !tc.conflicts {
			f.Errorf("case %d: after the change %q: %v", i, tc.change, err)
		}
	}
}

func testOneSnapshot(f *txFixture) {
	f.set("a=1 b=1")
	var seen []string
	read := func(tx *client.Tx) error {
		_, err := tx.Get(f.prefix + "a")
		if len(seen) < 2 {
			f.set(fmt.Sprintf("a=%d b=%[1]d", len(seen)+2))
		}
		values, errMany := tx.GetMany(f.prefix+"b", f.prefix+"none")
		if err = errors.Join(err, errMany); err == nil {
			seen = append(seen, fmt.Sprintf("%s %v %s", values[0].Data, values[1], f.describe(tx.Range(client.TxRangeOptions{Prefix: f.prefix}))))
		}
		return err
	}
	f.mustTransact(read) // never conflicts
	f.mustTransact(func(tx *client.Tx) error { return errors.Join(read(tx), f.add(tx, "a", 10)) })
	if got, want := strings.Join(seen, ", "), "1 <nil> a=1 b=1, 2 <nil> a=2 b=2, 3 <nil> a=3 b=3"; got != want {
		f.Errorf("the attempts saw %q, want %q", got, want)
	}
	f.wantState("a=13 b=3")
}

func testFailedTransactions(f *txFixture) {
	f.set("a=1")
	var leaked *client.Tx
	if err := f.c.Transact(f.Context(), func(tx *client.Tx) error { leaked = tx; f.add(tx, "a", 1); return io.EOF }); err != io.EOF {
		f.Errorf("got %v, want the function's error", err)
	}
	if err := leaked.Put("late", nil); !errors.Is(err, client.ErrTxDone) {
		f.Errorf("a write after the end: %v", err)
	}
	func() {
		defer func() {
			if fault := recover(); fault != "fault" {
				f.Errorf("recovered %v, want the function's panic", fault)
			}
		}()
		f.c.Transact(f.Context(), func(tx *client.Tx) error { f.add(tx, "a", 1); panic("fault") })
	}()
	for name, read := range map[string]func(*client.Tx){
		"key":   func(tx *client.Tx) { tx.Get(f.prefix + "b") },
		"range": func(tx *client.Tx) { f.describe(tx.Range(client.TxRangeOptions{Prefix: f.prefix})) },
	} {
		err := f.c.Transact(f.Context(), func(tx *client.Tx) error {
			f.add(tx, "a", 1)
			f.meddler.Answer = func(*http.Request) *http.Response { return problemResponse(403, client.CodeForbidden) }
			read(tx)
			f.meddler.Answer = nil
			return nil
		})
		if err == nil {
			f.Errorf("a transaction that ignores the error of a %s read succeeds", name)
		}
	}
	f.wantState("a=1")
}

func problemResponse(status int, code client.Code) *http.Response {
	return &http.Response{StatusCode: status, Header: http.Header{"Content-Type": {"application/problem+json"}},
		Body: io.NopCloser(strings.NewReader(fmt.Sprintf(`{"type":"urn:scribe:problem:%s","code":%[1]q}`, code)))}
}

func testAppliedOnce(f *txFixture) {
	f.set("a=100")
	runs := 0
	pay := func(tx *client.Tx) error { runs++; return f.add(tx, "a", -60) }
	isFirst := true
	f.meddler.Answer = func(r *http.Request) *http.Response {
		if r.URL.Path != "/v1/batch" {
			return nil
		}
		if !isFirst { // as if the ledger had forgotten the key
			return problemResponse(412, client.CodePreconditionFailed)
		}
		isFirst = false
		if resp, err := http.DefaultTransport.RoundTrip(r); err == nil {
			resp.Body.Close()
		}
		return problemResponse(503, client.CodeOutcomeUnknown)
	}
	unknown, ok := errors.AsType[*client.OutcomeUnknownError](f.c.Transact(f.Context(), pay))
	if f.meddler.Answer = nil; !ok {
		f.Fatal("the outcome of a lost response is not reported as unknown")
	}
	result, err := f.c.TransactWith(f.Context(), client.TxOptions{IdempotencyKey: unknown.IdempotencyKey}, pay)
	if f.wantState("a=40"); err != nil || !result.Repeated || result.Receipt.Count != 1 || runs != 1 {
		f.Errorf("the repetition returns %+v, %v after %d runs", result, err, runs)
	}

	// Another call with the key commits first. It leaves enough for a second payment, or it does not.
	// The key is padded with spaces, which a header loses and the path of a lookup keeps.
	for _, balance := range []int{100, 200} {
		f.set(fmt.Sprint("a=", balance))
		o := client.TxOptions{IdempotencyKey: fmt.Sprintf(" %x ", result.Receipt.FirstSeq*1000+uint64(balance))}
		var first client.TxResult
		second, err := f.c.TransactWith(f.Context(), o, func(tx *client.Tx) (err error) {
			if first, err = f.other.TransactWith(f.Context(), o, pay); err != nil {
				return err
			}
			return pay(tx)
		})
		if f.wantState(fmt.Sprint("a=", balance-60)); err != nil || first.Repeated || !second.Repeated || second.Receipt.FirstSeq != first.Receipt.FirstSeq {
			f.Errorf("concurrent calls return %+v and %+v, %v", first, second, err)
		}
	}
}

func testManyKeys(f *txFixture) {
	f.set("a=1 b=2")
	keys := []string{f.prefix + "a", f.prefix + "none", f.prefix + "b"}
	if len(f.c.Verifiers()) == 0 { // needs two requests
		keys = append(strings.Fields(strings.Repeat("none ", 999)), keys...)
	}
	before, err := f.c.GetMany(f.Context(), keys, client.GetOptions{})
	if err != nil {
		f.Fatal(err)
	}
	f.set("a b=3")
	for i, o := range []client.GetOptions{{Version: client.AsOfSeq(before.AsOf - 1)}, {Version: client.AsOfTime(before.Values[len(keys)-1].Time)},
		{}, {Consistency: client.Consistency{Stale: true}}} {
		got, err := f.c.GetMany(f.Context(), keys, o)
		if err != nil {
			f.Fatal(err)
		}
		a, none, b := got.Values[len(keys)-3], got.Values[len(keys)-2], got.Values[len(keys)-1]
		if isOld := i < 2; (a != nil) != isOld || none != nil || (string(b.Data) == "2") != isOld ||
			(b.Proven.Guarantee == client.Current) != (len(f.c.Verifiers()) > 0) {
			f.Errorf("%+v: got %+v, %+v, %+v", o, a, none, b)
		}
	}
}

// A switchboard sends all requests to one address.
type switchboard struct{ addr string }

func (s *switchboard) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.URL.Host = s.addr
	return http.DefaultTransport.RoundTrip(r)
}

// TestTransactAcrossHistories replaces the ledger between a read and the commit, with one in which
// the version that was read has another value.
func TestTransactAcrossHistories(t *testing.T) {
	t.Parallel()
	lost, restored := e2e.Start(t, e2e.Options{}), e2e.Start(t, e2e.Options{})
	f := &txFixture{T: t, other: connectThrough(t, lost, http.DefaultTransport)}
	f.set("a=100")
	f.other = connectThrough(t, restored, http.DefaultTransport)
	f.set("a=5")
	via := &switchboard{lost.Addr}
	f.c = connectThrough(t, lost, via)
	f.mustTransact(func(tx *client.Tx) error {
		defer func() { via.addr = restored.Addr }()
		return f.add(tx, "a", 1)
	})
	f.wantState("a=6")
}
