package client

import (
	"encoding/json"
	"errors"
	"os"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestVectorsOfCursors(t *testing.T) {
	type fields struct {
		Size   uint64 `json:"size,string"`
		Seq    uint64 `json:"seq,string"`
		Anchor string
		Place  []byte `json:"place_b64"`
	}
	var vectors []struct {
		Name, Cursor string
		Terms        [][]byte `json:"terms_b64"`
		Want         *fields
	}
	data, err := os.ReadFile("../sdk/testdata/cursor.json")
	testkit.NoError(t, err)
	testkit.NoError(t, json.Unmarshal(data, &vectors))
	for _, v := range vectors {
		var terms []string
		for _, term := range v.Terms {
			terms = append(terms, string(term))
		}
		k, err := decodeCursor(terms, v.Cursor)
		if w := v.Want; w == nil && !errors.Is(err, ErrInvalidCursor) || w != nil && (k.size != w.Size || k.seq != w.Seq ||
			k.anchor.String() != w.Anchor || k.place != string(w.Place) || k.encode(terms) != v.Cursor) {
			t.Errorf("%s: got %+v, %v; want %+v", v.Name, k, err, w)
		}
	}
}
