package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
)

// meteredBackend encodes each write with its index rows, as a node would, and records the charge.
type meteredBackend struct {
	*model
	api           *API
	x             provenIndex
	held, encoded int
}

func newMeteredBackend(t *testing.T, maxRequestMemory int64) *meteredBackend {
	b := &meteredBackend{model: newModel(), x: provenIndex{newLedgerFixture(t)}}
	b.x.create("c")
	b.api = New(Options{Backend: serving(b), MaxRequestMemory: maxRequestMemory})
	t.Cleanup(func() {
		if held := b.api.budget.Held(); held != 0 {
			t.Errorf("%d bytes are still held", held)
		}
	})
	return b
}

func (b *meteredBackend) Write(ctx context.Context, cmd *ledger.Command) (ledger.Receipt, error) {
	data, err := command.EncodeIndexed(cmd, command.Lookups{}, b.x.l.Indexes())
	if err != nil {
		return ledger.Receipt{}, err
	}
	withoutRows, err := command.EncodeWrite(cmd)
	if err != nil {
		return ledger.Receipt{}, err
	}
	b.held, b.encoded = int(b.api.budget.Held()), len(data)-len(withoutRows)
	return b.model.Write(ctx, cmd)
}

func (b *meteredBackend) WriteAll(ctx context.Context, cmds []*ledger.Command) []ledger.Result {
	out := make([]ledger.Result, len(cmds))
	for i, cmd := range cmds {
		out[i].Receipt, out[i].Err = b.Write(ctx, cmd)
	}
	return out
}

// wideDocument returns a document with the given number of rows of 500 bytes.
func wideDocument(rows int) string {
	numbers := make([]string, rows)
	for i := range numbers {
		numbers[i] = fmt.Sprint(i)
	}
	return `{"c":"` + strings.Repeat("c", 500) + `","n":[` + strings.Join(numbers, ",") + `]}`
}

func putOp(key, document string) string {
	return `{"op":"put","key":"` + key + `","json":` + document + `}`
}

func repeatedBatch(op string, count int) string {
	return `{"ops":[` + strings.Repeat(op+",", count-1) + op + `]}`
}

func TestWriteIsChargedForItsExpansion(t *testing.T) {
	for name, tc := range map[string]struct {
		request, body string
		ops, rowBytes int // ops is the number of opening braces in a batch
	}{
		"small put":  {"PUT /v1/kv/d/1", wideDocument(1), 0, 500},
		"put":        {"PUT /v1/kv/d/1", wideDocument(200), 0, 100_000},
		"rows":       {"POST /v1/batch", repeatedBatch(putOp("d/1", wideDocument(200)), 10), 21, 1_000_000},
		"operations": {"POST /v1/batch", repeatedBatch(putOp("k", "1"), 10_000), 10_000, 0},
		"reconcile":  {"POST /v1/admin/reconcile", `{"batch":` + repeatedBatch(putOp("k", "1"), 10_000) + `}`, 10_000, 0},
	} {
		t.Run(name, func(t *testing.T) {
			b := newMeteredBackend(t, 0)
			if r := doRequest(b.api, tc.request, tc.body, jsonType, "X-Scribe-Commit: 1"); r.status != http.StatusCreated || b.encoded < tc.rowBytes {
				t.Fatalf("%d bytes of rows: %+v", b.encoded, r)
			}
			expansion := 2*b.encoded + tc.ops*batchOpBytes
			if want := len(tc.body) + expansion - expansion%expansionStep; b.held != want {
				t.Errorf("%d bytes were charged, want %d", b.held, want)
			}
		})
	}
}

func TestRowsBeyondTheMemoryOfTheNode(t *testing.T) {
	b := newMeteredBackend(t, 250<<10) // for about 150 rows
	fits, exceeds := putOp("d/1", wideDocument(100)), putOp("d/2", wideDocument(200))
	if r := doRequest(b.api, "POST /v1/batch", repeatedBatch(fits, 2), jsonType); r.status != http.StatusRequestEntityTooLarge ||
		!strings.Contains(r.body, "memory limit") {
		t.Errorf("batch: %+v", r)
	}
	// A stream splits its group, and rejects only the operation that cannot fit.
	r := doRequest(b.api, "POST /v1/stream", strings.Join([]string{fits, fits, exceeds, fits, ""}, "\n"), "Content-Type: application/x-ndjson")
	if strings.Count(r.body, codeBatchTooLarge) != 1 || len(b.log) != 3 || b.held/expansionStep != 2*b.encoded/expansionStep {
		t.Errorf("stream: %d entries, %d bytes charged for %d of rows: %+v", len(b.log), b.held, b.encoded, r)
	}
}

// TestSmallBatchDoesNotWaitForExpansions checks that large requests cannot delay a transaction.
func TestSmallBatchDoesNotWaitForExpansions(t *testing.T) {
	b := newMeteredBackend(t, 0)
	half, overdraft := b.api.budget.Expansion(0), b.api.budget.Expansion(0)
	for claim, n := range map[*quota.Claim]int64{&half: 128 << 20, &overdraft: 1 << 30} {
		if !claim.Grow(t.Context(), n) {
			t.Fatalf("no capacity for %d bytes", n)
		}
		defer claim.Shrink(n)
	}
	if r := doRequest(b.api, "POST /v1/batch", repeatedBatch(putOp("d/1", wideDocument(1)), 20), jsonType); r.status != http.StatusCreated {
		t.Errorf("%+v", r)
	}
}

// TestBatchIsNotDecodedBeforeItIsCharged checks that a small body with many operations waits for the
// budget before it takes their memory. Each body ends in an error that only decoding would find.
func TestBatchIsNotDecodedBeforeItIsCharged(t *testing.T) {
	budget := quota.NewBudget(1<<20, 0)
	half, overdraft := budget.Expansion(0), budget.Expansion(0)
	if !half.Grow(t.Context(), 1<<19) || !overdraft.Grow(t.Context(), 1) {
		t.Fatal("no capacity")
	}
	limits := request.Limits{Key: 10, Value: 10, Ops: 10_000, Bytes: 1 << 20}
	for media, body := range map[string]string{
		mediaJSON:        repeatedBatch(putOp("k", "1"), 1000) + "!",
		mediaBinaryBatch: strings.Repeat("\x01\x01k\x00", 1000) + "!",
	} {
		e := &expansion{ctx: t.Context(), claim: budget.Expansion(0), gate: new(coldGate)}
		_, err := decodeBatch(e, media, []byte(body), limits)
		if p, ok := errors.AsType[*problem](err); !ok || p.code != codeOverloaded {
			t.Errorf("%s: %v", media, err)
		}
	}
}

func TestEvidenceIsChargedAndLimited(t *testing.T) {
	api := New(Options{Backend: serving(newModel()), MaxRequestMemory: 3 << 20})
	c := &call{usage: usage{expansion: expansion{ctx: t.Context(), claim: api.budget.Expansion(0), gate: new(coldGate)}}}
	c.req = requestInfo{Request: httptest.NewRequest(http.MethodGet, "/", nil), lease: &lease{auth: &c.auth}}
	c.turn = scanTurn{queue: api.scans, req: &c.req}
	m := evidenceMeter{limits: api.evidence, c: c}
	if err := m.grow(1 << 20); err != nil || api.budget.Held() != 2<<20 {
		t.Errorf("%d bytes were charged: %v", api.budget.Held(), err)
	}
	if p, ok := errors.AsType[*problem](m.grow(1<<20 + 1)); !ok || p.code != codeEvidenceTooLarge {
		t.Errorf("beyond a third of the memory: %v", p)
	}
}
