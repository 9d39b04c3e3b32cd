package main

import (
	"context"
	"time"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// A placeholder provides the status and the access keys while there is no open node. The API rejects
// every request that needs more with the reason.
type placeholder struct {
	id      uint64
	reason  string
	code    condition.Code // condition code of reason
	failed  bool           // a node was open and failed
	next    *node.Node     // the node that will serve next, for progress reports; may be nil
	members []nodeapi.View // only this node, during discovery: cluster.join peers need its raft address

	protected bool          // the ledger requires access keys, or may do so
	keys      *access.Table // the last known access keys; nil if there are none
}

// startingPlaceholder returns the placeholder of a node that is still starting, for the given reason.
func startingPlaceholder(why string) *placeholder {
	return &placeholder{reason: why, code: condition.Starting}
}

// failedPlaceholder returns the placeholder of a node that has stopped because of err.
func failedPlaceholder(err error) *placeholder {
	return &placeholder{reason: err.Error(), code: condition.Of(err, condition.Other), failed: true}
}

// backend returns the backend that has a as its only parts.
func (a *placeholder) backend() *httpapi.Backend {
	closed := &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: a.reason}
	return &httpapi.Backend{Status: a, Keys: a, Closed: closed}
}

// Status returns the status of the node that is being opened, if there is one, and the reason it is
// not serving yet.
func (a *placeholder) Status() nodeapi.Status {
	out := nodeapi.Status{NodeID: a.id, Role: "none", Members: a.members}
	if a.next != nil {
		out = a.next.Status()
	}
	out.Ready, out.WarningCode, out.Warning = false, a.code, a.reason
	if a.failed && out.Fault == "" {
		out.FaultCode, out.Fault = a.code, a.reason
	}
	return out
}

func (a *placeholder) TierStatus() nodeapi.TierStatus { return nodeapi.TierStatus{} }

func (a *placeholder) Clock() clock.Report { return clock.Alone(time.Now(), time.Time{}) }

func (a *placeholder) SigningStatus() nodeapi.SigningStatus { return nodeapi.SigningStatus{} }

func (a *placeholder) Generation() uint64 { return 0 }

func (a *placeholder) Role() (role, clusterID string) { return "", "" }

func (a *placeholder) AwaitLeader(context.Context) {}

// Access returns an error for a protected ledger, whose current access keys only a node can know.
// Anonymous callers receive that error, so it omits the reason.
func (a *placeholder) Access() (*access.Table, error) {
	if !a.protected {
		return nil, nil
	}
	return nil, &nodeapi.Unavailable{Reason: nodeapi.NotReady,
		Detail: "the ledger is protected, and this node is starting or stopping and does not have the current access keys"}
}

// LastAccess returns the access keys with which operators can still monitor the process.
func (a *placeholder) LastAccess() *access.Table { return a.keys }
