package signer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// A ledger that was restored or recovered keeps its origin only if it has all that anybody was shown. The operator says what that is
// (Options.LastCheckpoint), and the archive and the witnesses are asked whether they know of more.

// outsidePatience bounds the questions to archive and witnesses.
const outsidePatience = 10 * time.Second

// verdict is what came of Options.LastCheckpoint. It is final, unless it is an error.
type verdict struct {
	at  time.Time // zero before the first try
	key *sign.Key // by which the ledger goes on under its origin; nil when it may not
	err error
}

// goesOn returns the key of this node by which the ledger may go on under the origin that it had; nil when it may not. An error says that
// the tree or the archive cannot be read now.
func (d *Daemon) goesOn(state *sign.State, origin string) (*sign.Key, error) {
	v, now := &d.beginning.verdict, d.host.Now()
	if d.succeeds(state) {
		return nil, nil // the lost region may still sign, whatever a setting from an earlier restore says
	}
	if d.opts.LastCheckpoint == "" || !v.at.IsZero() && (v.err == nil || now.Sub(v.at) < proposeAgain) {
		return v.key, v.err
	}
	*v = verdict{at: now}
	problem := "this node has no key of the ledger that has signed it"
	key, last := d.signerOfLast(state, origin, now)
	switch {
	case key == nil:
	case state != nil && state.Restored != "" && last.Size < state.Shown.Size:
		problem = fmt.Sprintf("it covers %d entries, and the ledger has shown %d: it may be left from the restore before", last.Size, state.Shown.Size)
	default:
		problem, v.err = d.compareOutside(last)
	}
	switch {
	case v.err != nil:
	case problem == "":
		v.key = key
	default:
		d.host.Logger.Warn("the ledger cannot go on under its origin with the last checkpoint that was given, so it gets a new one",
			"origin", origin, "problem", problem)
	}
	return v.key, v.err
}

// signerOfLast returns a key of this node that has signed Options.LastCheckpoint and has not been retired; nil for none.
func (d *Daemon) signerOfLast(state *sign.State, origin string, now time.Time) (*sign.Key, sign.Signed) {
	keys := *d.keys.Load()
	if state != nil {
		keys, _ = d.signers(state)
	}
	for _, key := range keys {
		if c, err := sign.Open(d.opts.LastCheckpoint, key.Verifier()); err == nil && c.Origin == origin {
			return key, sign.Signed{Checkpoint: c, Note: d.opts.LastCheckpoint}
		}
	}
	return nil, sign.Signed{}
}

// compareOutside says what is known outside and may be missing here; empty for nothing.
func (d *Daemon) compareOutside(last sign.Signed) (problem string, err error) {
	if problem, err = d.lacks("it", last.Checkpoint); problem != "" || err != nil {
		return problem, err
	}
	ctx, cancel := context.WithTimeout(d.ctx, outsidePatience)
	defer cancel()
	published, err := d.host.Published(ctx)
	if err == nil && published.Size > 0 {
		problem, err = d.lacks("the archive", published)
	}
	if problem == "" && err == nil && d.opts.Objection != nil {
		problem = d.opts.Objection(ctx, last)
	}
	return problem, err
}

// lacks says why somebody's checkpoint is no prefix of this ledger; empty when it is one.
func (d *Daemon) lacks(whose string, c tlog.Checkpoint) (string, error) {
	root, err := d.host.Ledger().RootAt(c.Size)
	switch {
	case errors.Is(err, merkle.ErrRange):
		return fmt.Sprintf("%s covers %d entries, and the ledger has %d", whose, c.Size, d.host.Ledger().NextSeq()), nil
	case err == nil && root != c.Root:
		return fmt.Sprintf("%s covers %d entries that are others than the first ones here", whose, c.Size), nil
	}
	return "", err
}
