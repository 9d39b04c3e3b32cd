package httpapi

import (
	"fmt"
	"net/http/httptest"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/tlog"
)

// drawPastReads returns reads of a key as of a seq or time, and reads of its history. Their results
// omit what was proven.
func drawPastReads(t *rapid.T, x *ledgerFixture) []func(*client.Client) (any, error) {
	key := rapid.SampledFrom([]string{"hot", "hot", "a", "\xff", "first", "none"}).Draw(t, "key")
	seq := rapid.Uint64Range(0, uint64(len(x.all))+2).Draw(t, "seq")
	at := time.UnixMicro(int64(seq)*1000 + rapid.Int64Range(-1, 1).Draw(t, "offset"))
	seq = min(seq, uint64(len(x.all))-1) // Unlike a time, a seq must not be in the future.
	history := client.HistoryOptions{Limit: rapid.Uint64Range(0, 3).Draw(t, "limit") * 7, PageSize: rapid.Uint64Range(0, 3).Draw(t, "page") * 3,
		Values: rapid.Bool().Draw(t, "values")}
	before := history
	before.Before = &seq
	get := func(s client.Selector) func(*client.Client) (any, error) {
		return func(c *client.Client) (any, error) {
			return withoutProven(c.Get(t.Context(), key, client.GetOptions{Version: s}))
		}
	}
	list := func(o client.HistoryOptions) func(*client.Client) (any, error) {
		return func(c *client.Client) (any, error) { return collectEntries(c.History(t.Context(), key, o)) }
	}
	return []func(*client.Client) (any, error){get(client.AsOfSeq(seq)), get(client.AsOfTime(at)), get(client.AtSeq(seq)), list(history), list(before)}
}

func withoutProven(v *client.Value, err error) (*client.Value, error) {
	if v != nil {
		v.Proven = client.Proven{}
	}
	return v, err
}

// isSameResult reports whether two reads have the same result or the same kind of "not found".
func isSameResult(got any, err error, want any, wantErr error) bool {
	for _, code := range []client.Code{client.CodeKeyNotFound, client.CodeVersionNotFound} {
		if client.IsCode(wantErr, code) {
			return client.IsCode(err, code)
		}
	}
	return err == nil && wantErr == nil && reflect.DeepEqual(got, want)
}

func TestPastReadsAreProven(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		x := newLedgerFixture(t)
		x.runRandomOps(t)
		m := &interceptor{x: x, target: rapid.SampledFrom([]func(string) string{nil, withoutSealing}).Draw(t, "server")}
		m.hasStateProofs = rapid.Bool().Draw(t, "state proofs")
		checking, plain := m.verifyingClient(), m.client(client.Options{})
		if rapid.Bool().Draw(t, "signed answers") {
			checking.AcceptSignedAnswers()
		}
		for i, read := range drawPastReads(t, x) {
			got, err := read(checking)
			if want, wantErr := read(plain); !isSameResult(got, err, want, wantErr) {
				t.Fatalf("read %d: %+v, %v; want %+v, %v", i, got, err, want, wantErr)
			}
		}
	})
}

// A proxy asks another question, so every proof is genuine. The client must fail or be right.
func TestProofsOfOtherVersionsAreRejected(t *testing.T) {
	point := regexp.MustCompile(`(as_of_seq|as_of_time|before)=[^&]*`)
	rapid.Check(t, func(t *rapid.T) {
		x := newLedgerFixture(t)
		x.runRandomOps(t)
		x.seal()
		x.runMaintenance(100)
		m := &interceptor{x: x, target: func(target string) string {
			other := rapid.IntRange(0, len(x.all)).Draw(t, "other seq")
			switch lie := rapid.IntRange(0, 3).Draw(t, "lie"); {
			case lie == 0:
				return strings.Replace(target, "/hot", "/a", 1)
			case lie == 1 && strings.HasPrefix(target, "/v1/history/"):
				return point.ReplaceAllString(target, "before="+fmt.Sprint(other))
			case lie == 1 && strings.HasPrefix(target, "/v1/proof/history/"):
				return point.ReplaceAllString(target, "") + "&as_of_seq=" + fmt.Sprint(other)
			}
			return target
		}}
		checking, plain := m.verifyingClient(), (&interceptor{x: x}).client(client.Options{})
		for i, read := range drawPastReads(t, x) {
			got, err := read(checking)
			want, wantErr := read(plain)
			isRejected := client.Refused(err) || strings.Contains(fmt.Sprint(err), "invalid response")
			if !isRejected && !isSameResult(got, err, want, wantErr) && !isCutShortByCursor(got, err, want) {
				t.Fatalf("read %d: %+v, %v; want %+v, %v", i, got, err, want, wantErr)
			}
		}
	})
}

// isCutShortByCursor reports whether a list has failed after only correct entries, because the server
// rejects the cursor of a query that the interceptor has changed.
func isCutShortByCursor(got any, err error, want any) bool {
	if !strings.Contains(fmt.Sprint(err), "the cursor belongs to a different query") {
		return false
	}
	listed, all := got.([]client.Entry), want.([]client.Entry)
	return len(listed) == 0 || (len(listed) <= len(all) && reflect.DeepEqual(listed, all[:len(listed)]))
}

// Reading a few versions of a key that has many costs one small proof.
func TestHistoryProofIsPaged(t *testing.T) {
	x := newLedgerFixture(t)
	for i := range 300 {
		x.writeKey("hot", tlog.OpPut, fmt.Sprint(i))
	}
	x.seal()
	x.runMaintenance(1000)
	requests, size := 0, 0
	c := (&interceptor{x: x, response: func(_ string, w *httptest.ResponseRecorder) { requests, size = requests+1, size+w.Body.Len() }}).verifyingClient()
	if _, err := c.CurrentCheckpoint(t.Context()); err != nil { // Otherwise the read first checks that the ledger has the seq.
		t.Fatal(err)
	}
	requests, size = 0, 0
	seq := x.newestVersion("hot", 150).Seq
	if v, err := c.Get(t.Context(), "hot", client.GetOptions{Version: client.AsOfSeq(seq)}); err != nil || v.Seq != seq || requests != 2 || size > 4<<10 {
		t.Errorf("%+v, %v, with %d requests and %d bytes", v, err, requests, size)
	}
	if all, err := collectEntries(c.History(t.Context(), "hot", client.HistoryOptions{})); err != nil || len(all) != 300 {
		t.Errorf("%d versions, %v", len(all), err)
	}
}
