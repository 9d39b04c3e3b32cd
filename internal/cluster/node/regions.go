package node

import (
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/regions"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// tickRegions does what the monitor of the regions asks for. Members have regions only where the cluster speaks their level.
func (n *Node) tickRegions(now instant) {
	st := n.status.Load()
	if st.Removed || !st.Members.HasRegions() {
		return
	}
	self := regions.Self{Healthy: n.caughtUp.Load() && n.fault()+n.writesFault()+n.warning() == "", Heard: n.detector.Contacts()}
	if size, at := n.signer.LastSigned(); !at.IsZero() {
		self.Checkpoint = regions.Checkpoint{Seen: true, Size: size, Age: n.opts.Now().Sub(at)}
	}
	work := n.regions.Tick(time.Duration(now), st, self)
	for _, r := range work.Requests {
		n.net().SendRequest(r.To, r.Payload)
	}
	for _, notice := range work.Notices {
		n.opts.Logger.Warn(notice)
	}
	if to := work.Transfer; to.ID != 0 && n.core.Transfer(to.ID) == nil {
		n.metrics.regionTransfers.Inc()
		n.opts.Logger.Info("leadership goes to a preferred region", "region", to.Region, "node", to.ID)
	}
}

func (n *Node) regionView() *nodeapi.Regions {
	measured, _ := n.net().(regions.Network)
	return n.regions.View(n.status.Load(), &n.detector, measured)
}

// Drain says that the node is about to stop, so that it is not given the lead for its region's sake. Retire implies it.
func (n *Node) Drain() { n.regions.Drain() }
