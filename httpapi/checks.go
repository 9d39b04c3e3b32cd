package httpapi

import (
	"net/http"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
)

// admitChecks rejects a batch if the caller is not allowed to use its checks, or the cluster cannot
// evaluate them.
func (h kvHandler) admitChecks(c *call, b *request.Batch) error {
	if len(b.Checks) == 0 {
		return nil
	}
	for i := range b.Checks {
		if err := c.auth.checkReadable(&b.Checks[i]); err != nil {
			return classifyError(err, false).atOp(b.IndexOfCheck(i))
		}
	}
	for i := range b.Ops { // before commitCommand, which does not count the checks in op_index
		if err := c.auth.checkWritable(b.Ops[i].Key); err != nil {
			return classifyError(err, false).atOp(b.IndexOfOp(i))
		}
	}
	if isArchive(h.backend) {
		return &problem{status: http.StatusMethodNotAllowed, code: codeReadOnly,
			detail: "an archive may lack recent writes, so it cannot evaluate checks; send the batch to a member of the cluster"}
	}
	if err := c.requireLevel(h.backend, ledger.LevelExtended, "a check in a batch"); err != nil {
		return err
	}
	if ledger.FindCheckBeyond(b.Checks, h.backend.NextSeq()) < 0 {
		return nil
	}
	// The caller may have read from a node that is ahead of this one.
	if err := c.read.awaitConsistency(&query{}); err != nil {
		return err
	}
	size := h.backend.NextSeq()
	if i := ledger.FindCheckBeyond(b.Checks, size); i >= 0 {
		return badRequest("the seq of the check is beyond the end of the ledger, which has " +
			strconv.FormatUint(size, 10) + " entries; use the as_of_seq of your read").atOp(b.IndexOfCheck(i))
	}
	return nil
}

// checkReadable returns an error unless the caller can read every key that a check covers, because
// the outcome of a check reveals their state.
func (az *authorization) checkReadable(check *ledger.Check) error {
	switch {
	case !az.canReadValues():
		return forbidden("a check requires an access key that can read")
	case !check.IsRange:
		return az.checkKey(check.Key)
	case len(check.End) == 0:
		return az.checkSpan(check.Key, nil)
	case !check.Contains(check.Key):
		return nil // an empty range
	}
	return az.checkSpan(check.Key, check.End)
}

// batchProblem converts the error of a batch, so that op_index counts its checks too.
func batchProblem(err error, b *request.Batch) error {
	i, isCheck, ok := failedOp(err)
	if len(b.Checks) == 0 || !ok {
		return err
	}
	p := classifyError(err, true)
	if !isCheck {
		return p.atOp(b.IndexOfOp(i))
	}
	if b.Checks[i].IsRange && p.code == codePrecondition {
		p.detail = "the range was changed by entry " + strconv.FormatUint(p.seq, 10)
	}
	return p.atOp(b.IndexOfCheck(i))
}
