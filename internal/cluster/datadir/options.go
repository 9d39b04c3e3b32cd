package datadir

import (
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// Options configures Open. The fields without a comment are those of node.Options.
type Options struct {
	FS                 vfs.FS
	Dir                string
	NodeID             uint64
	RaftAddr, HTTPAddr string
	Initial            []bootstrap.InitialMember
	Join               *JoinInfo
	Restore            *archive.Published
	RestoredBackup     string
	Location           LocationOptions
	WAL                wal.Options
	Logger             *slog.Logger
	Registerer         prometheus.Registerer
	Wall               func() time.Time

	Origin   string // of the ledger's checkpoints; empty for the default
	HasStore bool   // the node can read segments from an object store
	// InspectKeys examines the node's key store. Open calls it only at the first start after a restore or
	// a recovery.
	InspectKeys func(ledgerID string) checklist.KeyAge
}

// bootstrapsAlone reports whether a new directory becomes the only initial member of a cluster,
// whose ID is then random.
func (o *Options) bootstrapsAlone() bool { return o.Join == nil && len(o.Initial) <= 1 }

// Plan returns the bootstrap plan that the initial members of a new cluster must agree on.
func (o *Options) Plan() bootstrap.Plan {
	members, restored := o.Initial, merkle.Hash{}
	if len(members) == 0 {
		members = []bootstrap.InitialMember{{NodeID: o.NodeID, RaftAddr: o.RaftAddr}}
	}
	if o.Restore != nil {
		restored = o.Restore.SHA256
	}
	return bootstrap.NewPlan(members, restored)
}

// JoinInfo is what a joining node needs to know about the cluster. It comes from the result of Join
// on an existing member.
type JoinInfo struct {
	ClusterID string
	LedgerID  string // defaults to ClusterID
	// The peers to use until the log provides the membership; only NodeID and RaftAddr are used.
	Members []nodeapi.View
	// Instance is the instance, from NewInstance, that the join request declared for this node's
	// data, or 0 if it declared none.
	Instance uint64
}
