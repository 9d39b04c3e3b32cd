package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// discoveryPrincipal stands in the audit trail for a node that has joined by itself. No key can have this name.
const discoveryPrincipal = "(discovery)"

// admitter takes in the nodes that discovery brings. The members' secret or certificate stands in place of an operator's key.
type admitter struct {
	slot   *slot
	logger *slog.Logger

	mu       sync.Mutex
	recorded []nodeapi.JoinRequest // the latest in the audit trail: a node that is refused asks again and again
}

func (a *admitter) admit(ctx context.Context, r nodeapi.JoinRequest, authenticated bool) (nodeapi.JoinResult, error) {
	backend := a.slot.backend()
	keys, err := backend.Access()
	switch {
	case err != nil:
	case keys.Protected() && !authenticated:
		err = errors.New("the ledger has keys, so a node joins by discovery only with cluster.secret or a member's certificate")
	case keys.Protected():
		err = a.record(ctx, r)
	}
	if err != nil {
		return nodeapi.JoinResult{}, err
	}
	result, err := backend.Join(ctx, r)
	if err == nil {
		a.logger.Info("a node has joined by discovery", "node_id", result.NodeID, "raft_addr", r.RaftAddr)
	}
	return result, err
}

// record puts a join into the audit trail before it is made, as the HTTP API does.
func (a *admitter) record(ctx context.Context, r nodeapi.JoinRequest) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if slices.Contains(a.recorded, r) {
		return nil
	}
	value, err := json.Marshal(map[string]any{"asked": "join", "node_id": r.NodeID, "raft_addr": r.RaftAddr, "http_addr": r.HTTPAddr,
		"learner": r.Learner})
	if err == nil {
		err = a.slot.backend().Record(ctx, discoveryPrincipal, fmt.Sprintf("members/%d", r.NodeID), value)
	}
	if err == nil {
		a.recorded = append(a.recorded[max(0, len(a.recorded)-raft.MaxMembers):], r)
	}
	return err
}

// Status adds what discovery warns of to the node's own.
func (o opened) Status() nodeapi.Status {
	s := o.Node.Status()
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
