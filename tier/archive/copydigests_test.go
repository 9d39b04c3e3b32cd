package archive_test

import (
	"bytes"
	"errors"
	"path"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/keyindex"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// addDigestList stores a valid list for an archive's first segment.
func addDigestList(t *testing.T, s objstore.Store) (name string, list []byte) {
	t.Helper()
	p, err := archive.Read(t.Context(), s)
	testkit.NoError(t, err)
	g := &p.State.Segments[0]
	var b bytes.Buffer
	segment := tlog.Descriptor{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq, Root: g.Root}
	testkit.NoError(t, keyindex.WriteList(&b, segment, func(add func(stateproof.KeyDigest)) error {
		add(stateproof.KeyDigest{1})
		add(stateproof.KeyDigest{2})
		return nil
	}))
	name = objstore.DigestListName(g.FirstSeq, g.LastSeq, g.Root)
	overwriteObject(t, s, name, b.Bytes())
	return name, b.Bytes()
}

func overwriteObject(t *testing.T, s objstore.Store, name string, b []byte) {
	t.Helper()
	testkit.NoError(t, s.Delete(t.Context(), name))
	_, err := s.Put(t.Context(), name, objstore.BytesBody(b), objstore.PutOptions{})
	testkit.NoError(t, err)
}

func flipFirstBit(b []byte) []byte {
	b[0] ^= 1
	return b
}

// expectOmission checks that a copy publishes, and reports only the named list.
func expectOmission(t *testing.T, from, to objstore.Store, name string) {
	t.Helper()
	sum, err := runCopy(t, from, to)
	testkit.NoError(t, err)
	if len(sum.Failed) != 0 || mustRead(t, to) != mustRead(t, from) {
		t.Fatalf("the copy is not published: %+v", sum)
	}
	if len(sum.Omitted) != 1 || sum.Omitted[0].Object != name {
		t.Fatalf("the copy omitted %+v, want %s", sum.Omitted, name)
	}
}

func TestCopyOmitsCorruptDigestList(t *testing.T) {
	from, _ := newArchive(t, objstore.MemOptions{})
	name, list := addDigestList(t, from)
	for what, corrupt := range map[string]func(){
		"flipped bit": func() { from.Tamper(name, flipFirstBit) },
		"truncated":   func() { from.Tamper(name, func(b []byte) []byte { return b[:5] }) },
		"overwritten": func() { overwriteObject(t, from, name, make([]byte, len(list))) },
		"empty":       func() { overwriteObject(t, from, name, nil) },
	} {
		t.Run(what, func(t *testing.T) {
			overwriteObject(t, from, name, list)
			corrupt()
			to := newDirStore(t)
			expectOmission(t, from, to, name)
			if _, err := to.Head(t.Context(), name); !errors.Is(err, objstore.ErrNotFound) {
				t.Fatalf("the target has the corrupt list: %v", err)
			}

			overwriteObject(t, from, name, list)
			sum, err := runCopy(t, from, to)
			if err != nil || sum.Objects != 1 || len(sum.Omitted) != 0 {
				t.Fatalf("the copy after the repair: %+v, %v", sum, err)
			}
			sameObjects(t, from, to)
		})
	}
}

// TestCopySurvivesCorruptDigestListInFolder corrupts the list in a folder store, which is first the
// target and then the source.
func TestCopySurvivesCorruptDigestListInFolder(t *testing.T) {
	bucket, _ := newArchive(t, objstore.MemOptions{})
	name, list := addDigestList(t, bucket)
	fsys := vfs.NewMem()
	folder, err := objstore.NewDir(fsys, "store", objstore.DirOptions{})
	testkit.NoError(t, err)
	overwriteObject(t, folder, name, []byte("another list"))
	expectOmission(t, bucket, folder, name)

	overwriteObject(t, folder, name, list)
	file, err := vfs.ReadFile(fsys, "store/"+name, 1<<20)
	testkit.NoError(t, err)
	file[len(file)-1] ^= 1 // the trailer's checksum
	for _, corrupt := range [][]byte{file, file[:20]} {
		testkit.NoError(t, vfs.WriteFileAtomic(fsys, "store/digests", path.Base(name), corrupt))
		expectOmission(t, bucket, folder, name)
		expectOmission(t, folder, newDirStore(t), name)
	}
}

// TestCopyOmitsOnlyDigestLists corrupts each other immutable object in turn.
func TestCopyOmitsOnlyDigestLists(t *testing.T) {
	from, _ := newArchive(t, objstore.MemOptions{})
	for name := range contents(t, from) {
		if !strings.Contains(name, "/") || strings.HasPrefix(name, objstore.ScratchPrefix) {
			continue
		}
		from.Tamper(name, flipFirstBit)
		to := objstore.NewMem(objstore.MemOptions{})
		sum, err := runCopy(t, from, to)
		if err == nil && len(sum.Failed) == 0 || mustRead(t, to) != 0 {
			t.Errorf("the copy succeeds with a corrupt %s: %+v", name, sum)
		}
		from.Tamper(name, flipFirstBit)
	}
}

// TestCopyFailsOnUnreadableDigestList checks that a store's failure is not taken for corruption.
func TestCopyFailsOnUnreadableDigestList(t *testing.T) {
	from, _ := newArchive(t, objstore.MemOptions{Faults: func(r objstore.Request) objstore.Fault {
		if r.Op == objstore.OpGet && objstore.IsDigestListName(r.Key) {
			return objstore.Fault{Kind: objstore.Overloaded}
		}
		return objstore.Fault{}
	}})
	addDigestList(t, from)
	sum, err := runCopy(t, from, newDirStore(t))
	if err != nil || len(sum.Failed) != 1 || len(sum.Omitted) != 0 {
		t.Fatalf("%+v, %v", sum, err)
	}
}
