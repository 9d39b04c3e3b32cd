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

// errFailback ends the life of a fenced node that has taken the order to return.
var errFailback = errors.New("this node returns to its ledger after a fail-over, and copies it from the other members")

// Rejoiner gives httpapi the node's part of a fail-back.
func (o opened) Rejoiner() httpapi.Rejoiner { return o.rejoin }

func newRejoin(n *node.Node, o node.Options) *recovery.RejoinService {
	return recovery.NewRejoinService(recovery.RejoinOptions{FS: o.FS, Dir: o.Dir, Private: o.Tier != nil && o.Tier.Private, Ledger: n.Ledger(),
		Status: n.Status, LogEnd: n.LogEnd})
}

// finishFailback carries out the fail-back that the directory has begun, if any. There is no node meanwhile.
func (p *process) finishFailback() error {
	aside, err := recovery.FinishRejoin(vfs.NewOS(), p.config.Node.DataDir, nodeOptions(p.config, p.addrs, nil, nil).WAL)
	if err != nil {
		return fmt.Errorf("the fail-back is not finished, and the next start goes on with it: %w", explain(p.config, err))
	}
	if aside != "" {
		p.logs.Info("fail-back: the tail is saved, and the former state is set aside and can be removed", "folder", aside)
	}
	return nil
}

// failBack closes a fenced node, and makes its directory that of a new learner.
func (p *process) failBack(opts *node.Options) error {
	p.closeNode(&absent{why: errFailback.Error(), code: condition.FailoverSwitch})
	if opts.Tier != nil && opts.Tier.Private { // its objects are set aside
		if err := p.tier.close(); err != nil {
			p.logs.Warn("closing the cold tier", "error", err)
		}
		p.tier, opts.Tier = nil, nil
	}
	return p.finishFailback()
}
