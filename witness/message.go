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
	addPath   = "add-checkpoint"   // below a witness's URL
	sizeType  = "text/x.tlog.size" // content type of an answer that is a size
	maxAnswer = 64 << 10           // bytes of an answer
)

// ask is a request that a witness is to be sent.
type ask struct {
	witness int
	old     uint64 // size that the witness has cosigned last: the consistency proof goes from there on
	size    uint64 // of the checkpoint
	text    string // of the checkpoint: what is to be cosigned
	note    string // with the signatures of the ledger
}

// body is that of add-checkpoint. The proof says that the checkpoint goes on from the old size.
func (a *ask) body(proof []merkle.Hash) string {
	var b strings.Builder
	b.WriteString("old " + strconv.FormatUint(a.old, 10) + "\n")
	for i := range proof {
		b.WriteString(base64.StdEncoding.EncodeToString(proof[i][:]) + "\n")
	}
	b.WriteString("\n" + a.note)
	return b.String()
}

// answer is what came of a request.
type answer struct {
	status     int           // of HTTP; 0 when there was no answer
	kind       string        // its content type, without parameters
	body       string        // empty when it was longer than maxAnswer
	retryAfter time.Duration // 0 unless the witness asks for a pause
	problem    string        // why there was none
}

// size reads the answer to a request that goes on from another size than the witness has cosigned last: that size.
func (a *answer) size() (uint64, bool) {
	text, ok := strings.CutSuffix(a.body, "\n")
	n, err := strconv.ParseUint(text, 10, 64)
	if !ok || a.status != http.StatusConflict || a.kind != sizeType || err != nil || strconv.FormatUint(n, 10) != text {
		return 0, false
	}
	return n, true
}

// refusal says what an answer means that is neither a cosignature nor another size.
func (a *answer) refusal(to *ask) (Trouble, string) {
	switch {
	case a.status == 0:
		return Silent, a.problem
	case a.status == http.StatusNotFound:
		return Refuses, "it does not know this ledger, or its URL in the policy is wrong; its operator has to add the key that GET /checkpoint/key shows"
	case a.status == http.StatusForbidden:
		return Refuses, "it knows no key that has signed the checkpoint; its operator has to add the one that GET /checkpoint/key shows"
	case a.status == http.StatusUnprocessableEntity && to.old > 0, a.status == http.StatusConflict && to.old == to.size:
		return Forked, fmt.Sprintf("it says that the %d entries that it has cosigned are not the first ones of this ledger: the ledger may "+
			"have been restored or changed, or somebody else signs with its key", to.old)
	case a.status >= 300 && a.status < 400:
		return Wrong, "it redirects to another place, which the policy has to name"
	case a.status >= 500 || a.status == http.StatusTooManyRequests || a.status == http.StatusRequestTimeout:
		return Silent, fmt.Sprintf("it answers with HTTP status %d", a.status)
	}
	return Wrong, fmt.Sprintf("it answers with HTTP status %d, which no witness has for such a checkpoint", a.status)
}
