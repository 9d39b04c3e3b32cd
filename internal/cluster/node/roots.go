package node

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxRoots limits the roots of each kind in one report.
const maxRoots = 64

const (
	descriptorBytes = 3*8 + merkle.HashSize
	checkBytes      = 8 + merkle.HashSize
)

// A rootReport lists the Merkle roots that a replica has computed and that the log has not recorded
// yet. Encoding:
//
//	kind u8 = 7 · term u64 · count u32 · segments (tlog.Descriptor)
//	· count u32 · compactions (tlog.Descriptor) · count u32 · checks (size u64 · root 32)
type rootReport struct {
	from        uint64
	term        uint64            // the term of the leader that it is addressed to
	segments    []tlog.Descriptor // segments flushed from memtables
	compactions []tlog.Descriptor
	checks      []ledger.RootCheck
}

func (r *rootReport) encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte{byte(requestRoots)}, r.term)
	for _, list := range [...][]tlog.Descriptor{r.segments, r.compactions} {
		b = binary.BigEndian.AppendUint32(b, uint32(len(list)))
		for _, d := range list {
			b = d.Append(b)
		}
	}
	b = binary.BigEndian.AppendUint32(b, uint32(len(r.checks)))
	for _, c := range r.checks {
		b = append(binary.BigEndian.AppendUint64(b, c.Size), c.Root[:]...)
	}
	return b
}

func parseRootReport(b []byte) (*rootReport, error) {
	r := newRequestReader(b)
	kind := requestKind(r.U8())
	out := &rootReport{term: r.BE64()}
	for _, list := range [...]*[]tlog.Descriptor{&out.segments, &out.compactions} {
		*list = make([]tlog.Descriptor, r.Items(descriptorBytes, maxRoots))
		for i := range *list {
			d, err := tlog.ParseDescriptor(r.Take(descriptorBytes))
			r.FailIf(err != nil)
			(*list)[i] = d
		}
	}
	out.checks = make([]ledger.RootCheck, r.Items(checkBytes, maxRoots))
	for i := range out.checks {
		out.checks[i].Size = r.BE64()
		copy(out.checks[i].Root[:], r.Take(merkle.HashSize))
	}
	r.FailIf(kind != requestRoots)
	return out, r.end(requestRoots)
}

// rootAgreement lets a Merkle root enter the log only after a quorum of voters, including the
// leader, has reported the same root. It runs on the raft loop.
//
// Identical logs produce identical roots, so a replica with a different root is corrupt or has hit
// a bug. The quorum prevents a corrupt leader's root from being recorded. Each replica also
// compares the recorded root with its own when it applies the entry, which detects a corrupt
// follower. Replicas report a root to the leader at every tick until it is recorded.
type rootAgreement struct {
	opts         *Options
	ledger       *ledger.Ledger
	status       *atomic.Pointer[raft.Status]
	rootsChanged *atomic.Bool
	net          *peerNetwork
	raft         *raftState

	// Owned by the raft loop.
	term    uint64       // the term of the reports
	reports []rootReport // the newest report from each voter
}

// reset reacts to a role change. In a new term, all roots must be reported again.
func (ra *rootAgreement) reset(soft raft.SoftState) {
	ra.rootsChanged.Store(true)
	if ra.term != soft.Term {
		ra.term, ra.reports = soft.Term, nil
	}
}

// localReport returns this replica's report.
func (ra *rootAgreement) localReport() rootReport {
	segments, compactions, checks := ra.ledger.BuiltRoots(), ra.ledger.MergedRoots(), ra.ledger.PendingChecks()
	return rootReport{from: ra.opts.NodeID, segments: segments[:min(len(segments), maxRoots)],
		compactions: compactions[:min(len(compactions), maxRoots)], checks: checks[max(0, len(checks)-maxRoots):]}
}

// sendReport sends this replica's roots to the leader.
func (ra *rootAgreement) sendReport() error {
	known := ra.raft.core.SoftState()
	if known.Leader == 0 || !ra.rootsChanged.Swap(false) {
		return nil
	}
	own := ra.localReport()
	if len(own.segments)+len(own.compactions)+len(own.checks) > 0 {
		own.term = known.Term
		ra.net.SendRequest(known.Leader, own.encode())
	}
	return nil
}

