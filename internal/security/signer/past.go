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

// The archive shows a checkpoint of just as many entries as it has, which may be fewer than the newest signed one covers. It is signed
// without asking a quorum, and without the log: a proof shows that it is of the same history as the newest one, on which all agree.

// past are the checkpoints of earlier sizes that other members are to sign for this node.
type past struct {
	mu      sync.Mutex
	ordered map[uint64]string // notes, by size; empty until one has come
}

// maxPast bounds past.ordered.
const maxPast = 16

// prefix returns the checkpoint of an earlier size, which the newest signed one is consistent with.
func (d *Daemon) prefix(state *sign.State, size uint64) (tlog.Checkpoint, error) {
	newest := state.Newest.Checkpoint
	root, _, proof, err := d.host.Ledger().Consistency(size, newest.Size)
	if err == nil {
		err = merkle.VerifyConsistency(size, newest.Size, root, newest.Root, proof)
	}
	if err != nil {
		return tlog.Checkpoint{}, fmt.Errorf("the first %d entries, of %d that are signed: %w", size, newest.Size, err)
	}
	return tlog.Checkpoint{Origin: state.Origin, Size: size, Root: root}, nil
}

// archivePatience is how long a publication waits for its signature.
const archivePatience = 5 * time.Second

// ForArchive returns the checkpoint of exactly the ledger's first size entries. It is unsigned when no signature comes in time: the copy
// of the data does not wait for a key that may be lost. Errors: those of reading the tree, and the context's.
func (d *Daemon) ForArchive(ctx context.Context, size uint64) (string, error) {
	l := d.host.Ledger()
	for began := d.host.Now(); l.Signing() != nil; {
		note, err := d.at(ctx, size)
		if !errors.Is(err, sign.ErrNoSigner) && !errors.As(err, new(*nodeapi.Unavailable)) {
			return note, err
		}
		if d.host.Manual || d.host.Now().Sub(began) > archivePatience {
			d.host.Logger.Warn("the archive gets a checkpoint without a signature; later ones are signed once somebody can sign", "entries", size,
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

// at returns the signed checkpoint of exactly the ledger's first size entries. Errors: those of Covering, and of reading the tree.
func (d *Daemon) at(ctx context.Context, size uint64) (string, error) {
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
		return "", fmt.Errorf("%w: the ledger was restored or recovered, and goes on under a new key soon", sign.ErrNoSigner)
	}
	c, err := d.prefix(state, size)
	if err != nil {
		return "", err
	}
	if own, _ := d.signers(state); len(own) > 0 {
		d.metrics.signatures.Inc()
		return sign.Checkpoint(&c, own...)
	}
	return d.order(ctx, &c)
}

// order has another member sign an earlier checkpoint. In manual mode, where nothing can be awaited, a later call finds the note.
func (d *Daemon) order(ctx context.Context, c *tlog.Checkpoint) (string, error) {
	deadline := time.NewTimer(d.opts.Patience)
	defer deadline.Stop()
	for first := true; ; first = false {
		news := d.waiting.news()
		if note := d.past.note(c); note != "" {
			return note, nil
		}
		if first {
			for _, m := range d.host.Status().Members.Members {
				if m.ID != d.host.NodeID {
					d.host.Send(m.ID, (&message{kind: KindOrder, size: c.Size, root: c.Root}).encode())
				}
			}
		}
		late := fmt.Errorf("%w: no member that has the ledger's key has answered", sign.ErrNoSigner)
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

// note returns the note that has come for a checkpoint; if none has, one that comes from now on is kept.
func (p *past) note(c *tlog.Checkpoint) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	note, ordered := p.ordered[c.Size]
	if is, _, err := tlog.ParseCheckpoint(note); ordered && err == nil && is == *c {
		return note
	}
	if p.ordered == nil || len(p.ordered) >= maxPast {
		p.ordered = make(map[uint64]string)
	}
	p.ordered[c.Size] = ""
	return ""
}

// keep keeps a note that was ordered.
func (p *past) keep(size uint64, note string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, ordered := p.ordered[size]; ordered {
		p.ordered[size] = note
	}
}
