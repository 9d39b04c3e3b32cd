package sim

import (
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/vfs"
)

// An auditor requests signed checkpoints while faults are injected, and records every checkpoint
// that any node serves. All checkpoints of one origin must belong to the history of the cluster
// that signs under it, and each later leader must know of them. Signing keys can be lost meanwhile,
// because members store them on their disks and share them only in some runs.

// signatures records all checkpoints that were ever served.
type signatures struct {
	w       *World
	rand    *rand.Rand
	pending []checkpointRequest
	served  map[string]map[uint64]merkle.Hash // by origin and size
	last    sign.Signed                       // the cluster's newest checkpoint
	terms   map[uint64]uint64                 // largest size served, by the serving node's term

	copied     *vfs.Mem // copy of a member's disk, taken during the run
	copiedFrom uint64
}

// A checkpointRequest is a pending request of the auditor.
type checkpointRequest struct {
	at          *replica
	incarnation uint32
	size        uint64
	request     *signer.Pending
}

// auditInterval is the mean time between requests.
const auditInterval = 300 * time.Millisecond

func (s *signatures) start(w *World) {
	s.w, s.rand = w, rand.New(rand.NewPCG(w.cfg.Seed, 0x516e))
	s.served, s.terms = make(map[string]map[uint64]merkle.Hash), make(map[uint64]uint64)
	w.runAfter(s.drawPause(), s.poll)
	if w.bucket == nil && w.plan.Bootstrap.Faults == 0 {
		w.runAfter(time.Duration(s.rand.Int64N(int64(100*time.Second))), s.copyDisk)
	}
}

func (s *signatures) drawPause() time.Duration {
	return time.Duration(s.rand.ExpFloat64() * float64(auditInterval))
}

// poll collects the outcomes of earlier requests and starts another.
func (s *signatures) poll() {
	w := s.w
	s.pending = slices.DeleteFunc(s.pending, func(d checkpointRequest) bool {
		if d.at.incarnation != d.incarnation || d.at.node == nil || d.at.node.Driver().Probe().Rebuilding {
			return true
		}
		signed, err, done := d.request.Outcome()
		switch {
		case !done:
		case err == nil && signed.Size < d.size:
			w.failf("node %d returned a checkpoint of %d entries for a request of %d", d.at.id, signed.Size, d.size)
		case err == nil:
			s.observeCheckpoint(d.at, signed)
		case !errors.Is(err, sign.ErrNoSigner) && !errors.Is(err, merkle.ErrRange) && !errors.As(err, new(*nodeapi.Unavailable)):
			w.failf("signed checkpoint request to node %d: %w", d.at.id, err)
		}
		return done
	})
	if !w.faults {
		return
	}
	w.runAfter(s.drawPause(), s.poll)
	if r := w.nodes[s.rand.IntN(len(w.nodes))]; r.node != nil && !r.node.Driver().Probe().Rebuilding {
		size := r.node.Ledger().NextSeq()
		size -= s.rand.Uint64N(min(size, 20) + 1)
		s.pending = append(s.pending, checkpointRequest{at: r, incarnation: r.incarnation, size: size, request: r.node.Driver().BeginCovering(size, time.Time{})})
		r.scheduleStep(evSign)
	}
}

// observe records the checkpoint that a node currently serves, and checks that a leader knows of
// all checkpoints served earlier.
func (s *signatures) observe(r *replica) {
	if r.node == nil || s.w.failed != nil {
		return
	}
	soft, applied, rebuilding := r.node.Driver().QuickProbe()
	if rebuilding {
		return
	}
	state := r.node.Ledger().Signing()
	if state != nil && state != r.observed.signing {
		r.observed.signing = state
		s.observeCheckpoint(r, state.Shown)
	}
	if soft.Role != raft.Leader || r.observed.checkedTerm == soft.Term || applied == 0 || s.w.raft.term[applied-1] != soft.Term {
		return
	}
	r.observed.checkedTerm = soft.Term
	for term, size := range s.terms {
		if term < soft.Term && (state == nil || state.Newest.Size < size) {
			s.w.failf("node %d leads term %d but does not know of the checkpoint of %d entries served in term %d", r.id, soft.Term, size, term)
			return
		}
	}
}

// observeCheckpoint records a checkpoint that a node serves.
func (s *signatures) observeCheckpoint(r *replica, signed sign.Signed) {
	w := s.w
	if signed.Note == "" {
		return
	}
	if err := s.verifyAndRecord(signed, r.node.Ledger()); err != nil {
		w.failf("node %d: %w", r.id, err)
		return
	}
	if size := signed.Size; size < uint64(len(w.raft.roots)) && w.raft.roots[size] != (merkle.Hash{}) && w.raft.roots[size] != signed.Root {
		w.failf("node %d serves %d entries with root %v, want %v", r.id, size, signed.Root, w.raft.roots[size])
	}
	soft, _, _ := r.node.Driver().QuickProbe()
	s.terms[soft.Term] = max(s.terms[soft.Term], signed.Size)
	if signed.Size >= s.last.Size {
		s.last = signed
	}
}

// verifyAndRecord checks that a checkpoint is signed and that no different checkpoint has the same
// size and origin.
func (s *signatures) verifyAndRecord(signed sign.Signed, l *ledger.Ledger) error {
	var verifiers []string
	for _, k := range l.Signing().Keys {
		verifiers = append(verifiers, k.Verifier)
	}
	c, err := sign.Open(signed.Note, verifiers...)
	if err != nil || c != signed.Checkpoint {
		return errors.Join(errors.New("clients would reject its checkpoint"), err)
	}
	of := s.served[c.Origin]
	if of == nil {
		of = make(map[uint64]merkle.Hash)
		s.served[c.Origin] = of
	}
	if root, ok := of[c.Size]; ok && root != c.Root {
		return errors.New("two signed checkpoints of one size and origin have different roots: " + signed.Note)
	}
	if _, ok := of[c.Size]; !ok {
		of[c.Size] = c.Root
		s.w.stats.Signed++
	}
	return nil
}

// checkLedger returns an error if l contradicts a checkpoint served under its origin.
func (s *signatures) checkLedger(l *ledger.Ledger) error {
	state := l.Signing()
	if state == nil {
		return nil
	}
	of := s.served[state.Origin]
	sizes := make([]uint64, 0, len(of))
	for size := range of {
		sizes = append(sizes, size)
	}
	slices.Sort(sizes)
	for _, size := range sizes {
		root, err := l.RootAt(size)
		if err != nil && !errors.Is(err, merkle.ErrRange) {
			continue // the required data is unreadable
		}
		if err != nil || root != of[size] {
			return errors.Join(errors.New("a checkpoint served under its origin "+state.Origin+" does not match its history"), err)
		}
	}
	return nil
}

// allSigned reports whether every node serves a checkpoint of the whole ledger, or no node can
// sign.
func (s *signatures) allSigned() bool {
	able, all := false, true
	for _, r := range s.w.nodes {
		if r.node == nil || r.node.Driver().Probe().Rebuilding {
			continue
		}
		st := r.node.SigningStatus()
		able = able || st.HasKey || st.Origin == ""
		all = all && st.Origin != "" && st.Shown == st.Entries
	}
	return all || !able
}

// signerOptions returns signer options that load signing keys from disk and store new ones there.
func signerOptions(disk vfs.FS) signer.Options {
	files := signer.NewKeyFiles(signer.KeyFileOptions{FS: disk, Dir: dataDir})
	keys, _ := files.Load() // a node that cannot read its keys starts without them
	return signer.Options{Keys: keys, Store: files.Add}
}
