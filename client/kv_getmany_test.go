package client

import (
	"errors"
	"io"
	"net/http"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/position"
	"github.com/scribe-ledger/scribe/internal/server/listwire"
)

// requestedKeys decodes the body of a request to /v1/get.
func requestedKeys(r *http.Request) (keys []string, _ error) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	err = listwire.DecodeKeys(body, func(key []byte) error {
		keys = append(keys, string(key))
		return nil
	})
	return keys, err
}

// getMany serves /v1/get for the newest state, which must not be empty.
func (f *fake) getMany(w http.ResponseWriter, r *http.Request) {
	keys, err := requestedKeys(r)
	if err != nil {
		f.t.Error(err)
	}
	entries := make([]*Entry, len(keys))
	for i, key := range keys {
		if e := f.newest(key); e != nil && e.Op == OpPut {
			entries[i] = e
		}
	}
	last := &f.all[len(f.all)-1]
	f.send(w, getPath, 200, map[string]any{"as_of_seq": last.Seq, "position": position.After(last.Seq, last.LeafHash).String(),
		"entries": entries})
}

func TestGetManyRejectsInvalidResponses(t *testing.T) {
	f, c := newFake(t)
	f.add(OpPut, "a", "1", "")
	f.add(OpPut, "b", "2", "")
	for name, tamper := range map[string]func(doc map[string]any, entries []any){
		"swapped":        func(_ map[string]any, e []any) { e[0], e[1] = e[1], e[0] },
		"truncated":      func(doc map[string]any, e []any) { doc["entries"] = e[:1] },
		"no progress":    func(doc map[string]any, e []any) { doc["entries"], doc["remaining"] = e[:0], 2 },
		"too new":        func(doc map[string]any, _ []any) { doc["as_of_seq"], doc["position"] = 0, "" },
		"other position": func(doc map[string]any, _ []any) { doc["position"] = "start" },
	} {
		f.tamper = func(_ string, doc map[string]any) { tamper(doc, doc["entries"].([]any)) }
		if got, err := c.GetMany(t.Context(), []string{"a", "b"}, GetOptions{}); !errors.As(err, new(*ProtocolError)) {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}

// A transaction cannot read without a position.
func TestTransactNeedsAPosition(t *testing.T) {
	f, c := newFake(t)
	f.add(OpPut, "a", "1", "")
	f.tamper = func(_ string, doc map[string]any) { delete(doc, "position") }
	err := c.Transact(t.Context(), func(tx *Tx) error {
		tx.Put("b", nil)
		tx.Get("a")
		return nil
	})
	if !errors.Is(err, errors.ErrUnsupported) || len(f.all) != 1 {
		t.Errorf("got %v and %d entries", err, len(f.all))
	}
}
