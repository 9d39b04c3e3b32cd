package httpapi

import (
	"errors"
	"net/http"

	"github.com/scribe-ledger/scribe/sign"
)

// checkpoint answers /checkpoint: the ledger's newest signed one, as C2SP tlog-tiles has it.
func (c *call) checkpoint() error {
	q, err := c.query()
	if err != nil {
		return err
	}
	// Whoever has seen a checkpoint must not be shown an older one by another node.
	if err := c.barrier(&q); err != nil {
		return err
	}
	state := c.signing()
	if state == nil || state.Shown.Note == "" {
		if err := c.undecided(nil, nil); err != nil {
			return err
		}
		return unsigned("this server knows of no signed checkpoint yet")
	}
	shown, err := c.dated(&q, state.Shown)
	if err != nil {
		return err
	}
	c.w.Header()["Cache-Control"] = c.caching().second
	if c.age.Measured && !c.alone { // a second in a cache could break max_staleness
		c.w.Header()["Cache-Control"] = c.api.fixed.noCache
	}
	c.sendText(shown.Note)
	return nil
}

// checkpointKey answers /checkpoint/key: a line for each key that signs now.
func (c *call) checkpointKey() error {
	// A member that lags may have old keys, or none yet. One that has some and no leader shows what it knows.
	if known := c.backend.Signing() != nil; !known || c.backend.Status().Leader != 0 {
		wait, cancel := c.patience()
		defer cancel()
		if err := c.backend.Barrier(wait); err != nil && !known {
			return err
		}
	}
	state := c.backend.Signing()
	if state == nil {
		state = c.signing()
	}
	keys := state.Verifiers(c.timeOfDay().UnixMicro())
	if keys == nil {
		return unsigned("the ledger has no key to sign with yet")
	}
	c.out = c.out[:0]
	for _, key := range keys {
		c.out = append(append(c.out, key...), '\n')
	}
	c.w.Header()["Cache-Control"] = c.api.fixed.noCache
	c.sendText(string(c.out))
	return nil
}

// signing returns what is known of the ledger's signatures. A new ledger is ready a moment before it has any, and is given that moment.
func (c *call) signing() *sign.State {
	if state := c.backend.Signing(); c.alone || state != nil && state.Shown.Note != "" {
		return state
	}
	wait, cancel := c.patience()
	defer cancel()
	_, _ = c.backend.Covering(wait, 0) // the state tells what came of it
	return c.backend.Signing()
}

func unsigned(detail string) *problem {
	return &problem{status: http.StatusNotFound, code: codeNoRoute, detail: detail}
}

func (c *call) sendText(text string) {
	c.head.add("Content-Type", "text/plain; charset=utf-8")
	c.send(http.StatusOK, []byte(text))
}

// cover returns the signed checkpoint under which an entry is proven: the one that is shown, else one that is signed for this request.
// While nobody can sign it is the zero one.
func (c *call) cover(seq uint64) (sign.Signed, error) {
	signed, err := c.covering(seq)
	if errors.Is(err, sign.ErrNoSigner) {
		return sign.Signed{}, nil
	}
	return signed, err
}
