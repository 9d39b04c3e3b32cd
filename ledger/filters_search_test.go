package ledger

import (
	"bytes"
	"fmt"
	"path"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/keyfilter"
	"github.com/scribe-ledger/scribe/vfs"
)

// checkOldKeys looks up every key of the first large segments.
func checkOldKeys(t *testing.T, l *Ledger, segments int) {
	t.Helper()
	for i := range segments * minFilterEntries {
		key := fmt.Appendf(nil, "%d/%d", i/minFilterEntries, i%minFilterEntries)
		if exists, err := l.Exists(key); err != nil || !exists {
			t.Fatalf("key %s is not found: %v", key, err)
		}
	}
}

// failedLookups looks up new keys within the key range of the first segment, and returns those that fail.
func failedLookups(l *Ledger) (failed [][]byte) {
	for i := range 10_000 {
		key := fmt.Appendf(nil, "0/%d-new", i)
		if exists, err := l.Exists(key); err != nil || exists {
			failed = append(failed, key)
		}
	}
	return failed
}

// writeEmptyFilter gives the first segment a well-formed filter that excludes every key.
func writeEmptyFilter(t *testing.T, r *replica) {
	t.Helper()
	segment := descriptorOf(r.l.peekView().tables[0].Info())
	var file bytes.Buffer
	if err := keyfilter.Write(&file, segment, func(func(stateproof.KeyDigest)) error { return nil }); err != nil {
		t.Fatal(err)
	}
	if err := r.mem.MkdirAll(r.l.dir.filterDir()); err != nil {
		t.Fatal(err)
	}
	if err := vfs.WriteFileAtomic(r.mem, r.l.dir.filterDir(), path.Base(r.l.dir.filterFile(segment.ID())), file.Bytes()); err != nil {
		t.Fatal(err)
	}
}

func TestSmallSegmentRulesOutKeysLocally(t *testing.T) {
	store := newMemStore()
	c, r := &cluster{t: t}, newReplica(t, func(o *Options) { o.Cold, o.BlockBytes = store, 0 })
	var cmd Command
	for i := range minFilterEntries - 1 {
		cmd.Ops = append(cmd.Ops, op(fmt.Sprint("0/", i)))
	}
	c.add(mustEncode(t, &cmd))
	c.seal(r.l)
	c.tier(store, r)
	evictAll(t, r.l)
	store.setUnavailable(true)
	if failed := len(failedLookups(r.l)); failed < 10 {
		t.Fatalf("only %d lookups need the store without proof blocks", failed)
	}

	// A manual ledger keeps no proof blocks.
	opts := r.l.segments.opts
	opts.KeyFilters, opts.Manual = true, false
	defer func() { opts.Manual = true }()
	store.setUnavailable(false)
	if err := r.l.peekView().tables[0].proofBlocks().store(t.Context()); err != nil {
		t.Fatal(err)
	}
	store.setUnavailable(true)
	if failed := failedLookups(r.l); len(failed) > 0 {
		t.Errorf("%d lookups need the store", len(failed))
	}
	store.setUnavailable(false)
	for _, written := range cmd.Ops {
		if exists, err := r.l.Exists(written.Key); err != nil || !exists {
			t.Fatalf("key %s is not found: %v", written.Key, err)
		}
	}
}

func TestLookupsAskTheFilter(t *testing.T) {
	c, store, r := newFilterLedger(t)
	c.tier(store, r)
	evictAll(t, r.l)
	store.setUnavailable(true)
	if failed := len(failedLookups(r.l)); failed < 10 {
		t.Fatalf("only %d lookups need the store without a filter", failed)
	}
	store.setUnavailable(false)
	checkOldKeys(t, r.l, 1)
	if built := buildFilters(t, r.l); built != 2 {
		t.Fatalf("built %d filters for lookups", built)
	}
	store.setUnavailable(true)
	for _, key := range failedLookups(r.l) { // Only the filter's false positives may remain.
		d := stateproof.DigestOf(key)
		if isExcluded, err := r.l.peekView().tables[0].filterForLookups().Excludes(&d); isExcluded || err != nil {
			t.Fatalf("the lookup of %s needs the store: %v", key, err)
		}
	}
	store.setUnavailable(false)
	flipByte(t, r.mem, r.l.dir.filterFile(ids(r.l)[0]), 10)
	checkOldKeys(t, r.l, 2)
	if built := buildFilters(t, r.l); built != 1 {
		t.Fatalf("rebuilt %d filters", built)
	}
}

func TestFalseFilterIsFound(t *testing.T) {
	for name, find := range map[string]func(*testing.T, *replica){
		"scrub": func(t *testing.T, r *replica) {
			if err := r.l.VerifyCopy(t.Context(), r.l.Copies()[0], nil); err != nil {
				t.Fatal(err)
			}
		},
		"eviction": func(t *testing.T, r *replica) {
			r.l.opts.KeyFilters, r.l.opts.Manual = true, false
			r.l.filters.buildBeforeEviction(t.Context(), r.l.peekView().tables[0])
			r.l.opts.Manual = true
		},
		"dispute": func(t *testing.T, r *replica) {
			own, _, _ := r.l.UnrecordedFilters()
			r.l.DisputeFilter(own[0])
			r.l.filters.closeDropped()
			writeEmptyFilter(t, r) // as if the second build had the same fault
		},
	} {
		t.Run(name, func(t *testing.T) {
			c, store, r := newFilterLedger(t)
			writeEmptyFilter(t, r)
			buildFilters(t, r.l)
			find(t, r)
			buildFilters(t, r.l)
			c.tier(store, r)
			evictAll(t, r.l)
			checkOldKeys(t, r.l, 1)
		})
	}
}

func TestFilterNeedsNoScratchSpace(t *testing.T) {
	_, _, r := newFilterLedger(t)
	r.l.opts.SpareBytes = func() uint64 { return 0 }
	r.l.opts.DiskPolicy = func(uint64) DiskPolicy { return DiskPolicy{} }
	if built := buildFilters(t, r.l); built != 2 {
		t.Fatalf("built %d filters", built)
	}
}
