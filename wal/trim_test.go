package wal

import (
	"path"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/vfs"
)

func TestReaderOutlivesTrim(t *testing.T) {
	forEachMethod(t, func(t *testing.T, m AppendMethod) {
		l := open(t, vfs.NewMem(), m)
		defer l.Close()
		for i := uint64(1); i <= 12; i++ {
			mustAppend(t, l, nil, makeEntries(i, 1, 1, 1000))
		}
		pieces, err := l.acquireRanges(1, 4) // a reader that has located its entries but not yet copied them
		if err != nil {
			t.Fatal(err)
		}
		if err := l.Trim(12); err != nil {
			t.Fatal(err)
		}
		for i := uint64(13); i <= 40; i++ { // would overwrite the trimmed files if they were free
			mustAppend(t, l, nil, makeEntries(i, 1, 1, 1000))
			if i%4 == 0 {
				if err := l.Trim(i); err != nil {
					t.Fatal(err)
				}
			}
		}
		for _, p := range pieces {
			for i := range p.units {
				if _, err := p.readRecord(i); err != nil {
					t.Fatal(err)
				}
			}
			p.file.release()
		}
	})
}

func TestReaderOutlivesTruncation(t *testing.T) {
	l := open(t, vfs.NewMem(), ByPwrite)
	defer l.Close()
	mustAppend(t, l, nil, makeEntries(1, 9, 1, 100))
	pieces, err := l.acquireRanges(1, 10)
	if err != nil {
		t.Fatal(err)
	}
	mustAppend(t, l, nil, makeEntries(4, 3, 2, 100))
	for _, p := range pieces {
		for i := range p.units {
			if rec, err := p.readRecord(i); err != nil || rec.uint64At(1) != 1 {
				t.Fatalf("a reader from before the truncation finds term %d, %v", rec.uint64At(1), err)
			}
		}
		p.file.release()
	}
}

func TestRecycling(t *testing.T) {
	fs := vfs.NewMem()
	reg := prometheus.NewRegistry()
	l, err := Open(Options{FS: fs, Dir: testDir, Owner: testOwner, FileBytes: 4096, Registerer: reg})
	if err != nil {
		t.Fatal(err)
	}
	for i := uint64(1); i <= 100; i++ {
		mustAppend(t, l, nil, makeEntries(i, 1, 1, 1000))
		if err := l.Trim(i); err != nil {
			t.Fatal(err)
		}
		names, err := fs.List(testDir)
		if err != nil || len(names) > 5 { // active, its predecessor, two spares, origin
			t.Fatalf("files %v, %v", names, err)
		}
	}
	got := metric(t, reg, "scribe_wal_recycled_total")
	if got < 25 {
		t.Fatalf("%v files recycled in 100 appends of a quarter file", got)
	}
	// Every file is recycled and full of valid records from earlier uses. Only the current ones
	// must be recovered.
	want, err := allEntries(l)
	if err != nil {
		t.Fatal(err)
	}
	l.Close()
	l = open(t, fs, ByPwrite)
	defer l.Close()
	found, err := allEntries(l)
	if err != nil {
		t.Fatal(err)
	}
	if err := sameEntries(found, want); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(Options{FS: vfs.NewMem(), Dir: "x", Registerer: reg}); err != nil {
		t.Fatalf("metrics outlived Close: %v", err)
	}
}

// TestSpareIsNamedFirst checks that a recycled file is written only after its new name is durable.
// Otherwise a crash could leave the overwritten file under its old name too.
func TestSpareIsNamedFirst(t *testing.T) {
	forEachMethod(t, func(t *testing.T, m AppendMethod) {
		unsynced, reused := map[string]bool{}, 0
		fs := vfs.NewInject(vfs.NewMem(), vfs.OnOp(func(op vfs.Op) {
			switch {
			case op.Kind == vfs.OpRename && strings.HasPrefix(path.Base(op.NewName), "spare-"):
				unsynced[op.NewName] = true
			case op.Kind == vfs.OpSyncDir:
				clear(unsynced)
			case op.Kind == vfs.OpOpenRW && strings.HasPrefix(path.Base(op.Name), "spare-"):
				if reused++; unsynced[op.Name] {
					t.Errorf("%s is used before its name is durable", op.Name)
				}
			}
		}))
		l, err := Open(Options{FS: fs, Dir: testDir, FileBytes: 4096, Method: m})
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		for i := uint64(1); i <= 40; i++ {
			mustAppend(t, l, nil, makeEntries(i, 1, 1, 1000))
			if err := l.Trim(i); err != nil {
				t.Fatal(err)
			}
		}
		if reused < 5 {
			t.Errorf("%d files were used again", reused)
		}
	})
}

func metric(t *testing.T, reg *prometheus.Registry, name string) float64 {
	t.Helper()
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == name {
			return f.GetMetric()[0].GetCounter().GetValue()
		}
	}
	t.Fatalf("no metric %s", name)
	return 0
}

// TestSurplusSparesAreFreedForLargeBatch checks that, on a full disk, surplus spares are removed to
// make space for an oversized batch. One spare is kept.
func TestSurplusSparesAreFreedForLargeBatch(t *testing.T) {
	mem := vfs.NewMem()
	l := open(t, mem, ByPwrite)
	defer l.Close()
	for i := uint64(1); i <= 20; i++ {
		mustAppend(t, l, nil, makeEntries(i, 1, 1, 1000))
	}
	if err := l.Trim(20); err != nil {
		t.Fatal(err)
	}
	spares, surplus := l.Spares(), l.Surplus()
	if spares < 4 || surplus != int64(spares-1)*4096 {
		t.Fatalf("%d spares, of which %d bytes are not needed", spares, surplus)
	}
	mem.SetLimit(mem.Used())
	mustAppend(t, l, nil, makeEntries(21, 1, 1, 6000))
	if l.Spares() != 1 || l.Surplus() != 0 || l.RemoveSurplus() != 0 {
		t.Fatalf("%d spares are left", l.Spares())
	}
}
