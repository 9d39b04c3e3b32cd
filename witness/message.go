package witness

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
)

const (
	addPath          = "add-checkpoint"   // relative to a witness's URL
	sizeType         = "text/x.tlog.size" // content type of a response that contains a size
	maxResponseBytes = 64 << 10           // maximum response size in bytes
)

// A request is an add-checkpoint request for one witness.
type request struct {
	witness int
	old     uint64 // size that the witness last cosigned; the consistency proof starts there
	size    uint64 // size of the checkpoint
	text    string // checkpoint text to be cosigned
	note    string // the checkpoint with the ledger's signatures
}

// encodeBody returns the add-checkpoint request body. proof is the consistency proof from the old
// size.
func (a *request) encodeBody(proof []merkle.Hash) string {
	var b strings.Builder
	b.WriteString("old " + strconv.FormatUint(a.old, 10) + "\n")
	for i := range proof {
		b.WriteString(base64.StdEncoding.EncodeToString(proof[i][:]) + "\n")
	}
	b.WriteString("\n" + a.note)
	return b.String()
}

// A response is the outcome of a request.
type response struct {
	status     int           // HTTP status, or 0 if no response was received
	kind       string        // content type, without parameters
	body       string        // empty if it exceeded maxResponseBytes
	retryAfter time.Duration // from the Retry-After header, or 0
	problem    string        // why no response was received
}

// conflictSize returns the witness's latest cosigned size from the response to a request with the
// wrong old size.
func (a *response) conflictSize() (uint64, bool) {
	text, ok := strings.CutSuffix(a.body, "\n")
	n, err := strconv.ParseUint(text, 10, 64)
	if !ok || a.status != http.StatusConflict || a.kind != sizeType || err != nil || strconv.FormatUint(n, 10) != text {
		return 0, false
	}
	return n, true
}

// classifyFailure interprets a response that is neither a cosignature nor a different size.
func (a *response) classifyFailure(to *request) (Trouble, string) {
	switch {
	case a.status == 0:
		return Silent, a.problem
	case a.status == http.StatusNotFound:
		return Refuses, "the witness does not know this ledger, or its URL in the policy is wrong; its operator " +
			"must add the key shown by GET /checkpoint/key"
	case a.status == http.StatusForbidden:
		return Refuses, "the witness knows no key that signed the checkpoint; its operator must add the key " +
			"shown by GET /checkpoint/key"
	case a.status == http.StatusUnprocessableEntity && to.old > 0, a.status == http.StatusConflict && to.old == to.size:
		return Forked, fmt.Sprintf("the witness reports that the %d entries it cosigned are not a prefix of this ledger: "+
			"the ledger may have been restored or modified, or another party signs with its key", to.old)
	case a.status >= 300 && a.status < 400:
		return Wrong, "the witness redirects to another URL; put that URL in the policy"
	case a.status >= 500 || a.status == http.StatusTooManyRequests || a.status == http.StatusRequestTimeout:
		return Silent, fmt.Sprintf("the witness returned HTTP status %d", a.status)
	}
	return Wrong, fmt.Sprintf("the witness returned unexpected HTTP status %d", a.status)
}
