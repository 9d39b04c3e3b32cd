package node

import (
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
)

// tickRoster lets time pass for the detector, and tells the other members what this one hears.
func (n *Node) tickRoster(now instant) {
	st := n.status.Load()
	n.newLedger = n.newLedger && n.levels().StaysNew(st.Members)
	if !n.detector.Tick(time.Duration(now), n.opts.Heartbeat, st) || st.Removed {
		return
	}
	report := membership.Report{Version: n.opts.Version, HasKeys: n.signer.HasKeys(), Heard: n.detector.Contacts()}
	for _, m := range n.peers {
		if level, _ := n.peerLevel(m.ID); level >= membership.Level {
			n.net().SendRequest(m.ID, report.Encode())
		}
	}
}

func (n *Node) takeReport(from uint64, payload []byte) error {
	report, err := membership.ParseReport(payload)
	if err == nil {
		n.detector.Take(from, report)
	}
	return err
}

func (n *Node) evidence() membership.Evidence {
	if n.opts.Roster.ReplaceAfter == 0 || n.restoring.Load() {
		return membership.Evidence{}
	}
	return n.detector.Evidence(n.ledger.Signing() != nil && !n.signer.HasKeys())
}

// noteReplaced logs and counts a removal that this node has proposed by its policy. 0 is nobody's.
func (n *Node) noteReplaced(id uint64) {
	if id != 0 {
		n.metrics.replaced.Inc()
		n.opts.Logger.Warn("a member is being removed: nobody has heard it for cluster.replace_after", "node", id)
	}
}
