package e2e

import (
	"bytes"
	"io"
	"net/http"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
)

// rewriteStateRequest changes the question of a request for a state proof, so that the node returns a
// genuine proof of something else.
func (p *DishonestProxy) rewriteStateRequest(r *http.Request) {
	body, _ := io.ReadAll(r.Body) // it is in memory
	q, _ := stateproof.ParseRequest(body)
	key := []byte(Pick(p.Rand, p.keys...))
	switch p.Rand.IntN(6) {
	case 0:
		q.AtLeast, q.WholeLedger, q.Held.Pin = 0, false, 0
		r.URL.RawQuery = "consistency=stale"
	case 1:
		q.AtLeast, q.AsOf = 0, p.Rand.Uint64N(q.AtLeast+1)
	case 2: // The node omits entries that the client lacks.
		q.Held.Runs = []stateproof.Run{{First: p.Rand.Uint64N(q.AtLeast + 1), End: q.AtLeast + 64}}
	default:
		q.Keys = Pick(p.Rand, rewriteList(p.Rand, q.Keys), [][]byte{key})
		for i := range q.Ranges {
			x := &q.Ranges[i]
			*Pick(p.Rand, &x.Start, &x.End), x.Reverse = key, x.Reverse != (p.Rand.IntN(4) == 0)
		}
		for i := range q.Histories {
			q.Histories[i].Key = key
		}
	}
	p.logf("rewrote the request to %.300v", q)
	r.Body, r.GetBody, r.ContentLength = io.NopCloser(bytes.NewReader(q.Append(nil))), nil, -1
}

// rewriteStateProof changes one part of a state proof, and keeps it well-formed.
func (p *DishonestProxy) rewriteStateProof(proof *stateproof.Proof) []byte {
	other := proof
	if earlier, err := stateproof.Decode(Pick(p.Rand, p.seen...).Body); err == nil {
		other = earlier
	}
	choice := p.Rand.IntN(9)
	switch choice {
	case 0:
		proof.Size = p.Rand.Uint64N(proof.Size + 2)
	case 1:
		proof.Sorted = Pick(p.Rand, proof.Size, other.Sorted, 0)
	case 2:
		proof.Entries = rewriteList(p.Rand, proof.Entries)
	case 3:
		proof.Parts = rewriteList(p.Rand, proof.Parts)
	case 4: // genuine leaves and blocks of another question
		proof.Parts = other.Parts
	case 5:
		proof.Checkpoint, proof.Size, proof.Sorted = other.Checkpoint, other.Size, other.Sorted
	case 6:
		for i := range proof.Spans {
			*Pick(p.Rand, &proof.Spans[i].Start, &proof.Spans[i].End) = []byte(Pick(p.Rand, append(slices.Clip(p.keys), "")...))
		}
	case 7:
		for i := range proof.Values {
			proof.Values[i].Data = Pick(p.Rand, proof.Values[0].Data, nil, []byte("forged"))
		}
	case 8:
		for i := range proof.Parts {
			clear(proof.Parts[i].Blocks)
		}
		proof.Values = nil
	}
	p.logf("made change %d to the state proof", choice)
	return proof.Append(nil)
}
