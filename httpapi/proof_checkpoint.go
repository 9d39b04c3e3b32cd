package httpapi

import (
	"errors"
	"net/http"

	"github.com/scribe-ledger/scribe/sign"
)

// getCheckpoint serves /checkpoint, the latest signed checkpoint as specified by C2SP tlog-tiles.
// With current=1, it first has a checkpoint signed that covers every entry that the read sees.
// A client that selects entries by time itself passes as_of_time, to wait for the writes until then.
func (h proofHandler) getCheckpoint(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	current, err := q.getBool("current")
	if err != nil {
		return err
	}
	_, waitsForTime, err := q.getTime("as_of_time")
	if err != nil {
		return err
	}
	// A client that has seen a checkpoint must not get an older one from another node.
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	if size := h.backend.Reads.NextSeq(); current && size > 0 && !c.read.canLag() {
		signed, err := c.read.awaitCheckpoint(size - 1)
		if err != nil {
			return err
		}
		c.resp.w.Header()["Cache-Control"] = c.resp.fixed.noCache
		c.resp.sendText(signed.Note)
		return nil
	}
	state := c.read.awaitSigningState()
	if state == nil || state.Shown.Note == "" {
		if err := c.read.checkDecided(nil, nil); err != nil {
			return err
		}
		return notSigned("this server has no signed checkpoint yet")
	}
	shown, err := c.read.withSignedTime(&q, state.Shown)
	if err != nil {
		return err
	}
	c.resp.w.Header()["Cache-Control"] = c.cachePolicy().oneSecond
	if current || waitsForTime || (c.read.age.Measured && !c.read.localOnly) { // a second in a cache is too long
		c.resp.w.Header()["Cache-Control"] = c.resp.fixed.noCache
	}
	c.resp.sendText(shown.Note)
	return nil
}

// getVerifierKeys serves /checkpoint/key, with one line for each active signing key.
func (h proofHandler) getVerifierKeys(c *call) error {
	// A lagging member may have outdated keys, or none. If it has keys but no leader, it returns
	// the keys that it has.
	if known := h.backend.Tree.Signing() != nil; !known || h.backend.Status.Status().Leader != 0 {
		wait, cancel := c.req.waitContext()
		defer cancel()
		if err := h.backend.Replica.Barrier(wait); err != nil && !known {
			return err
		}
	}
	if err := h.awaitOwnSigningKey(c); err != nil {
		return err
	}
	state := h.backend.Tree.Signing()
	if state == nil {
		state = c.read.awaitSigningState()
	}
	keys := state.Verifiers(c.auth.clusterTime().UnixMicro())
	if keys == nil {
		return notSigned("the ledger has no signing key yet")
	}
	c.resp.out = c.resp.out[:0]
	for _, key := range keys {
		c.resp.out = append(append(c.resp.out, key...), '\n')
	}
	c.resp.w.Header()["Cache-Control"] = c.resp.fixed.noCache
	c.resp.sendText(string(c.resp.out))
	return nil
}

// awaitOwnSigningKey waits while the ledger still has the signing key of the cluster from which it
// was restored or recovered. A client that saved that key could not verify later checkpoints.
func (h proofHandler) awaitOwnSigningKey(c *call) error {
	cluster := h.backend.Status.Status().ClusterID
	if !h.backend.Tree.Signing().Inherited(cluster) {
		return nil
	}
	wait, cancel := c.req.waitContext()
	defer cancel()
	// The new key is enough. Witnesses cannot cosign a checkpoint until they have been given it.
	if _, err := h.backend.Replica.Covering(wait, 0); err != nil && h.backend.Tree.Signing().Inherited(cluster) {
		return err
	}
	return nil
}

// awaitSigningState returns the ledger's signing state. A new ledger becomes ready shortly before
// its first signature, so this waits for that signature.
func (rs *readState) awaitSigningState() *sign.State {
	if state := rs.backend.Tree.Signing(); rs.localOnly || (state != nil && state.Shown.Note != "") {
		return state
	}
	wait, cancel := rs.req.waitContext()
	defer cancel()
	_, _ = rs.backend.Replica.Covering(wait, 0) // the signing state reflects the outcome
	return rs.backend.Tree.Signing()
}

// awaitSignedIfEmpty waits for the first signature of an empty ledger. checkpointFor cannot request
// that signature, because there is no entry to cover.
func (rs *readState) awaitSignedIfEmpty() error {
	if rs.backend.Reads.NextSeq() > 0 {
		return nil
	}
	if state := rs.awaitSigningState(); (state == nil || state.Shown.Note == "") && rs.requiresSignature() {
		return sign.ErrNoSigner
	}
	return nil
}

// requiresSignature reports whether the caller has not accepted an unsigned checkpoint. Such a checkpoint
// is only this node's word, and a caller that looks at the status alone would take it for a proof.
func (rs *readState) requiresSignature() bool {
	return rs.req.Header.Get("X-Scribe-Signature") != "optional"
}

func notSigned(detail string) *problem {
	return &problem{status: http.StatusNotFound, code: codeNoRoute, detail: detail}
}

// checkpointFor returns a signed checkpoint that covers entry seq. It uses the published checkpoint
// if possible, and otherwise has a new one signed for this request. While no member can sign, it
// returns sign.ErrNoSigner. If the request has X-Scribe-Signature: optional, it returns the zero value
// instead, so that the proof gets an unsigned checkpoint.
func (rs *readState) checkpointFor(seq uint64) (sign.Signed, error) {
	signed, err := rs.awaitCheckpoint(seq)
	if errors.Is(err, sign.ErrNoSigner) && !rs.requiresSignature() {
		return sign.Signed{}, nil
	}
	return signed, err
}
