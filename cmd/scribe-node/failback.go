package main

import (
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/vfs"
)

// errFailback stops a fenced node that has accepted a request to rejoin.
var errFailback = errors.New("this node is rejoining its ledger after a failover and copying the data from the other members")

// Rejoiner returns the node's failback service for httpapi.
func (o nodeBackend) Rejoiner() httpapi.Rejoiner { return o.rejoin }

func newRejoin(n *node.Node, o node.Options) *recovery.RejoinService {
	return recovery.NewRejoinService(recovery.RejoinOptions{FS: o.FS, Dir: o.Dir, Private: o.Tier != nil && o.Tier.Private, Ledger: n.Ledger(),
		Status: n.Status, LogEnd: n.LogEnd, RaftAddr: o.RaftAddr, HTTPAddr: o.HTTPAddr, Region: o.Region})
}

// finishFailback completes the failback that was started in the data directory, if any. The node
// must be closed.
func (p *process) finishFailback() error {
	aside, err := recovery.FinishRejoin(vfs.NewOS(), p.config.Node.DataDir, nodeOptions(p.config, p.addrs, nil, nil).WAL)
	if err != nil {
		return fmt.Errorf("failback is incomplete and resumes at the next start: %w", explainOpenError(p.config, err))
	}
	if aside != "" {
		p.logs.Info("failback: unreplicated writes saved; the previous state was moved aside and can be deleted", "folder", aside)
	}
	return nil
}

// failBack closes a fenced node and resets its directory to that of a new learner.
func (p *process) failBack(opts *node.Options) error {
	p.closeNode(&placeholder{reason: errFailback.Error(), code: condition.FailoverSwitch})
	if opts.Tier != nil && opts.Tier.Private { // its objects are moved aside too
		if err := p.tier.close(); err != nil {
			p.logs.Warn("cannot close cold tier", "error", err)
		}
		p.tier, opts.Tier = nil, nil
	}
	return p.finishFailback()
}
