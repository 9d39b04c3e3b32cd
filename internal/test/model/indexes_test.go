package model

import (
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/client"
)

const maxIndexes = 3

func (w *world) addIndex() {
	d := client.IndexDefinition{Name: fmt.Sprint("i", w.rand.IntN(maxIndexes)), Prefix: pick(w.rand, []string{"t/", "t/", "t/a", ""})}
	if slices.ContainsFunc(w.indexes, func(x client.IndexDefinition) bool { return x.Name == d.Name }) {
		return
	}
	for _, i := range w.rand.Perm(len(fieldNames))[:1+w.rand.IntN(len(fieldNames))] {
		d.Fields = append(d.Fields, client.IndexField{Path: fieldNames[i], Type: pick(w.rand, []string{"text", "number"})})
	}
	d.Clear = w.drawClearFields(d)
	w.logf("%+v", d)
	w.awaitIndex(w.plain.AddIndex(w.ctx, d))
	w.indexes = append(w.indexes, d)
	w.reach("index before the data", len(w.oracle) == 0)
	w.reach("index after the data", len(w.oracle) > 0)
	w.reach("index with clear fields", len(d.Clear) > 0)
}

// drawClearFields returns the clear fields of d, and possibly further leading fields.
func (w *world) drawClearFields(d client.IndexDefinition) (paths []string) {
	for _, f := range d.Fields[:max(len(d.Clear), w.rand.IntN(len(d.Fields)+1))] {
		paths = append(paths, f.Path)
	}
	return paths
}

func (w *world) rebuildIndex() {
	if len(w.indexes) == 0 {
		return
	}
	d := &w.indexes[w.rand.IntN(len(w.indexes))]
	paths := w.drawClearFields(*d)
	w.logf("%s with the clear fields %v", d.Name, paths)
	w.awaitIndex(w.plain.RebuildIndex(w.ctx, d.Name, paths...))
	w.reach("rebuild with more clear fields", len(paths) > len(d.Clear))
	d.Clear = paths
}

func (w *world) dropIndex() {
	if len(w.indexes) > 1 {
		w.must(w.plain.DropIndex(w.ctx, w.indexes[0].Name))
		w.indexes = w.indexes[1:]
		w.reach("dropped index", true)
	}
}

// awaitIndex sometimes writes while the index is being built.
func (w *world) awaitIndex(x client.Index, err error) {
	w.t.Helper()
	if w.must(err); len(w.oracle) > 0 && w.oneIn(2) {
		w.put()
	}
	_, err = w.plain.AwaitIndex(w.ctx, x.Name, nil)
	w.must(err)
}
