package recovery

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// RejoinState is the response to GET /v1/admin/failback.
type RejoinState struct {
	NodeID    uint64             `json:"node_id"`
	ClusterID string             `json:"cluster_id"`
	LedgerID  string             `json:"ledger_id"`
	Reserved  string             `json:"reserved_prefix,omitempty"`
	Failover  *identity.Failover `json:"failover,omitempty"`
	Fenced    *identity.Failover `json:"fenced,omitempty"`
	// the failovers before Failover that the member knows of, newest first
	Earlier []*identity.Failover `json:"earlier_failovers,omitempty"`
	// the recoveries that have led to the cluster and fence their former members, newest first
	Recoveries []*identity.Failover `json:"recoveries,omitempty"`
	// the new HTTP addresses that fenced members have announced to this one, by node ID
	Moved map[uint64]string `json:"moved,omitempty"`
	// the members that have returned from every failover that lost them, even if removed since
	Returned []uint64 `json:"returned,omitempty"`
	// The member's present addresses and region, which may differ from the recorded ones.
	RaftAddr string `json:"raft_addr,omitempty"`
	HTTPAddr string `json:"http_addr,omitempty"`
	Region   string `json:"region,omitempty"`
	// the instance ID with which a fenced member would rejoin
	Instance identity.Instance `json:"instance,omitempty"`
	Tails    []string          `json:"tails,omitempty"` // the clusters for which a tail is saved
}

// RejoinOrder is the body of POST /v1/admin/failback, sent after the new cluster has added this
// member as a learner.
type RejoinOrder struct {
	ClusterID string            `json:"cluster_id"`
	Instance  identity.Instance `json:"instance"`
	Members   []identity.Member `json:"members"`
	// From and FromRoot are a past size and root of the new cluster's ledger. All later entries are
	// saved.
	From     uint64 `json:"from"`
	FromRoot string `json:"from_root"`
	// Via and Failover are set if the ledger has failed over again since the member was fenced. Via
	// lists the clusters before the new one, and Failover created the new one.
	Via      []string           `json:"via,omitempty"`
	Failover *identity.Failover `json:"failover,omitempty"`
}

// continues reports whether the order's cluster is the cluster that f created, descends from that
// cluster, or was created by a failover that overrules f.
func (o *RejoinOrder) continues(f *identity.Failover) bool {
	return f.Cluster == o.ClusterID || (o.Failover != nil && o.Failover.Cluster == o.ClusterID &&
		(slices.Contains(o.Via, f.Cluster) || o.Failover.Overrules(f)))
}

// RejoinOptions is a RejoinService's interface to its node.
type RejoinOptions struct {
	FS      vfs.FS
	Dir     string
	Private bool           // the object store is inside Dir and is moved aside with the state
	Ledger  *ledger.Ledger // has the whole log applied once Status reports that a failover has fenced it
	Cold    ledger.Cold    // the source of Ledger's evicted segments, or nil
	Status  func() nodeapi.Status
	// The node's configured addresses and region.
	RaftAddr, HTTPAddr, Region string
	// LogEnd returns the log's last entry and configuration.
	LogEnd func() (index, term uint64, members raft.Membership, err error)
}

// RejoinService serves failback requests for one open node. It is safe for concurrent use.
type RejoinService struct {
	opts     RejoinOptions
	instance identity.Instance
	deciding sync.Mutex // held while an order is persisted
	begun    chan struct{}
}

// NewRejoinService returns a new service. It does not need to be closed.
func NewRejoinService(opts RejoinOptions) *RejoinService {
	return &RejoinService{opts: opts, instance: identity.NewInstance(identity.SystemRand()), begun: make(chan struct{})}
}

// Begun returns a channel that is closed once an order is durable. The owner then closes the node,
// calls FinishRejoin and reopens it.
func (s *RejoinService) Begun() <-chan struct{} { return s.begun }

func (s *RejoinService) hasBegun() bool {
	select {
	case <-s.begun:
		return true
	default:
		return false
	}
}

func conflictError(format string, args ...any) error {
	return &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: fmt.Sprintf(format, args...)}
}

