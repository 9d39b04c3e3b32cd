package signer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// The archive publishes a checkpoint of exactly the entries it holds, which may be fewer than the
// newest signed checkpoint covers. Such a prefix is signed without a quorum and outside the log,
// because a consistency proof ties it to the newest checkpoint, on which the cluster has agreed.

// prefixRequests tracks the prefix checkpoints that this node has asked other members to sign.
type prefixRequests struct {
	mu    sync.Mutex
	notes map[uint64]string // signed notes by tree size; "" until one arrives
}

// maxPrefixRequests limits the size of prefixRequests.notes.
const maxPrefixRequests = 16

// prefixCheckpoint returns the checkpoint for an earlier tree size, after verifying its consistency
// with the newest signed checkpoint.
func (d *Daemon) prefixCheckpoint(state *sign.State, size uint64) (tlog.Checkpoint, error) {
	newest := state.Newest.Checkpoint
	root, _, proof, err := d.host.Ledger().Consistency(size, newest.Size)
	if err == nil {
		err = merkle.VerifyConsistency(size, newest.Size, root, newest.Root, proof)
	}
	if err != nil {
		return tlog.Checkpoint{}, fmt.Errorf("prove a prefix of %d entries against the %d signed entries: %w", size, newest.Size, err)
	}
	return tlog.Checkpoint{Origin: state.Origin, Size: size, Root: root}, nil
}

// archiveSignTimeout is how long an archive publication waits for a signature.
const archiveSignTimeout = 5 * time.Second

// ForArchive returns the checkpoint of exactly the first size entries. If no signature arrives in
// time, the checkpoint is unsigned: archiving must not wait for a key that may be lost. It fails if
// the tree cannot be read or ctx is done.
func (d *Daemon) ForArchive(ctx context.Context, size uint64) (string, error) {
	l := d.host.Ledger()
	for began := d.host.Now(); l.Signing() != nil; {
		note, err := d.signedAtSize(ctx, size)
		if !errors.Is(err, sign.ErrNoSigner) && !errors.As(err, new(*nodeapi.Unavailable)) {
			return note, err
		}
		if d.host.Manual || d.host.Now().Sub(began) > archiveSignTimeout {
			d.host.Logger.Warn("archiving an unsigned checkpoint; signing resumes when a signer is available", "entries", size,
				"reason", err)
			break
		}
		select {
		case <-time.After(d.host.Heartbeat):
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
	return l.Checkpoint(size)
}

// signedAtSize returns the signed checkpoint of exactly the first size entries. It returns the
// errors of Covering and errors from reading the tree.
func (d *Daemon) signedAtSize(ctx context.Context, size uint64) (string, error) {
	p := d.Begin(size, time.Time{})
	signed, err, done := p.Outcome()
	if !done && d.host.Manual {
		err = sign.ErrNoSigner
	} else if !done {
		signed, err = p.wait(ctx)
	}
	if err != nil || signed.Size == size {
		return signed.Note, err
	}
	state := d.host.Ledger().Signing()
	if state.Inherited(d.host.ClusterID) {
		return "", fmt.Errorf("%w: the ledger was restored or recovered and is waiting for its new signing key", sign.ErrNoSigner)
	}
	c, err := d.prefixCheckpoint(state, size)
	if err != nil {
		return "", err
	}
	if own, _ := d.localSigners(state); len(own) > 0 {
		d.metrics.signatures.Inc()
		return sign.Checkpoint(&c, own...)
	}
	return d.requestPrefixSignature(ctx, &c)
}

// requestPrefixSignature asks the other members to sign a prefix checkpoint. In manual mode it
// cannot block, so a later call returns the note.
func (d *Daemon) requestPrefixSignature(ctx context.Context, c *tlog.Checkpoint) (string, error) {
	deadline := time.NewTimer(d.opts.Timeout)
	defer deadline.Stop()
	for first := true; ; first = false {
		news := d.waiters.subscribe()
		if note := d.past.lookupOrRegister(c); note != "" {
			return note, nil
		}
		if first {
			for _, m := range d.host.Status().Members.Members {
				if m.ID != d.host.NodeID {
					d.host.Send(m.ID, (&message{kind: KindOrder, size: c.Size, root: c.Root}).encode())
				}
			}
		}
		late := fmt.Errorf("%w: no member with the signing key responded", sign.ErrNoSigner)
		if d.host.Manual {
			return "", late
		}
		select {
		case <-news:
		case <-ctx.Done():
			return "", late
		case <-deadline.C:
			return "", late
		case <-d.host.Done:
			return "", late
		}
	}
}

// lookupOrRegister returns the note received for c. If no note has arrived, it registers c so that
// storeNote accepts a note for it.
func (p *prefixRequests) lookupOrRegister(c *tlog.Checkpoint) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	note, ordered := p.notes[c.Size]
	if is, _, err := tlog.ParseCheckpoint(note); ordered && err == nil && is == *c {
		return note
	}
	if p.notes == nil || len(p.notes) >= maxPrefixRequests {
		p.notes = make(map[uint64]string)
	}
	p.notes[c.Size] = ""
	return ""
}

// storeNote records a note if it was requested.
func (p *prefixRequests) storeNote(size uint64, note string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, ordered := p.notes[size]; ordered {
		p.notes[size] = note
	}
}