// handleReport stores a voter's report, replacing its previous one.
func (ra *rootAgreement) handleReport(from uint64, payload []byte) error {
	report, err := parseRootReport(payload)
	if err != nil || report.term != ra.term || !ra.status.Load().Members.IsVoter(from) {
		return err
	}
	report.from = from
	ra.rootsChanged.Store(true)
	for i := range ra.reports {
		if ra.reports[i].from == from {
			ra.reports[i] = *report
			return nil
		}
	}
	ra.reports = append(ra.reports, *report)
	return nil
}

// agreedCommands returns the commands that record the roots on which a quorum, including this
// leader, agrees. If a quorum agrees on a different root, this leader has diverged, and
// agreedCommands returns a *ledger.DivergedError.
func (ra *rootAgreement) agreedCommands() (cmds []ledger.MaintenanceCommand, err error) {
	if !ra.rootsChanged.Swap(false) {
		return nil, nil
	}
	own := ra.localReport()
	// A flushed segment is identified by its first seq, and a compaction by its seq range.
	for _, d := range own.segments {
		root, agreed := findQuorum(ra, d, func(r *rootReport) []tlog.Descriptor { return r.segments },
			func(d tlog.Descriptor) uint64 { return d.FirstSeq })
		if cmds, err = appendAgreed(cmds, d, root, agreed); err != nil {
			return nil, err
		}
	}
	for _, d := range own.compactions {
		root, agreed := findQuorum(ra, d, func(r *rootReport) []tlog.Descriptor { return r.compactions },
			func(d tlog.Descriptor) [2]uint64 { return [2]uint64{d.FirstSeq, d.LastSeq} })
		if cmds, err = appendAgreed(cmds, d, root, agreed); err != nil {
			return nil, err
		}
	}
	for _, c := range slices.Backward(own.checks) {
		root, agreed := findQuorum(ra, c, func(r *rootReport) []ledger.RootCheck { return r.checks },
			func(c ledger.RootCheck) uint64 { return c.Size })
		switch {
		case agreed && root != c:
			return nil, &ledger.DivergedError{What: fmt.Sprintf("the ledger's first %d entries", c.Size),
				Detail: fmt.Sprintf("a quorum has root %v, but the local root is %v", root.Root, c.Root)}
		case agreed: // this check covers the earlier ones
			return append(cmds, ledger.CheckCommand(c)), nil
		}
	}
	return cmds, nil
}

// appendAgreed appends the command that records own, this replica's descriptor, if a quorum agrees
// on that descriptor. If the quorum agrees on another descriptor, appendAgreed returns a
// *ledger.DivergedError.
func appendAgreed(cmds []ledger.MaintenanceCommand, own, quorum tlog.Descriptor, agreed bool) ([]ledger.MaintenanceCommand, error) {
	switch {
	case agreed && quorum != own:
		return nil, &ledger.DivergedError{What: "segment " + own.ID(), Detail: fmt.Sprintf(
			"a quorum has root %v over %d entries, but the local root is %v over %d", quorum.Root, quorum.Entries, own.Root, own.Entries)}
	case agreed:
		cmds = append(cmds, ledger.RecordCommand(own))
	}
	return cmds, nil
}

// findQuorum looks for a value that a quorum of voters has reported. It considers only values with
// the same key as the argument own.
func findQuorum[T, N comparable](ra *rootAgreement, own T, list func(*rootReport) []T, key func(T) N) (root T, agreed bool) {
	// Never iterated, which keeps the result deterministic.
	reported := map[uint64]T{ra.opts.NodeID: own}
	candidates := []T{own}
	for i := range ra.reports {
		r := &ra.reports[i]
		for _, x := range list(r) {
			if key(x) == key(own) {
				reported[r.from] = x
				candidates = append(candidates, x)
			}
		}
	}
	members := ra.status.Load().Members
	for _, c := range candidates {
		if members.QuorumIndex(func(id uint64) uint64 {
			if x, ok := reported[id]; ok && x == c {
				return 1
			}
			return 0
		}) == 1 {
			return c, true
		}
	}
	return own, false
}
