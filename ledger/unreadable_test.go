package ledger

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/vfs"
)

// badSectors makes bytes [from, to) of a file unreadable until the file is replaced.
func badSectors(fsys vfs.FS, name string, from, to int64) vfs.FS {
	gone := false
	return vfs.NewInject(fsys, func(op vfs.Op) vfs.Decision {
		switch {
		case op.Kind == vfs.OpRename && (path.Clean(op.NewName) == path.Clean(name) || path.Clean(op.Name) == path.Clean(name)):
			gone = true
		case op.Kind == vfs.OpReadAt && !gone && path.Clean(op.Name) == path.Clean(name) && op.Off < to && op.Off+op.Len > from:
			return vfs.Decision{Err: syscall.EIO}
		}
		return vfs.Decision{}
	})
}

// TestUnreadableSectorIsCorruption checks that every kind of reader reports a device read error to
// the owner as corruption of the file.
func TestUnreadableSectorIsCorruption(t *testing.T) {
	_, r, _ := newPair(t, 3, 0, nil)
	name, part := r.l.dir.segmentFile(ids(r.l)[1]), partOf(r.l.peekView().state.Segments[1])
	for what, read := range map[string]func(*Ledger) error{
		"a reader": func(l *Ledger) error {
			it, err := l.Entries(EntriesOptions{From: part.FirstSeq})
			if err != nil {
				return err
			}
			defer it.Close()
			it.Next()
			return it.Err()
		},
		"the scrubber": func(l *Ledger) error { return l.VerifyCopy(t.Context(), l.Copies()[1], nil) },
		"a copy": func(l *Ledger) error {
			f, err := l.OpenSegment(part)
			if err != nil {
				return err
			}
			defer f.Close()
			_, err = f.ReadAt(make([]byte, 100), 20)
			return err
		},
	} {
		var reported error
		opts := r.l.opts
		opts.FS = badSectors(r.mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll}), name, 0, 200)
		opts.OnCorruptFile = func(err error) { reported = err }
		l, err := Open(opts)
		if err != nil {
			t.Fatal(err)
		}
		var corrupt *vfs.CorruptError
		if err := read(l); !errors.As(err, &corrupt) || corrupt.File != name || !errors.As(reported, &corrupt) {
			t.Errorf("%s gives %v; reported: %v", what, err, reported)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestUnreadableManifestIsCorruption checks the error that makes a node rebuild from its peers.
func TestUnreadableManifestIsCorruption(t *testing.T) {
	_, r, _ := newPair(t, 1, 0, nil)
	opts := r.l.opts
	name := path.Join(opts.Dir, manifestName)
	opts.FS = badSectors(r.mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll}), name, 0, 1)
	var corrupt *vfs.CorruptError
	if _, err := Open(opts); !errors.As(err, &corrupt) || corrupt.File != name {
		t.Fatal(err)
	}
}

// TestOpenReplacesCorruptFile checks that Open uses a segment's object if it finds the file
// corrupt. If the object is unavailable too, the error names the file.
func TestOpenReplacesCorruptFile(t *testing.T) {
	_, store, r := newTiered(t, 3)
	if err := r.l.ListObject(ids(r.l)[0]); err != nil {
		t.Fatal(err)
	}
	want := content(t, r.reopen(t, vfs.CrashOptions{Keep: vfs.KeepAll}).l)
	g := r.l.peekView().state.Segments[1]
	name := r.l.dir.segmentFile(infoOf(g).ID)
	corruptions := map[string]func(*vfs.Mem) vfs.FS{"cut short": func(m *vfs.Mem) vfs.FS {
		f, err := m.OpenRW(name)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(f.Truncate(int64(g.Bytes/2)), f.Close()); err != nil {
			t.Fatal(err)
		}
		return m
	}}
	for at := int64(g.Object.MetaOffset); at < int64(g.Bytes); at += 13 {
		corruptions[fmt.Sprint("unreadable at ", at)] = func(m *vfs.Mem) vfs.FS { return badSectors(m, name, at, at+1) }
	}
	for what, corrupt := range corruptions {
		opts := r.l.opts
		opts.FS = corrupt(r.mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll}))
		l, err := Open(opts)
		if err != nil {
			t.Errorf("%s: %v", what, err)
			continue
		}
		if got := content(t, l); !maps.Equal(got, want) {
			t.Errorf("%s: the ledger has %d keys and entries, want %d", what, len(got), len(want))
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		store.setUnavailable(true)
		opts.FS = corrupt(r.mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll}))
		var corrupt *vfs.CorruptError
		if l, err := Open(opts); err == nil {
			l.Close() // Open does not read the corrupt bytes
		} else if !errors.As(err, &corrupt) || corrupt.File != name {
			t.Errorf("%s, with the store unavailable: %v", what, err)
		}
		store.setUnavailable(false)
	}
}

// TestOpensWithoutFile covers a missing segment file whose object is recorded in the log but not
// yet listed in the manifest.
func TestOpensWithoutFile(t *testing.T) {
	c, _, r := newTiered(t, 2)
	c.write(12, 150)
	c.seal(r.l) // so that the manifest includes the log's records
	want := content(t, r.reopen(t, vfs.CrashOptions{Keep: vfs.KeepAll}).l)
	g := r.l.peekView().state.Segments[0]
	if g.Object.Exists() {
		t.Fatal("the manifest lists the object")
	}
	opts := r.l.opts
	mem := r.mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll})
	if err := mem.Remove(r.l.dir.segmentFile(infoOf(g).ID)); err != nil {
		t.Fatal(err)
	}
	opts.FS = mem
	for range 2 { // the result persists
		l, err := Open(opts)
		if err != nil {
			t.Fatal(err)
		}
		if got := content(t, l); !maps.Equal(got, want) || !l.peekView().state.Segments[0].Object.Exists() {
			t.Errorf("the ledger has %d keys and entries, want %d", len(got), len(want))
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestUnreadableMetaTail checks that an unreadable metadata tail is fetched from the store again,
// both during Open and when found in use.
func TestUnreadableMetaTail(t *testing.T) {
	_, _, r := newTiered(t, 2)
	evictAll(t, r.l)
	id := ids(r.l)[0]
	name := r.l.dir.metaFile(id)
	size := int64(r.l.Copies()[0].Bytes)
	for at := int64(0); at < size; at += 13 {
		opts := r.l.opts
		opts.FS = badSectors(r.mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll}), name, at, at+1)
		l, err := Open(opts)
		if err != nil {
			t.Fatalf("unreadable at %d: %v", at, err)
		}
		if err := l.VerifyCopy(t.Context(), l.Copies()[0], nil); errors.As(err, new(*vfs.CorruptError)) {
			err = l.RenewMeta(t.Context(), id)
			if err == nil {
				err = l.VerifyCopy(t.Context(), l.Copies()[0], nil)
			}
			if err != nil {
				t.Errorf("unreadable at %d, after fetching again: %v", at, err)
			}
		} else if err != nil {
			t.Errorf("unreadable at %d: %v", at, err)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
