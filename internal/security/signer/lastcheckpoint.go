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

// A restored or recovered ledger keeps its origin only if it contains every entry covered by any
// checkpoint that was ever served. The operator supplies the newest such checkpoint
// (Options.LastCheckpoint), and the archive and witnesses are queried for a newer one. A checkpoint
// serves only one cluster (checkpointuse.go).

// externalCheckTimeout limits the queries to the archive and the witnesses.
const externalCheckTimeout = 10 * time.Second

// originCheck is the result of checking Options.LastCheckpoint. It is final unless err is set.
type originCheck struct {
	at  time.Time // zero before the first attempt
	key *sign.Key // the key that continues the origin; nil if the origin must change
	err error
}

// keyToKeepOrigin returns the local key with which the ledger may keep its previous origin, or nil
// if it needs a new origin. It returns an error if the tree or the archive cannot be read.
func (d *Daemon) keyToKeepOrigin(state *sign.State, origin string) (*sign.Key, error) {
	v, now := &d.initialKey.originCheck, d.host.Now()
	if d.hasFailedOver(state) {
		return nil, nil // the lost region may still be signing; ignore settings left from a restore
	}
	if d.opts.LastCheckpoint == "" || (!v.at.IsZero() && (v.err == nil || now.Sub(v.at) < proposeRetryInterval)) {
		return v.key, v.err
	}
	*v = originCheck{at: now}
	problem := "the checkpoint was not signed by any signing key that this node holds"
	key, last := d.signerOfLast(state, origin, now)
	switch {
	case key == nil:
	case state != nil && state.Restored != "" && last.Size < state.Shown.Size:
		problem = fmt.Sprintf("the checkpoint covers %d entries, but the ledger has published %d: it may be left "+
			"over from an earlier restore", last.Size, state.Shown.Size)
	default:
		problem, v.err = d.compareExternal(last)
		if problem == "" && v.err == nil {
			// The record must be durable before this cluster can sign anything.
			problem, v.err = d.opts.LastCheckpointUse.claim(d.host.ClusterID, last.Checkpoint)
		}
	}
	switch {
	case v.err != nil:
	case problem == "":
		v.key = key
	default:
		d.host.Logger.Warn("cannot keep the origin with the configured last checkpoint; using a new origin",
			"origin", origin, "problem", problem)
	}
	return v.key, v.err
}

// recordLastCheckpointUse records once that this cluster signs under the origin of Options.LastCheckpoint.
// The member that has kept the origin has done so already, but the others may have copies of the file,
// and any of them could lead the next restore. state must belong to this cluster.
func (d *Daemon) recordLastCheckpointUse(state *sign.State) {
	if d.initialKey.isUseRecorded || d.opts.LastCheckpoint == "" {
		return
	}
	d.initialKey.isUseRecorded = true
	last, _, err := tlog.ParseCheckpoint(d.opts.LastCheckpoint)
	if err != nil || last.Origin != state.Origin {
		return
	}
	if _, err := d.opts.LastCheckpointUse.claim(d.host.ClusterID, last); err != nil {
		d.host.Logger.Warn("cannot record that signing.last_checkpoint has been used; remove that setting, "+
			"or a later restore could sign a fork", "error", err)
	}
}

// signerOfLast returns a local, unretired key that signed Options.LastCheckpoint, or nil.
func (d *Daemon) signerOfLast(state *sign.State, origin string, now time.Time) (*sign.Key, sign.Signed) {
	keys := *d.keys.Load()
	if state != nil {
		keys, _ = d.localSigners(state)
	}
	for _, key := range keys {
		if c, err := sign.Open(d.opts.LastCheckpoint, key.Verifier()); err == nil && c.Origin == origin {
			return key, sign.Signed{Checkpoint: c, Note: d.opts.LastCheckpoint}
		}
	}
	return nil, sign.Signed{}
}

// compareExternal describes any entries that the archive or the witnesses know of and that this
// ledger may lack. It returns "" if there are no such entries.
func (d *Daemon) compareExternal(last sign.Signed) (problem string, err error) {
	if problem, err = d.checkPrefix("it", last.Checkpoint); problem != "" || err != nil {
		return problem, err
	}
	ctx, cancel := context.WithTimeout(d.ctx, externalCheckTimeout)
	defer cancel()
	published, err := d.host.Published(ctx)
	if err == nil && published.Size > 0 {
		problem, err = d.checkPrefix("the archive", published)
	}
	if problem == "" && err == nil && d.opts.Objection != nil {
		problem = d.opts.Objection(ctx, last)
	}
	return problem, err
}

// checkPrefix returns "" if c is a prefix of this ledger. Otherwise it returns the reason.
func (d *Daemon) checkPrefix(whose string, c tlog.Checkpoint) (string, error) {
	root, err := d.host.Ledger().KeepRootAt(c.Size)
	switch {
	case errors.Is(err, merkle.ErrRange):
		return fmt.Sprintf("%s covers %d entries, but the ledger has %d", whose, c.Size, d.host.Ledger().NextSeq()), nil
	case err == nil && root != c.Root:
		return fmt.Sprintf("%s covers %d entries that differ from this ledger's", whose, c.Size), nil
	}
	return "", err
}
