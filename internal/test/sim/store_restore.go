package sim

import (
	"context"
	"crypto/sha256"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// checkRestore bootstraps a new cluster on an empty disk from the published archive and checks its
// contents against the history. The new cluster must then accept a write.
func (b *bucket) checkRestore(versions [][]version) {
	w := b.w
	b.direct = true
	defer func() { b.direct = false }()
	p, err := archive.Read(context.Background(), b.mem)
	if err != nil {
		w.failf("the archive does not verify: %w", err)
		return
	}
	ranges := b.newRanges(b.mem, b.clock, rand.New(rand.NewPCG(w.cfg.Seed, 0x0b1ec77)))
	defer ranges.Close()
	alone, disk := soloNode{w: w, now: b.clock()}, vfs.NewMem()
	o := node.Options{FS: disk, Dir: "data", NodeID: 1, RaftAddr: address(1, "raft"), HTTPAddr: address(1, "http"),
		Initial: []node.Founder{{NodeID: 1, RaftAddr: address(1, "raft")}}, Restore: p, Manual: true, Seed: w.cfg.Seed | 1,
		WAL: wal.Options{FileBytes: w.plan.LogBytes, SpareFiles: 1}, Now: alone.clock, Signing: signerOptions(disk),
		Tier: &tier.Options{Store: b.mem, Ranges: ranges, LockWanted: w.plan.Store.Retention > 0}}
	o.Ledger.ColdTimeout = 24 * time.Hour // real time
	n, err := node.Open(o)
	if err != nil {
		w.failf("cannot restore a cluster from the archive: %w", err)
		return
	}
	b.compareRestored(n.Ledger(), p, versions)
	alone.n = n
	if w.failed == nil {
		if seq := alone.writeKey("restored"); seq < b.watch.newest.State.TreeSize {
			w.failf("the restored ledger gives a write seq %d", seq)
		}
		alone.checkSigning()
	}
	if err := n.Close(); err != nil {
		w.failf("the restored node closes: %w", err)
	}
}

// compareRestored checks a ledger restored from the archive against the history.
func (b *bucket) compareRestored(l *ledger.Ledger, p *archive.Published, versions [][]version) {
	w := b.w
	size, root := l.Root()
	if size != p.State.TreeSize || root != p.Checkpoint.Root {
		w.failf("the archive has %d entries with root %v, but the restored ledger has %d with %v", p.State.TreeSize, p.Checkpoint.Root,
			size, root)
		return
	}
	if err := w.keys.checkTable(l, size); err != nil {
		w.failf("the restored ledger: %w", err)
	}
	it, err := l.Entries(ledger.EntriesOptions{})
	if err != nil {
		w.failf("the restored ledger cannot be read: %w", err)
		return
	}
	defer it.Close()
	var tree tlog.Frontier
	for it.Next() {
		record := it.Entry().Record
		record.ValueHash = sha256.Sum256(it.Entry().Value)
		tree.Append(record.LeafHash())
	}
	if it.Err() != nil {
		w.failf("entry %d of the restored ledger cannot be read: %w", tree.Size(), it.Err())
		return
	}
	if tree.Size() != size || tree.Root() != root {
		w.failf("the %d entries of the restored ledger have root %v, not %v", tree.Size(), tree.Root(), root)
		return
	}
	w.stats.Restored += size
	for i := range w.history.keys {
		at, _ := slices.BinarySearchFunc(versions[i], size, version.compare)
		key := w.history.keys[i].name
		e, err := l.Get(key, ledger.Selector{})
		if !matchesVersions(versions[i][:at], e, err) {
			w.failf("the restored ledger gives %+v, %v for %s", e, err, key)
			return
		}
	}
}

// matchesVersions reports whether the result of a Get is correct for a key with these versions.
func matchesVersions(versions []version, e *ledger.Entry, err error) bool {
	var missing *ledger.NotFoundError
	switch last := len(versions) - 1; {
	case err == nil:
		return last >= 0 && e.Seq == versions[last].seq && !versions[last].deleted
	case errors.As(err, &missing):
		return (last < 0 && !missing.Tombstone) || (last >= 0 && versions[last].deleted && missing.Seq == versions[last].seq)
	}
	return false
}
