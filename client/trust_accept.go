package client

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// A checkpointAcceptor decides which checkpoints the client believes. Every proof leads to a
// checkpoint, and proves nothing until that is accepted. A checkpoint is accepted if all of these hold:
//
//  1. A key that is trusted for its origin has signed it. An unknown signer makes the client fetch the
//     ledger's key changes, and trust.Keys.Follow decides which new keys those justify.
//  2. It meets the caller's policy, such as cosignatures from witnesses.
//  3. It does not extend past a failover that ended its origin.
//  4. It is consistent with the pin: one of the two is a prefix of the other. If their origins differ,
//     relateOrigins decides what that requires.
//
// Without verifier keys, only the last two apply. Nothing that a server sends moves the pin back. After
// a loss, only the user can, with [Client.AcceptLoss] or by accepting the loss in the state file.
//
// The methods fetch and verify the evidence. trust_decisions.go has the decisions that need no I/O.
type checkpointAcceptor struct {
	*trustedKeys

	endpoints *dispatcher
	shared    *flightGroup
	isArchive bool // Options.Archive

	state     atomic.Pointer[stateFile] // nil without Options.StateFile
	times     signedTimes
	rereading rereading
}

// Accept verifies a checkpoint from any source. If the client has verifier keys, Accept checks the
// signature. It then checks that the checkpoint is consistent with the pin, and pins the newer of
// the two. To check that the ledger shows two clients the same history, pass one client's
// checkpoint to the other. Concurrent calls with the same note share the work. [Refused] reports
// true for verification errors.
func (c *Client) Accept(ctx context.Context, note string) (tlog.Checkpoint, error) {
	return c.checkpoints.accept(ctx, c.direct(), note)
}

// accept implements Client.Accept.
func (ca *checkpointAcceptor) accept(ctx context.Context, via sender, note string) (tlog.Checkpoint, error) {
	from := ca.endpoints.preferred.Load()
	seen, err := ca.acceptRereading(ctx, via, note)
	if !errors.As(err, new(*UnwitnessedError)) { // acceptCosigned waits for the witnesses first.
		ca.noteDistrust(via, from, seen, err)
	}
	return seen, err
}

// noteDistrust steers later calls if err rejects the checkpoint seen, which came from an endpoint.
func (ca *checkpointAcceptor) noteDistrust(via sender, from uint32, seen tlog.Checkpoint, err error) {
	if !isDistrust(err) || !ca.verifiesReads() || via.isConfined() {
		return
	}
	ca.endpoints.suspectEndpoints()
	pin := ca.history.pinned()
	mayBeSuccessor := pin.Origin == "" || (pin.Origin != seen.Origin && sign.Descends(pin.Origin, seen.Origin))
	if !mayBeSuccessor && !errors.As(err, new(*LostTailError)) {
		// The member may be a stale one. A new cluster is where a loss must be accepted.
		ca.endpoints.leave(from)
	}
}

// checkEndpoint implements guard. It asks only whether the endpoint is this ledger with this history.
func (ca *checkpointAcceptor) checkEndpoint(ctx context.Context, via sender) error {
	published, err := ca.fetchPublished(ctx, via)
	if published.Note == "" && IsCode(err, CodeNoRoute) {
		return errNoCheckpoint
	}

	lacksCosignatures := errors.As(err, new(*UnwitnessedError)) && !Refused(err)
	if !lacksCosignatures {
		return err
	}

	// A trusted key has signed the checkpoint. It must not become the pin, but it must agree with the pin.
	pin := ca.history.pinned()
	if pin.Origin == "" {
		return nil
	}
	return ca.withNotes(ca.checkConsistent(ctx, via, pin, published.Checkpoint), published.Note)
}

// verifiedPin implements guard.
func (ca *checkpointAcceptor) verifiedPin() tlog.Checkpoint {
	if !ca.verifiesReads() {
		return tlog.Checkpoint{}
	}
	return ca.history.pinned()
}

// acceptRereading gives a rejected checkpoint a second chance if the operator has changed the files.
func (ca *checkpointAcceptor) acceptRereading(ctx context.Context, via sender, note string) (tlog.Checkpoint, error) {
	given, resets := ca.currentKeys().Given, ca.history.resets.Load()
	seen, err := ca.acceptAndSave(ctx, via, note)
	if err == nil || errors.As(err, new(*UnwitnessedError)) {
		return seen, err
	}
	ca.reread()
	if slices.Equal(given, ca.currentKeys().Given) && resets == ca.history.resets.Load() {
		return seen, err
	}
	return ca.acceptAndSave(ctx, via, note)
}

// acceptAndSave accepts a checkpoint, and brings the state file up to date.
func (ca *checkpointAcceptor) acceptAndSave(ctx context.Context, via sender, note string) (tlog.Checkpoint, error) {
	for {
		seen, err := ca.acceptInMemory(ctx, via, note)
		if err != nil {
			return seen, err
		}
		file := ca.state.Load()
		if file == nil {
			return seen, nil
		}
		_, before := ca.history.currentPin()
		err = ca.saveState(ctx, via, file)
		if _, era := ca.history.currentPin(); err != nil || era == before {
			return seen, err
		}
		// Another process has stored a key change or an accepted loss, which may rule out the checkpoint.
	}
}

// acceptInMemory is like acceptAndSave, but disregards the state file.
func (ca *checkpointAcceptor) acceptInMemory(ctx context.Context, via sender, note string) (tlog.Checkpoint, error) {
	seen, _, err := tlog.ParseCheckpoint(note)
	if err != nil {
		return seen, invalidProof("checkpoint", "%w", err)
	}
	if ca.history.hasAccepted(note) {
		return seen, nil
	}
	return seen, ca.shared.do(ctx, note, func() error { return ca.verifyAndPin(ctx, via, note, seen) })
}

// verifyAndPin applies the four rules to a checkpoint, and adds it to the history.
func (ca *checkpointAcceptor) verifyAndPin(ctx context.Context, via sender, note string, seen tlog.Checkpoint) error {
	for {
		ca.rememberPinSigners()
		pin, era := ca.history.currentPin()
		isSigned, signatureErr := ca.checkSignature(ctx, via, note, seen)
		// The end is checked second, because the first check can learn of a failover. It is reported
		// first, because it also explains a signature that is no longer trusted.
		if err := cmp.Or(ca.checkEnd(seen), signatureErr); err != nil {
			return err
		}
		if pin.Origin != "" {
			if err := ca.checkConsistent(ctx, via, pin, seen); err != nil {
				return ca.withNotes(err, note)
			}
		}
		if ca.history.add(note, seen, pin, era, isSigned) {
			return nil
		}
		// A concurrent call has changed the pin or the keys, so the checks no longer apply.
	}
}

// withNotes adds the two signed notes to a *ForkError as evidence.
func (ca *checkpointAcceptor) withNotes(err error, seenNote string) error {
	if fork, ok := err.(*ForkError); ok {
		fork.SeenNote = seenNote
		fork.PinnedNote = cmp.Or(fork.PinnedNote, ca.history.pinNote())
	}
	return err
}
