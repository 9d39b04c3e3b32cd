package httpapi

import (
	"errors"
	"net/http"
	"strconv"

	"github.com/scribe-ledger/scribe/ledger"
)

const (
	// rejectionsHeader makes the rejection of a write final. Its value is the number of rejections of
	// the idempotency key that precede the attempt.
	rejectionsHeader = "X-Scribe-Rejections"
	rerunHeader      = "X-Scribe-Rerun" // see ledger.Command.IsRerun
)

// parseRejections returns the number in rejectionsHeader, and reports whether there is one.
func parseRejections(h http.Header) (n uint64, ok bool, err error) {
	v := h[rejectionsHeader]
	if len(v) == 0 {
		return 0, false, nil
	}
	if n, err = strconv.ParseUint(v[0], 10, 64); err != nil || len(v) > 1 {
		return 0, false, badRequest(rejectionsHeader + " must be a single whole number")
	}
	return n, true, nil
}

// explainRejection converts err, the result of cmd, if its problem depends on cmd.
func (c *call) explainRejection(cmd *ledger.Command, err error) error {
	if final, ok := errors.AsType[*ledger.FinalError](err); ok {
		explained := *final
		explained.Err = c.explainRejection(cmd, final.Err)
		return &explained
	}
	err = c.explainAppendOnly(cmd, err)
	err = c.explainDemand(cmd, err)
	return explainAdd(cmd, err)
}

// blameRestriction returns failed if one of the caller's own conditions fails for the version of key that it
// names. Otherwise a condition that the node has added is the cause, and it returns restriction.
func (c *call) blameRestriction(key []byte, own []ledger.Condition, failed *ledger.PreconditionError, restriction error) error {
	for _, condition := range own {
		isLive, err := c.isPut(key, failed.Seq)
		if err != nil {
			return classifyError(err, false)
		}
		if !condition.Holds(ledger.Lookup{Exists: true, Live: isLive, Seq: failed.Seq}) {
			return failed
		}
	}
	return restriction
}

// isPut reports whether a committed version of key is a put.
func (c *call) isPut(key []byte, seq uint64) (bool, error) {
	_, err := c.peekCommitted(key, ledger.Selector{Kind: ledger.AsOfSeq, Seq: seq})
	if errors.As(err, new(*ledger.NotFoundError)) {
		return false, nil
	}
	return err == nil, err
}

// finalProblem returns the problem of a final rejection.
func finalProblem(e *ledger.FinalError) *problem {
	p := &problem{status: http.StatusConflict, code: codeCancelled,
		detail: "nothing was written, because another attempt with this Idempotency-Key was rejected after this one began"}
	if e.Err != ledger.ErrCancelled {
		p = classifyError(e.Err, true)
	}
	p.final = e
	return p
}

// appendRejections adds the fields of e, which may be nil, to an open JSON object.
func appendRejections(dst []byte, e *ledger.FinalError) []byte {
	if e == nil {
		return dst
	}
	dst = strconv.AppendUint(append(dst, `,"rejections":`...), e.Rejections, 10)
	if e.Err == ledger.ErrCancelled {
		dst = strconv.AppendUint(append(dst, `,"rejection_age_us":`...), e.AgeMicros, 10)
	}
	return dst
}