// State returns the member's RejoinState as JSON.
func (s *RejoinService) State() ([]byte, error) {
	st := s.opts.Status()
	out := RejoinState{NodeID: st.NodeID, ClusterID: st.ClusterID, LedgerID: st.LedgerID, Reserved: s.opts.Ledger.Access().Prefix(),
		Failover: st.Failover, Fenced: st.Fenced, Earlier: st.EarlierFailovers, Moved: st.Moved, Returned: st.Returned,
		Recoveries: st.Recoveries,
		RaftAddr:   s.opts.RaftAddr, HTTPAddr: s.opts.HTTPAddr, Region: s.opts.Region}
	if st.Fenced != nil {
		out.Instance = s.instance
	}
	names, err := s.opts.FS.List(path.Join(s.opts.Dir, identity.TailDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, name := range names {
		if cluster, ok := strings.CutSuffix(name, tailSuffix); ok {
			out.Tails = append(out.Tails, cluster)
		}
	}
	return json.Marshal(out)
}

// Tail returns a reader for this member's tail: the entries that it had in the given former cluster
// and that a failover may have left unreplicated. A fenced member reads them from its ledger,
// starting at seq from; once a failback has begun, Tail returns the saved tail file instead. The
// error is a *nodeapi.ChangeError if the request is rejected, and otherwise a disk error.
func (s *RejoinService) Tail(ctx context.Context, cluster string, from uint64) (io.ReadCloser, error) {
	if _, err := raft.ParseClusterID(cluster); err != nil {
		return nil, &nodeapi.ChangeError{Problem: nodeapi.Invalid, Reason: "invalid cluster id: expected 32 hex digits"}
	}
	st := s.opts.Status()
	if st.Fenced == nil || st.ClusterID != cluster || s.hasBegun() {
		r, err := openFile(s.opts.FS, savedName(s.opts.Dir, cluster))
		if errors.Is(err, fs.ErrNotExist) {
			err = conflictError("node %d is not a fenced member of cluster %s and has no saved tail of it", st.NodeID, cluster)
		}
		return r, err
	}
	if st.AppliedIndex < st.LastIndex {
		return s.openReplayedTail(ctx, from)
	}
	h, err := s.loadHistory()
	if err != nil {
		return nil, err
	}
	return h.openTail(ctx, from)
}

// openReplayedTail returns the tail of a member that a recovery has fenced, and whose log ends in
// entries that it does not know to be committed. Those may have been acknowledged, so the tail needs
// them. They are applied to a ledger in memory, because the fence may still be lifted.
func (s *RejoinService) openReplayedTail(ctx context.Context, from uint64) (io.ReadCloser, error) {
	survivor, replayed, err := replayWith(s.opts.FS, s.opts.Dir, s.opts.Cold)
	if err != nil {
		return nil, err
	}
	tail, err := history{survivor, replayed, s.opts.FS, s.opts.Dir}.openTail(ctx, from)
	if err != nil {
		return nil, errors.Join(err, replayed.Close())
	}
	return readCloser{tail, func() error { return errors.Join(tail.Close(), replayed.Close()) }}, nil
}

func (s *RejoinService) loadHistory() (history, error) {
	id, err := identity.Read(s.opts.FS, s.opts.Dir)
	if id == nil {
		return history{}, cmp.Or(err, fmt.Errorf("%s: %w", identity.FileName, fs.ErrNotExist))
	}
	h := history{&Survivor{Identity: *id}, s.opts.Ledger, s.opts.FS, s.opts.Dir}
	h.Entries, h.Root = h.ledger.Root()
	h.Committed = h.Entries
	h.Last, h.LastTerm, h.Members, err = s.opts.LogEnd()
	return h, err
}

// Begin accepts a RejoinOrder in JSON and returns once the tail and the order are durable. It is
// idempotent. Errors are as for Tail.
func (s *RejoinService) Begin(ctx context.Context, body []byte) error {
	var order RejoinOrder
	if err := json.Unmarshal(body, &order); err != nil || len(order.Members) == 0 || len(order.Members) > raft.MaxMembers {
		return &nodeapi.ChangeError{Problem: nodeapi.Invalid, Reason: "invalid failback request; use scribe region failback"}
	}
	s.deciding.Lock()
	defer s.deciding.Unlock()
	st := s.opts.Status()
	switch {
	case st.Fenced == nil && st.ClusterID == order.ClusterID:
		return nil
	case st.Fenced == nil:
		return conflictError("node %d is not fenced, and keeps its state", st.NodeID)
	case st.Fenced.IsRecovery:
		return conflictError("a recovery has fenced node %d; run scribe reconcile, and then join it with an empty directory", st.NodeID)
	case !order.continues(st.Fenced):
		return conflictError("node %d was fenced by cluster %s and can rejoin only that cluster or its successor", st.NodeID, st.Fenced.Cluster)
	case order.Instance != s.instance:
		return conflictError("node %d has restarted since it was queried; repeat scribe region failback", st.NodeID)
	case s.hasBegun():
		return nil
	}
	h, err := s.loadHistory()
	if err != nil {
		return err
	}
	return s.commitOrder(ctx, h, &order, st.Fenced)
}

func (s *RejoinService) commitOrder(ctx context.Context, h history, order *RejoinOrder, fenced *identity.Failover) error {
	fsys, dir, was := s.opts.FS, s.opts.Dir, &h.Identity
	if header, err := h.buildHeader(order.From); err != nil {
		return err
	} else if header.From != order.From || header.FromRoot != order.FromRoot {
		return conflictError("the first %d entries of node %d differ from the new cluster's, so its tail would be incomplete", order.From, was.NodeID)
	}
	if err := fsys.MkdirAll(path.Join(dir, identity.TailDir)); err != nil {
		return err
	}
	r, err := h.openTail(ctx, order.From)
	if err != nil {
		return err
	}
	defer r.Close()
	if _, err := SaveTail(fsys, savedName(dir, was.ClusterID), r); err != nil {
		return fmt.Errorf("save the tail: %w", err)
	}
	d := decision{Former: was.ClusterID, Private: s.opts.Private, Next: rejoinedIdentity(was, order, fenced)}
	if err := d.write(fsys, dir); err != nil {
		return err
	}
	close(s.begun)
	return nil
}
