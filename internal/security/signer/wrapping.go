package signer

import (
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/sign"
)

// A key is locked if the node has it only in a wrapped form that it cannot open. The node then works
// like one without the key, with one exception. A ledger that needs a new key would normally give up on
// a former key that no member produces, and clients would not follow its new origin. A locked key is not
// lost, so the member that has it waits, and tells the others to wait too.

const (
	// rewriteRetryInterval is the time between attempts to rewrite the node's own key file.
	rewriteRetryInterval = 5 * time.Second
	// lockedPeerTimeout is how long a member's report of a locked key stops the others. It leaves that
	// member the time to generate the new key once it has unwrapped the former one.
	lockedPeerTimeout = keyHolderTimeout + silentMemberTimeout
)

// wrappingState tracks the form of the node's own key file, and the members that wait for a master key.
type wrappingState struct {
	rewrittenAt time.Time // the last attempt to rewrite the file; zero before the first step
	announcedAt time.Time // when this node last told the others about its locked key
	lockedPeer  keyHolder // the last member that reported a locked key
}

// lockedVerifiers returns the verifier keys of this node's locked keys.
func (d *Daemon) lockedVerifiers() []string {
	return slices.DeleteFunc(d.opts.Files.wrappedVerifiers(), func(v string) bool { return d.privateKey(v) != nil })
}

func (d *Daemon) isLocked(verifier string) bool {
	return slices.Contains(d.lockedVerifiers(), verifier)
}

// explainLock returns the reason why keys are locked, and the remedy.
func (d *Daemon) explainLock() string {
	switch files := d.opts.Files; {
	case files.opts.Master == nil:
		return "this node has no master key; set erasure.master_key_file or erasure.master_key_command"
	case files.awaitsMaster():
		return "the master key has not arrived from the key service yet"
	}
	return "none of this node's master keys opens it; add the master key that wrapped it, and send SIGHUP"
}

// rewriteKeyFile brings the node's own key file into the configured form. d.keysMu must be held.
func (d *Daemon) rewriteKeyFile() {
	if !d.opts.Files.wraps() && len(d.opts.Files.wrappedVerifiers()) == 0 {
		d.rewriteFailure.Store(nil)
		return
	}
	err := d.opts.Files.rewrite(nil)
	if err == nil {
		d.rewriteFailure.Store(nil)
		return
	}
	if d.rewriteFailure.Swap(&err) == nil {
		d.host.Logger.Error("cannot store the signing keys in the configured form; will retry", "error", err)
	}
}

// maintainKeyFile rewrites the key file at the first step, when the directory has reached the floor,
// and retries after a failure.
func (d *Daemon) maintainKeyFile(now time.Time) {
	w := &d.wrapping
	isRetryDue := d.rewriteFailure.Load() != nil && now.Sub(w.rewrittenAt) >= rewriteRetryInterval
	if w.rewrittenAt.IsZero() || isRetryDue {
		w.rewrittenAt = now
		d.keysMu.Lock()
		d.rewriteKeyFile()
		d.keysMu.Unlock()
		if pending := d.PlaintextNotice(); pending.Message != "" {
			d.host.Logger.Warn(pending.Message)
		}
	}
	if d.rewriteFailure.Load() != nil && d.pause == 0 {
		d.pause = rewriteRetryInterval
	}
}

// canStore reports whether this node can keep a key that another member sends now.
func (d *Daemon) canStore(verifier string) bool {
	files := d.opts.Files
	return !files.wraps() || d.isLocked(verifier) || !files.awaitsFirstMaster()
}

// needsLockedKey reports whether one of this node's locked keys decides how the ledger gets its initial
// key: it can endorse the new origin, keep the former origin, or be the initial key itself.
func (d *Daemon) needsLockedKey(state *sign.State) bool {
	return slices.ContainsFunc(d.lockedVerifiers(), func(v string) bool {
		_, _, canEndorse := d.formerEnd(state)
		isFormerKey := state != nil && slices.Contains(state.Keys, sign.Public{Verifier: v})
		_, err := sign.Open(d.opts.LastCheckpoint, v)
		hasSignedLast := err == nil && !d.hasFailedOver(state)
		return (canEndorse && isFormerKey) || hasSignedLast || originOf(v) == d.nextOrigin(state)
	})
}

