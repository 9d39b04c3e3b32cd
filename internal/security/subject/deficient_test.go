package subject

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A deficientBucket cannot list uploads, and may overwrite objects or corrupt keys.
type deficientBucket struct {
	*site
	overwrites, corrupts bool
}

func (deficientBucket) Name() string { return "s3://keys" }

func (deficientBucket) Uploads(context.Context, string, objstore.Upload, int) (objstore.UploadPage, error) {
	return objstore.UploadPage{}, objstore.ErrAccessDenied
}

func (b deficientBucket) Put(ctx context.Context, key string, body objstore.Body, opts objstore.PutOptions) (objstore.Object, error) {
	if b.overwrites {
		return b.Replace(ctx, key, body, "", opts)
	}
	return b.site.Put(ctx, key, body, opts)
}

func (b deficientBucket) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	r, err := b.site.Get(ctx, key, off, n)
	if err == nil && b.corrupts && strings.HasPrefix(key, keysPrefix) {
		r.Object.SHA256 = make([]byte, 32)
	}
	return r, err
}

func TestErasureNeedsNoListingOfUploads(t *testing.T) {
	m := newMember(t, newMemLedger(), deficientBucket{site: newSite()})
	v := m.write("alice", "1")
	if s, err := m.Erase(t.Context(), v.envelope.Key.Subject); err != nil || s.IsPending() {
		t.Fatalf("%+v, %v", s, err)
	}
}

func TestProbeNamesMissingConditionalPuts(t *testing.T) {
	m := newMember(t, newMemLedger(), deficientBucket{site: newSite(), overwrites: true})
	if err := m.WithProbe(t.Context(), func(*Probe) error { return nil }); !errors.Is(err, errOverwrites) {
		t.Fatal(err)
	}
}

func TestNoValueDependsOnCorruptKey(t *testing.T) {
	m := newMember(t, newMemLedger(), deficientBucket{site: newSite(), corrupts: true})
	if _, _, err := m.tryWrite("alice", "1"); !errors.Is(err, objstore.ErrMismatch) {
		t.Fatal(err)
	}
}
