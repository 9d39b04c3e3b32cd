package httpapi

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/sign"
)

// erasedSubjects holds the last erased key of each subject that has an erased record in a document.
type erasedSubjects map[erasure.SubjectID]erasure.KeyID

func (s erasedSubjects) add(key erasure.KeyID) {
	if key.Generation > s[key.Subject].Generation {
		s[key.Subject] = key
	}
}

// errErasureUncovered indicates that a document's checkpoint precedes an erasure that it must prove.
var errErasureUncovered error = &problem{status: http.StatusServiceUnavailable, code: codeNoSigner,
	detail: "cannot make evidence: no signed checkpoint covers the erasure of one of its values yet; retry, " +
		"or if these values are expiring now, wait until that has ended"}

// appendProtected completes a record whose value is encrypted. rest holds that record and the later
// ones.
func (r *evidenceWriter) appendProtected(dst []byte, rest []ledger.Entry, values bool) ([]byte, error) {
	e := &rest[0]
	v, err := parseProtected(e)
	if err != nil {
		return nil, err
	}
	if values {
		v, err = r.decryptFirst(rest)
		if err != nil {
			return nil, err
		}
	}
	if v.missing != nil { // The format allows only an erased record to lack its value.
		p := v.missingKeyProblem(e.Seq)
		p.detail = fmt.Sprintf("cannot make evidence with the value of entry %d: %s; to continue without that value, "+
			"select other keys or another period, or request evidence without values", e.Seq, p.detail)
		return nil, p
	}
	dst = v.appendFields(appendRecordFields(dst, e, v.ContentType), values)
	if v.isErased {
		r.erased.add(v.Key)
	} else if values {
		dst = r.appendValue(dst, e, v.Value)
	}
	return append(dst, '}'), nil
}

// decryptFirst decrypts the first entry. After a cache miss, it prefetches the subject keys of the
// following entries.
func (r *evidenceWriter) decryptFirst(entries []ledger.Entry) (*protectedValue, error) {
	if r.prefetched == 0 && r.c.subjects.hasMissed {
		var ids []erasure.KeyID
		r.prefetched, r.c.subjects.hasMissed = min(len(entries), maxReadAhead), false
		for i := range r.prefetched {
			if envelope, ok := erasure.ParseEnvelope(entries[i].ContentType); ok {
				ids = append(ids, envelope.Key)
			}
		}
		r.c.subjects.prefetch(ids)
	}
	r.prefetched = max(0, r.prefetched-1)
	return r.c.subjects.decrypt(&entries[0])
}

// appendErasures appends the statuses that prove r.erased under signed, or returns
// errErasureUncovered.
func (r *evidenceWriter) appendErasures(dst []byte, signed sign.Signed) ([]byte, error) {
	if len(r.erased) == 0 {
		return dst, nil
	}
	dst = append(dst, ",\n"+`"erasures":[`...)
	for i, id := range slices.SortedFunc(maps.Keys(r.erased), func(a, b erasure.SubjectID) int { return bytes.Compare(a[:], b[:]) }) {
		status, err := r.findStatus(r.erased[id], signed.Size)
		if err != nil {
			return nil, err
		}
		if i > 0 {
			dst = append(dst, ",\n"...)
		}
		if dst, err = appendProvenStatus(dst, r.backend.Proofs, status, signed); err != nil {
			return nil, err
		}
		if err := r.meter.grow(len(dst)); err != nil {
			return nil, err
		}
	}
	return append(dst, ']'), nil
}

// findStatus returns the newest status among the first size entries. It returns errErasureUncovered
// if that status does not yet erase key.
func (r *evidenceWriter) findStatus(key erasure.KeyID, size uint64) (*ledger.Entry, error) {
	newest, _, err := findErasure(r.backend.Reads, key.Subject)
	if err != nil || newest.Seq < size {
		return newest, err
	}
	if e, err := r.backend.Reads.Get(newest.Key, ledger.Selector{Kind: ledger.AsOfSeq, Seq: size - 1}); err == nil {
		if status, err := erasure.ParseStatus(e.Value); err == nil && status.IsErased(key) {
			return e, nil
		}
	}
	return nil, errErasureUncovered
}

// appendProvenStatus appends a status with its inclusion proof under signed.
func appendProvenStatus(dst []byte, prover Prover, status *ledger.Entry, signed sign.Signed) ([]byte, error) {
	p, err := prover.Prove(status.Key, ledger.Selector{Kind: ledger.BySeq, Seq: status.Seq},
		func(uint64) (sign.Signed, error) { return signed, nil })
	if err != nil {
		return nil, proofError(err)
	}
	dst = appendIncluded(dst, p.Record, status.Seq, p.Inclusion)
	dst = dst[:len(dst)-len("}")]
	return append(jsonenc.AppendString(append(dst, `,"status":`...), string(status.Value)), '}'), nil
}
