package main

import (
	"crypto/sha256"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"sync"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/internal/test/dataset"
	"github.com/scribe-ledger/scribe/merkle"
)

// recordBytes is the length of the hashed message for the leaf of a put.
const recordBytes = 1 + 62 + dataset.KeyBytes

// runBaseline reads the files and hashes as many messages as an audit does.
func runBaseline(p plan) error {
	names, err := filepath.Glob(filepath.Join(p.Dir, segmentsName, "*.seg"))
	if err != nil {
		return err
	}
	const piece = 1 << 20
	type part struct {
		file string
		at   int64
	}
	var parts []part
	for _, name := range names {
		info, err := os.Stat(name)
		if err != nil {
			return err
		}
		for at := int64(0); at < info.Size(); at += piece {
			parts = append(parts, part{name, at})
		}
	}
	each := func(n uint64, i int) int {
		return int(n*uint64(i+1)/uint64(len(parts)) - n*uint64(i)/uint64(len(parts)))
	}
	buffers := sync.Pool{New: func() any { return new([piece]byte) }}
	return measure.Together(runtime.GOMAXPROCS(0), len(parts), func(i int) error {
		f, err := os.Open(parts[i].file)
		if err != nil {
			return err
		}
		defer f.Close()
		b := buffers.Get().(*[piece]byte)
		defer buffers.Put(b)
		if _, err := f.ReadAt(b[:], parts[i].at); err != nil && err != io.EOF {
			return err
		}
		var h merkle.Hasher
		for _, m := range []struct {
			count uint64
			size  int
		}{{p.Entries, dataset.ValueBytes}, {p.Entries, recordBytes}, {p.Nodes, 65}} {
			for k := range each(m.count, i) {
				if message := b[k*m.size%(piece/2):][:m.size]; p.Hasher {
					h.Sum(message)
				} else {
					sha256.Sum256(message)
				}
			}
		}
		return nil
	})
}
