package archive_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestReadReportsCorruptObject checks that if an object is missing, corrupt, stale or another
// ledger's, the error names it and gives a remedy. It is never reported as an empty archive.
func TestReadReportsCorruptObject(t *testing.T) {
	h := newHistory().grow(700, 0)
	fill := func() *objstore.Mem {
		s := newClaimedStore(t, objstore.MemOptions{})
		testkit.NoError(t, h.publish(s, 500, 300))
		testkit.NoError(t, h.publish(s, 600, 500))
		return s
	}
	latest, err := archive.ReadLatest(t.Context(), fill())
	testkit.NoError(t, err)
	body := func(s objstore.Store, name string) []byte {
		b, _, err := objstore.ReadAll(t.Context(), s, name, 1<<20)
		testkit.NoError(t, err)
		return b
	}
	other := objstore.NewMem(objstore.MemOptions{})
	testkit.NoError(t, archive.Claim(t.Context(), other, archive.Identity{LedgerID: "other", Origin: "scribe/other"}))
	older := body(fillTo(t, h, 500), objstore.LatestName)
	for _, name := range []string{objstore.LedgerName, objstore.LatestName, latest.Manifest, objstore.CheckpointNameAt(600)} {
		changes := map[string]func([]byte) []byte{
			"a flipped bit": func(b []byte) []byte { b[len(b)/2] ^= 1; return b },
			"cut":           func(b []byte) []byte { return b[:len(b)/2] },
			"empty":         func([]byte) []byte { return nil },
			"longer":        func(b []byte) []byte { return append(b, 'x') },
			"much longer":   func(b []byte) []byte { return append(b, make([]byte, 70<<10)...) },
		}
		switch name {
		case objstore.LedgerName:
			changes["another ledger's"] = func([]byte) []byte { return body(other, objstore.LedgerName) }
		case objstore.CheckpointNameAt(600):
			changes["of another size"] = func([]byte) []byte { return body(fill(), objstore.CheckpointNameAt(500)) }
			changes["of another origin"] = func(b []byte) []byte { return bytes.Replace(b, []byte("scribe/"), []byte("scr1be/"), 1) }
		case latest.Manifest:
			changes["another state"] = func([]byte) []byte { return h.state(600, 400).Encode() }
		}
		for what, change := range changes {
			for _, sealed := range []bool{false, true} { // keep the stored SHA-256, or store a matching one
				s := fill()
				if sealed {
					b := change(body(s, name))
					testkit.NoError(t, s.Delete(t.Context(), name))
					_, err := s.Put(t.Context(), name, objstore.BytesBody(b), objstore.PutOptions{})
					testkit.NoError(t, err)
				} else if !s.Tamper(name, change) {
					t.Fatal("there is no", name)
				}
				p, err := archive.Read(t.Context(), s)
				corrupt := (*vfs.CorruptError)(nil)
				if !errors.As(err, &corrupt) {
					t.Errorf("%s of %s: %+v, %v", what, name, p, err)
					continue
				}
				// A deliberately rewritten object may be detected only as a mismatch with another
				// object.
				if corrupt.File != "mem/"+name && !sealed || !strings.Contains(corrupt.Reason, ";") {
					t.Errorf("%s of %s: %v", what, name, err)
				}
			}
		}
		s := fill()
		testkit.NoError(t, s.Delete(t.Context(), name))
		p, err := archive.Read(t.Context(), s)
		if corrupt := (*vfs.CorruptError)(nil); name == objstore.LatestName {
			if !errors.Is(err, archive.ErrNothingPublished) {
				t.Errorf("without %s: %v", name, err)
			}
		} else if name == objstore.LedgerName {
			if want, _ := archive.ReadIdentity(t.Context(), fill()); err != nil || p.Identity != want {
				t.Errorf("without %s: %+v, %v", name, p, err)
			}
		} else if !errors.As(err, &corrupt) || corrupt.File != "mem/"+name {
			t.Errorf("without %s: %v", name, err)
		}
	}
	// An older latest is a valid older archive, since its objects still exist.
	s := fill()
	s.Tamper(objstore.LatestName, func([]byte) []byte { return older })
	if _, err := archive.Read(t.Context(), s); err == nil {
		t.Error("content that does not match its SHA-256 was accepted")
	}
	testkit.NoError(t, s.Delete(t.Context(), objstore.LatestName))
	_, err = s.Put(t.Context(), objstore.LatestName, objstore.BytesBody(older), objstore.PutOptions{})
	testkit.NoError(t, err)
	if got := mustRead(t, s); got != 500 {
		t.Error(got)
	}
}

func fillTo(t *testing.T, h *history, size uint64) *objstore.Mem {
	s := newClaimedStore(t, objstore.MemOptions{})
	testkit.NoError(t, h.publish(s, size, 300))
	return s
}

// TestReadFromFailingStore checks that store failures are not reported as corruption or as missing
// objects.
func TestReadFromFailingStore(t *testing.T) {
	h := newHistory().grow(700, 0)
	for _, kind := range []objstore.FaultKind{objstore.Overloaded, objstore.Refused, objstore.Cut, objstore.AnswerLost} {
		for at := int64(0); at < 4; at++ {
			var faults func(objstore.Request) objstore.Fault
			s := newClaimedStore(t, objstore.MemOptions{Faults: func(q objstore.Request) objstore.Fault {
				if faults == nil {
					return objstore.Fault{}
				}
				return faults(q)
			}})
			testkit.NoError(t, h.publish(s, 700))
			from := requestCount(s)
			faults = func(q objstore.Request) objstore.Fault {
				if q.N == from+at {
					return objstore.Fault{Kind: kind, At: 10}
				}
				return objstore.Fault{}
			}
			_, err := archive.Read(t.Context(), s)
			var corrupt *vfs.CorruptError
			var failed *objstore.Error
			if !errors.As(err, &failed) || errors.As(err, &corrupt) || errors.Is(err, archive.ErrNothingPublished) ||
				errors.Is(err, objstore.ErrNotFound) {
				t.Errorf("fault %d at %d: %v", kind, at, err)
			}
		}
	}
}

// TestPublishRepairs checks that a corrupt checkpoint pointer or manifest does not block
// publishing.
func TestPublishRepairs(t *testing.T) {
	h := newHistory().grow(900, 0)
	for _, name := range []string{objstore.CheckpointName, ""} {
		s := newClaimedStore(t, objstore.MemOptions{})
		testkit.NoError(t, h.publish(s, 500))
		if name == "" {
			latest, err := archive.ReadLatest(t.Context(), s)
			testkit.NoError(t, err)
			name = latest.Manifest
		}
		for _, change := range []func([]byte) []byte{
			func(b []byte) []byte { b[3] ^= 4; return b }, func([]byte) []byte { return make([]byte, 100<<10) },
		} {
			if !s.Tamper(name, change) {
				t.Fatal("there is no", name)
			}
			testkit.NoError(t, h.publish(s, 900, 500))
			if got := mustRead(t, s); got != 900 {
				t.Fatal(got)
			}
			checkPointer(t, s, 900)
		}
	}
}
