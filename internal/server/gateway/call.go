package gateway

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
)

// A call is the state of one request to a route.
type call struct {
	request *http.Request
	began   time.Time
	turn    turn

	// For the log.
	origin string
	seqs   [][2]uint64 // inclusive runs of the entries in the response
	code   client.Code // of the call's error, or of an error in its list
}

// decode parses the request into fields. A null leaves its field unset.
func (c *call) decode(ctx context.Context, fields any) error {
	body, err := c.readBody(ctx)
	if err != nil {
		return err
	}
	if err := calljson.DecodeRequest(body, fields, maxItems); err != nil {
		return badRequest("%v", err)
	}
	return nil
}

// readBody does not rely on Content-Length, which Spring omits even for small requests.
func (c *call) readBody(ctx context.Context) ([]byte, error) {
	body, err := io.ReadAll(io.LimitReader(c.request.Body, smallRequestBytes+1))
	if err != nil {
		return nil, badRequest("reading the request: %v", err)
	}
	if len(body) <= smallRequestBytes {
		return body, nil
	}
	if err := c.turn.acquire(ctx); err != nil {
		return nil, err
	}
	body, err = io.ReadAll(io.LimitReader(io.MultiReader(bytes.NewReader(body), c.request.Body), maxRequestBytes+1))
	if err != nil {
		return nil, badRequest("reading the request: %v", err)
	}
	if len(body) > maxRequestBytes {
		return nil, newProblem(http.StatusRequestEntityTooLarge, codeRequestTooLarge,
			"the request exceeds 1 MiB; split it, or write a large value with scribe put")
	}
	return body, nil
}

// stateGuarantee returns the guarantee of a result. It fails if the client has stated none.
func (c *call) stateGuarantee(p client.Proven) (*calljson.Proven, error) {
	if p.Guarantee == client.Unverified {
		return nil, fmt.Errorf("%w: the result has no proof", client.ErrInconclusive)
	}
	c.origin = p.Checkpoint.Origin
	return calljson.ToProven(p), nil
}

// noteSent adds the entries from first to last to the call's line in the log.
func (c *call) noteSent(first, last uint64) {
	if n := len(c.seqs); n > 0 && c.seqs[n-1][1]+1 == first {
		c.seqs[n-1][1] = last
		return
	}
	c.seqs = append(c.seqs, [2]uint64{first, last})
}

// noteProblem keeps the code of an error. No other error displaces a failed verification.
func (c *call) noteProblem(p *problem) {
	if c.code != codeVerificationFailed {
		c.code = p.Code
	}
	if p.Seq != nil { // A rejection can reveal a balance.
		c.origin = p.Proven.Origin
		c.noteSent(*p.Seq, *p.Seq)
	}
}
