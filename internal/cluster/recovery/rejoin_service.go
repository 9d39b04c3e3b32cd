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
	"strings"
	"sync"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// RejoinState is the answer of GET /v1/admin/failback.
type RejoinState struct {
	NodeID    uint64             `json:"node_id"`
	ClusterID string             `json:"cluster_id"`
	LedgerID  string             `json:"ledger_id"`
	Reserved  string             `json:"reserved_prefix,omitempty"`
	Failover  *identity.Failover `json:"failover,omitempty"`
	Fenced    *identity.Failover `json:"fenced,omitempty"`
	Instance  identity.Instance  `json:"instance,omitempty"` // with which a fenced member would return
	Tails     []string           `json:"tails,omitempty"`    // the clusters of which a tail is saved
}

// RejoinOrder is the body of POST /v1/admin/failback: the new cluster has made this member a learner.
type RejoinOrder struct {
	ClusterID string            `json:"cluster_id"`
	Instance  identity.Instance `json:"instance"`
	Members   []identity.Member `json:"members"`
	// From and FromRoot are a size and a root that the new cluster's ledger has had. All behind them is saved.
	From     uint64 `json:"from"`
	FromRoot string `json:"from_root"`
}

// RejoinOptions are what a Service needs of its node.
type RejoinOptions struct {
	FS      vfs.FS
	Dir     string
	Private bool           // the object store is the folder in Dir, and is set aside with the state
	Ledger  *ledger.Ledger // which has all of the log applied once Status says that the member is fenced
	Status  func() nodeapi.Status
	// LogEnd returns the log's last entry and configuration.
	LogEnd func() (index, term uint64, members raft.Membership, err error)
}

// RejoinService answers for one life of a node. It is safe for concurrent use.
type RejoinService struct {
	opts     RejoinOptions
	instance identity.Instance
	deciding sync.Mutex // held while an order is made durable
	begun    chan struct{}
}

// NewRejoinService returns a service that holds nothing that needs closing.
func NewRejoinService(opts RejoinOptions) *RejoinService {
	return &RejoinService{opts: opts, instance: identity.DrawInstance(identity.SystemRand()), begun: make(chan struct{})}
}

// Begun is closed once an order is durable. The owner then closes the node, calls Finish, and opens it again.
func (s *RejoinService) Begun() <-chan struct{} { return s.begun }

func (s *RejoinService) hasBegun() bool {
	select {
	case <-s.begun:
		return true
	default:
		return false
	}
}

func conflict(format string, args ...any) error {
	return &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: fmt.Sprintf(format, args...)}
}

// State returns the member's State in JSON.
func (s *RejoinService) State() ([]byte, error) {
	st := s.opts.Status()
	out := RejoinState{NodeID: st.NodeID, ClusterID: st.ClusterID, LedgerID: st.LedgerID, Reserved: s.opts.Ledger.Access().Prefix(),
		Failover: st.Failover, Fenced: st.Fenced}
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

// Tail opens what this member has of a former cluster's history. Errors: *nodeapi.ChangeError, and the disk's.
func (s *RejoinService) Tail(ctx context.Context, cluster string, from uint64) (io.ReadCloser, error) {
	if _, err := raft.ParseClusterID(cluster); err != nil {
		return nil, &nodeapi.ChangeError{Problem: nodeapi.Invalid, Reason: "a cluster's id has 32 hex digits"}
	}
	st := s.opts.Status()
	if st.Fenced == nil || st.ClusterID != cluster || s.hasBegun() {
		r, err := openFile(s.opts.FS, savedName(s.opts.Dir, cluster))
		if errors.Is(err, fs.ErrNotExist) {
			err = conflict("node %d is no fenced member of cluster %s, and has saved no tail of it", st.NodeID, cluster)
		}
		return r, err
	}
	h, err := s.history()
	if err != nil {
		return nil, err
	}
	return h.open(ctx, from)
}

func (s *RejoinService) history() (history, error) {
	id, err := identity.Read(s.opts.FS, s.opts.Dir)
	if id == nil {
		return history{}, cmp.Or(err, fmt.Errorf("%s: %w", identity.FileName, fs.ErrNotExist))
	}
	h := history{&Survivor{Identity: *id}, s.opts.Ledger}
	h.Entries, h.Root = h.ledger.Root()
	h.Last, h.LastTerm, h.Members, err = s.opts.LogEnd()
	return h, err
}

// Begin takes an Order in JSON, and returns once tail and order are durable. To ask twice does no harm. Errors as for Tail.
func (s *RejoinService) Begin(ctx context.Context, body []byte) error {
	var order RejoinOrder
	if err := json.Unmarshal(body, &order); err != nil || len(order.Members) == 0 || len(order.Members) > raft.MaxMembers {
		return &nodeapi.ChangeError{Problem: nodeapi.Invalid, Reason: "the body is no order to return; scribe region failback makes one"}
	}
	s.deciding.Lock()
	defer s.deciding.Unlock()
	st := s.opts.Status()
	switch {
	case st.Fenced == nil && st.ClusterID == order.ClusterID:
		return nil
	case st.Fenced == nil:
		return conflict("node %d is not fenced, and keeps its state", st.NodeID)
	case st.Fenced.Cluster != order.ClusterID:
		return conflict("node %d was fenced by cluster %s, and returns to no other", st.NodeID, st.Fenced.Cluster)
	case order.Instance != s.instance:
		return conflict("node %d has started again since it was asked; repeat scribe region failback", st.NodeID)
	case s.hasBegun():
		return nil
	}
	h, err := s.history()
	if err != nil {
		return err
	}
	return s.decide(ctx, h, &order, st.Fenced)
}

func (s *RejoinService) decide(ctx context.Context, h history, order *RejoinOrder, fenced *identity.Failover) error {
	fsys, dir, was := s.opts.FS, s.opts.Dir, &h.Identity
	if header, err := h.header(order.From); err != nil {
		return err
	} else if header.From != order.From || header.FromRoot != order.FromRoot {
		return conflict("the first %d entries of node %d are not those of the new cluster, so its tail would lack some", order.From, was.NodeID)
	}
	if err := fsys.MkdirAll(path.Join(dir, identity.TailDir)); err != nil {
		return err
	}
	r, err := h.open(ctx, order.From)
	if err != nil {
		return err
	}
	defer r.Close()
	if _, err := SaveTail(fsys, savedName(dir, was.ClusterID), r); err != nil {
		return fmt.Errorf("save the tail: %w", err)
	}
	d := decision{Former: was.ClusterID, Private: s.opts.Private, Next: successor(was, order, fenced)}
	if err := d.write(fsys, dir); err != nil {
		return err
	}
	close(s.begun)
	return nil
}
