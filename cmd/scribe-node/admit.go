package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// discoveryPrincipal is the audit principal of a node that joined through discovery. It is not a
// valid access key name.
const discoveryPrincipal = "(discovery)"

// admitter admits nodes that join through discovery. The cluster secret or a member certificate
// authorizes them in place of an operator's access key.
type admitter struct {
	slot   *backendSlot
	logger *slog.Logger

	mu       sync.Mutex
	recorded []nodeapi.JoinRequest // recently audited requests, because a rejected node keeps retrying
}

func (a *admitter) admitNode(ctx context.Context, r nodeapi.JoinRequest, authenticated bool) (nodeapi.JoinResult, error) {
	backend := a.slot.backend()
	keys, err := backend.Keys.Access()
	if err != nil {
		return nodeapi.JoinResult{}, err
	}
	member, err := backend.RequireMember()
	switch {
	case err != nil:
	case keys.Protected() && !authenticated:
		err = errors.New("the ledger is protected, so joining by discovery requires cluster.secret or a member certificate")
	case keys.Protected():
		err = a.auditJoin(ctx, member.Writes, r)
	}
	if err != nil {
		return nodeapi.JoinResult{}, err
	}
	result, err := member.Cluster.Join(ctx, r)
	if err != nil {
		return result, err
	}
	a.logger.Info("node joined by discovery", "node_id", result.NodeID, "raft_addr", r.RaftAddr)
	return result, nil
}

// auditJoin records a join in the audit trail before it is performed, as the HTTP API does.
func (a *admitter) auditJoin(ctx context.Context, trail httpapi.Writer, r nodeapi.JoinRequest) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if slices.Contains(a.recorded, r) {
		return nil
	}
	value, err := json.Marshal(map[string]any{"asked": "join", "node_id": r.NodeID, "raft_addr": r.RaftAddr, "http_addr": r.HTTPAddr,
		"learner": r.Learner})
	if err != nil {
		return err
	}
	if err := trail.Record(ctx, discoveryPrincipal, fmt.Sprintf("members/%d", r.NodeID), value); err != nil {
		return err
	}
	a.recorded = append(a.recorded[max(0, len(a.recorded)-raft.MaxMembers):], r)
	return nil
}

// Status adds the warnings of discovery, and the wait for access keys, to the node's status.
func (o servingNode) Status() nodeapi.Status {
	s := o.Node.Status()
	if s.Ready && o.isAwaitingKeys() {
		s.Ready, s.WarningCode, s.Warning = false, condition.Starting, o.required.reason
	}
	if o.finder == nil {
		return s
	}
	if warning := o.finder.Warning(); warning != "" && s.Warning != "" {
		s.WarningCode, s.Warning = condition.NameConflict, warning+"; "+s.Warning
	} else if warning != "" {
		s.WarningCode, s.Warning = condition.NameConflict, warning
	}
	return s
}
