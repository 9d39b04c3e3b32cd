package httpapi

import (
	"errors"
	"net/http"

	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/sign"
)

// extractor returns the prover of extracts, or the reason why this server cannot record one.
func (c *call) extractor() (ExtractProver, error) {
	if c.backend.Extracts == nil {
		return nil, extractError(prove.ErrNoExtract)
	}
	if c.backend.Tree.Signing() == nil {
		return nil, extractError(sign.ErrNoSigner)
	}
	return c.backend.Extracts, nil
}

// extractError returns the problem for an error of a proof from extracts.
func extractError(err error) error {
	const alternative = "; or ask for neighbors (scribe evidence --neighbors), if the file may reveal adjacent keys"
	switch {
	case err == prove.ErrNoExtract:
		return &problem{status: http.StatusConflict, code: codeProofUnavailable,
			detail: "this proof must be recorded in the ledger, which a read-only server cannot do; ask a member" + alternative}
	case errors.Is(err, prove.ErrNoExtract), errors.Is(err, prove.ErrLargeProof):
		return &problem{status: http.StatusConflict, code: codeProofUnavailable, detail: err.Error() + alternative}
	}
	return err
}