// announceLockedKey tells the other members not to generate the initial key. They all need to know,
// because a follower may generate it too.
func (d *Daemon) announceLockedKey(st *raft.Status, now time.Time) {
	w := &d.wrapping
	if now.Sub(w.announcedAt) < proposeRetryInterval {
		return
	}
	w.announcedAt = now
	for _, m := range st.Members.Members {
		if m.ID != d.host.NodeID {
			d.host.Send(m.ID, (&message{kind: KindRoot, flags: hasLockedKey}).encode())
		}
	}
}

// awaitsLockedPeer reports whether another member will endorse the new origin once it has its master key,
// and this node cannot.
func (d *Daemon) awaitsLockedPeer(state *sign.State, now time.Time) bool {
	peer := d.wrapping.lockedPeer
	return peer.by != 0 && now.Sub(peer.at) < lockedPeerTimeout && len(d.formerKeys(state)) == 0
}

// whyNotGenerate returns the reason why wrapping keeps this node from generating the initial key, or "".
func (d *Daemon) whyNotGenerate(state *sign.State, now time.Time) string {
	switch files := d.opts.Files; {
	case d.awaitsLockedPeer(state, now):
		return fmt.Sprintf("the new origin waits for node %d, which has the former signing key but not yet its master key",
			d.wrapping.lockedPeer.by)
	case files.wraps() && files.awaitsFirstMaster():
		return "the new signing key waits for the master key, which has not arrived from the key service yet"
	}
	return ""
}

// lockedInitialKeyReason is the fault of a node for which needsLockedKey reports true.
func (d *Daemon) lockedInitialKeyReason() string {
	return "the new origin waits for a wrapped signing key, so that clients can follow it: " + d.explainLock()
}

// WrappingWarning reports a key that this node needs and that is locked or about to be, or a key file that
// cannot be rewritten. It is safe for concurrent use.
func (d *Daemon) WrappingWarning() condition.Report {
	if failure := d.rewriteFailure.Load(); failure != nil {
		return condition.Report{Code: condition.Of(*failure, condition.DiskError),
			Message: fmt.Sprintf("the signing keys are not stored in the configured form: %v", *failure)}
	}
	if d.opts.Files.hasOutdatedSupplied() {
		// An operator drops the former master key once every member is healthy.
		return condition.Report{Code: condition.SigningKeyLocked, Message: "signing.key_file is wrapped with a former master key; " +
			"replace it with another member's signing-key, or remove the setting, before you drop that master key"}
	}
	state := d.host.Ledger().Signing()
	switch {
	case len(d.lockedVerifiers()) == 0:
	case state == nil || state.Inherited(d.host.ClusterID):
		if fault := d.currentFault(); fault != nil && fault.detail == d.lockedInitialKeyReason() {
			return condition.Report{Code: condition.SigningKeyLocked, Message: fault.detail}
		}
	case d.opts.Files.awaitsMaster():
		// The key service has a condition of its own.
	case d.isLocked(state.Keys[0].Verifier):
		return condition.Report{Code: condition.SigningKeyLocked, Message: "this node cannot unwrap its signing key: " + d.explainLock()}
	}
	return condition.Report{}
}

// PlaintextNotice reports keys that are in plaintext although the node is configured to wrap them. It is
// safe for concurrent use.
func (d *Daemon) PlaintextNotice() condition.Report {
	if !d.opts.Files.wraps() || !d.opts.Files.hasPlaintext() {
		return condition.Report{}
	}
	return condition.Report{Code: condition.SigningKeyNotWrapped,
		Message: "the signing key is still stored in plaintext: the node has not been able to wrap it yet"}
}
