package client

import (
	"encoding/binary"
	"net/http"
	"strings"

	"github.com/scribe-ledger/scribe/merkle"
)

// unsortedProof serves a newest-version or history proof without segments. The client must then
// read all entries from bundles.
func (f *fake) unsortedProof(w http.ResponseWriter, path, key string) {
	doc := map[string]any{"as_of": 0, "segments": []any{}, "checkpoint": f.checkpoint(uint64(len(f.leaves)) - f.lag)}
	if strings.HasPrefix(path, "/v1/proof/latest/") {
		doc["found"] = false
		putKey(doc, key)
	}
	f.send(w, path, 200, doc)
}

// tile serves a tile or an entry bundle.
func (f *fake) tile(w http.ResponseWriter, path string) {
	t, err := merkle.ParseTilePath(path[1:])
	if err != nil || merkle.TileWidthAt(t.Level, t.Index, uint64(len(f.leaves))) < t.Width {
		f.problem(w, 404, "no_route", nil)
		return
	}
	for i := range uint64(t.Width) {
		index := t.Index*merkle.TileWidth + i
		if t.Level == merkle.EntryBundle {
			record := f.record(&f.all[index])
			w.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(record))), record...))
			continue
		}
		hash, _ := nodes(f.leaves)(uint(t.Level*merkle.TileHeight), index)
		w.Write(hash[:])
	}
}
