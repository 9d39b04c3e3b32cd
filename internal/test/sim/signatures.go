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

// An auditor asks nodes for signed checkpoints while faults strike, and keeps every one that any node showed at any time. Those of one
// origin must be of one history, that of the cluster which signs under it, and whoever leads next must know of them. Some are asked for
// while keys get lost, since members keep them on their disks, and in some worlds give them to each other.

// signatures are all checkpoints that were ever shown.
type signatures struct {
	w     *World
	rand  *rand.Rand
	asked []signingDeed
	shown map[string]map[uint64]merkle.Hash // by origin and size
	last  sign.Signed                       // the newest one of the cluster
	terms map[uint64]uint64                 // its size, by the term of the node that showed it

	copied     *vfs.Mem // a member's disk, as it was at some moment
	copiedFrom uint64
}

// signingDeed is a demand of the auditor.
type signingDeed struct {
	at    *replica
	life  uint32
	size  uint64
	asked *signer.Pending
}

// auditorAsks is the mean time between two demands.
const auditorAsks = 300 * time.Millisecond

func (s *signatures) begin(w *World) {
	s.w, s.rand = w, rand.New(rand.NewPCG(w.cfg.Seed, 0x516e))
	s.shown, s.terms = make(map[string]map[uint64]merkle.Hash), make(map[uint64]uint64)
	w.later(s.pause(), s.look)
	if w.bucket == nil && w.plan.Founding.Strikes == 0 {
		w.later(time.Duration(s.rand.Int64N(int64(100*time.Second))), s.copyDisk)
	}
}

func (s *signatures) pause() time.Duration {
	return time.Duration(s.rand.ExpFloat64() * float64(auditorAsks))
}

// look hears what became of earlier demands, and makes another one.
func (s *signatures) look() {
	w := s.w
	s.asked = slices.DeleteFunc(s.asked, func(d signingDeed) bool {
		if d.at.life != d.life || d.at.node == nil || d.at.node.Probe().Rebuilding {
			return true
		}
		signed, err, done := d.asked.Outcome()
		var refused *nodeapi.Unavailable
		switch {
		case !done:
		case err == nil && signed.Size < d.size:
			w.violated("node %d shows %d entries to somebody who asked for %d", d.at.id, signed.Size, d.size)
		case err == nil:
			s.see(d.at, signed)
		case !errors.Is(err, sign.ErrNoSigner) && !errors.Is(err, merkle.ErrRange) && !errors.As(err, &refused):
			w.violated("node %d is asked for a signed checkpoint: %w", d.at.id, err)
		}
		return done
	})
	if !w.faults {
		return
	}
	w.later(s.pause(), s.look)
	if r := w.nodes[s.rand.IntN(len(w.nodes))]; r.node != nil && !r.node.Probe().Rebuilding {
		size := r.node.Ledger().NextSeq()
		size -= s.rand.Uint64N(min(size, 20) + 1)
		s.asked = append(s.asked, signingDeed{at: r, life: r.life, size: size, asked: r.node.BeginCovering(size, time.Time{})})
		r.soon(evSign)
	}
}

// observe sees what a node shows to whoever comes, and whether a leader knows of all that was shown.
func (s *signatures) observe(r *replica) {
	if r.node == nil || s.w.failed != nil {
		return
	}
	soft, applied, rebuilding := r.node.Glance()
	if rebuilding {
		return
	}
	state := r.node.Ledger().Signing()
	if state != nil && state != r.observed.signing {
		r.observed.signing = state
		s.see(r, state.Shown)
	}
	if soft.Role != raft.Leader || r.observed.knows == soft.Term || applied == 0 || s.w.raft.term[applied-1] != soft.Term {
		return
	}
	r.observed.knows = soft.Term
	for term, size := range s.terms {
		if term < soft.Term && (state == nil || state.Newest.Size < size) {
			s.w.violated("node %d leads term %d, and does not know that %d entries are signed, as was shown in term %d", r.id, soft.Term, size, term)
			return
		}
	}
}

// see keeps a checkpoint that a node shows.
func (s *signatures) see(r *replica, signed sign.Signed) {
	w := s.w
	if signed.Note == "" {
		return
	}
	if err := s.keep(signed, r.node.Ledger()); err != nil {
		w.violated("node %d: %w", r.id, err)
		return
	}
	if size := signed.Size; size < uint64(len(w.raft.roots)) && w.raft.roots[size] != (merkle.Hash{}) && w.raft.roots[size] != signed.Root {
		w.violated("node %d shows %d entries with root %v, and they have %v", r.id, size, signed.Root, w.raft.roots[size])
	}
	soft, _, _ := r.node.Glance()
	s.terms[soft.Term] = max(s.terms[soft.Term], signed.Size)
	if signed.Size >= s.last.Size {
		s.last = signed
	}
}

// keep checks that a checkpoint is signed, and that there is no other one of its size.
func (s *signatures) keep(signed sign.Signed, l *ledger.Ledger) error {
	var verifiers []string
	for _, k := range l.Signing().Keys {
		verifiers = append(verifiers, k.Verifier)
	}
	c, err := sign.Open(signed.Note, verifiers...)
	if err != nil || c != signed.Checkpoint {
		return errors.Join(errors.New("it shows a checkpoint that clients do not take"), err)
	}
	of := s.shown[c.Origin]
	if of == nil {
		of = make(map[uint64]merkle.Hash)
		s.shown[c.Origin] = of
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

// hold says why a ledger cannot have signed all that was shown under its origin.
func (s *signatures) hold(l *ledger.Ledger) error {
	state := l.Signing()
	if state == nil {
		return nil
	}
	of := s.shown[state.Origin]
	sizes := make([]uint64, 0, len(of))
	for size := range of {
		sizes = append(sizes, size)
	}
	slices.Sort(sizes)
	for _, size := range sizes {
		root, err := l.RootAt(size)
		if err != nil && !errors.Is(err, merkle.ErrRange) {
			continue // what it takes cannot be read
		}
		if err != nil || root != of[size] {
			return errors.Join(errors.New("a checkpoint that was shown under its origin "+state.Origin+" is not of its history"), err)
		}
	}
	return nil
}

// settled says whether every node shows a checkpoint of all that there is, if somebody can sign.
func (s *signatures) settled() bool {
	able, all := false, true
	for _, r := range s.w.nodes {
		if r.node == nil || r.node.Probe().Rebuilding {
			continue
		}
		st := r.node.SigningStatus()
		able = able || st.HasKey || st.Origin == "" && r.node.Status().Level >= 3
		all = all && st.Origin != "" && st.Shown == st.Entries
	}
	return all || !able
}

// keptKeys are what a node has to sign with: the keys on its disk, where it also puts new ones.
func keptKeys(disk vfs.FS) signer.Options {
	keys, _ := signer.ReadOwnKeyFile(disk, dataDir) // one that cannot read them now goes on without
	return signer.Options{Keys: keys, Store: func(key *sign.Key) error { return signer.AddToKeyFile(disk, dataDir, key) }}
}
