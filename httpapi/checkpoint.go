package httpapi

import (
	"errors"
	"net/http"

	"github.com/scribe-ledger/scribe/sign"
)

// checkpoint answers /checkpoint: the ledger's newest signed one, as C2SP tlog-tiles has it.
func (h proofHandler) getCheckpoint(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	// Whoever has seen a checkpoint must not be shown an older one by another node.
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	state := c.read.awaitSigningState()
	if state == nil || state.Shown.Note == "" {
		if err := c.read.checkDecided(nil, nil); err != nil {
			return err
		}
		return unsigned("this server knows of no signed checkpoint yet")
	}
	shown, err := c.read.withSignedTime(&q, state.Shown)
	if err != nil {
		return err
	}
	c.resp.w.Header()["Cache-Control"] = c.cachePolicy().second
	if c.read.age.Measured && !c.read.localOnly { // a second in a cache could break max_staleness
		c.resp.w.Header()["Cache-Control"] = c.resp.fixed.noCache
	}
	c.resp.sendText(shown.Note)
	return nil
}

// checkpointKey answers /checkpoint/key: a line for each key that signs now.
func (h proofHandler) getVerifierKeys(c *call) error {
	// A member that lags may have old keys, or none yet. One that has some and no leader shows what it knows.
	if known := h.backend.Signing() != nil; !known || h.backend.Status().Leader != 0 {
		wait, cancel := c.req.waitContext()
		defer cancel()
		if err := h.backend.Barrier(wait); err != nil && !known {
			return err
		}
	}
	state := h.backend.Signing()
	if state == nil {
		state = c.read.awaitSigningState()
	}
	keys := state.Verifiers(c.auth.clusterTime().UnixMicro())
	if keys == nil {
		return unsigned("the ledger has no key to sign with yet")
	}
	c.resp.out = c.resp.out[:0]
	for _, key := range keys {
		c.resp.out = append(append(c.resp.out, key...), '\n')
	}
	c.resp.w.Header()["Cache-Control"] = c.resp.fixed.noCache
	c.resp.sendText(string(c.resp.out))
	return nil
}

// signing returns what is known of the ledger's signatures. A new ledger is ready a moment before it has any, and is given that moment.
func (rs *readState) awaitSigningState() *sign.State {
	if state := rs.backend.Signing(); rs.localOnly || state != nil && state.Shown.Note != "" {
		return state
	}
	wait, cancel := rs.req.waitContext()
	defer cancel()
	_, _ = rs.backend.Covering(wait, 0) // the state tells what came of it
	return rs.backend.Signing()
}

func unsigned(detail string) *problem {
	return &problem{status: http.StatusNotFound, code: codeNoRoute, detail: detail}
}

// cover returns the signed checkpoint under which an entry is proven: the one that is shown, else one that is signed for this request.
// While nobody can sign it is the zero one.
func (rs *readState) checkpointFor(seq uint64) (sign.Signed, error) {
	signed, err := rs.awaitCheckpoint(seq)
	if errors.Is(err, sign.ErrNoSigner) {
		return sign.Signed{}, nil
	}
	return signed, err
}
