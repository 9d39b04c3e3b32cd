package fuzz

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/readonly"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// tryArchive runs a program on an archive, then reads and serves the published state.
func tryArchive(t testing.TB, code []byte) {
	subject, err := takeArchiveApart(validArchive())
	if err != nil {
		t.Fatal(err)
	}
	tr := &trial{t: t, done: run(subject, program(code))}
	store, size := objstore.NewMem(objstore.MemOptions{}), 0
	for _, f := range tr.done.files {
		size += len(f.data)
		if _, err := store.Put(t.Context(), f.name, objstore.BytesBody(f.data), objstore.PutOptions{}); err != nil && !errors.Is(err, objstore.ErrExists) {
			t.Fatal(err)
		}
	}
	var published *archive.Published
	tr.bounded("Read", size, func() { published, err = archive.Read(t.Context(), store) })
	if err != nil {
		if !errors.Is(err, archive.ErrNothingPublished) && !errors.Is(err, archive.ErrFormat) {
			tr.checkRejection("Read", err)
		}
		return
	}
	a, err := readonly.Open(t.Context(), store, readonly.Options{Interval: -1, BlockCacheBytes: -1})
	if err != nil {
		tr.checkRejection("Open", err)
		return
	}
	defer a.Close()
	valid := validLedger()
	if published.Checkpoint.Root != valid.root {
		tr.fail("what is served has root %s", published.Checkpoint.Root)
	}
	if !tr.done.corrupted { // Otherwise a block may be rejected when it is read.
		tr.readAll(a, valid)
	}
}

func TestArchiveTakenApart(t *testing.T) {
	subject, err := takeArchiveApart(validArchive())
	if err != nil {
		t.Fatal(err)
	}
	files := run(subject, nil).files
	for _, want := range validArchive() {
		if !slices.ContainsFunc(files, func(f image) bool { return f.name == want.name && bytes.Equal(f.data, want.data) }) {
			t.Errorf("%s is not what it was", want.name)
		}
	}
	tryArchive(t, nil)
}

// TestArchives is a short run of FuzzArchive.
func TestArchives(t *testing.T) {
	draw(1, 1000, func(_ uint8, code []byte) { tryArchive(t, code) })
}

func FuzzArchive(f *testing.F) {
	draw(2, 50, func(_ uint8, code []byte) { f.Add(code) })
	f.Fuzz(func(t *testing.T, code []byte) { tryArchive(t, code) })
}
