package httpapi

import (
	"bytes"
	"encoding/base64"
	"errors"
	"net/http"
	"strconv"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// provable makes the proofs that follow as fresh as the query asks, of the keys in [start, end), and returns how many entries they have to
// be as of at least. pinned is a size that an earlier page was as of, or 0.
func (c *call) provable(q *query, start, end []byte, pinned uint64) (size uint64, err error) {
	if size, _, err = q.number("as_of"); err != nil {
		return 0, err
	}
	if err := c.barrier(q); err != nil {
		return 0, err
	}
	if n := c.backend.NextSeq(); max(size, pinned) > n {
		if err := c.undecided(nil, nil); err != nil {
			return 0, err
		}
		if pinned > n {
			return 0, cursorAhead()
		}
		return 0, badRequest("as_of is at most the ledger's size, which is " + strconv.FormatUint(n, 10))
	}
	if size = max(size, pinned); pinned > 0 {
		end = start // what came since does not matter
	}
	if (c.alone || c.takesAnyExtent(q)) && size == 0 {
		return 0, nil
	}
	wait, cancel := c.patience()
	defer cancel()
	return size, c.backend.Provable(wait, start, end, size)
}

// unproven is the answer when there is no proof, or none that is as of enough entries.
func unproven(err error) error {
	if errors.Is(err, ledger.ErrUnrecorded) || errors.Is(err, merkle.ErrRange) {
		return &problem{status: http.StatusServiceUnavailable, code: codeNotReady, cause: err,
			detail: "the entries that record the segments for this proof are not here yet"}
	}
	return err
}

// segmentProofBytes is about what a segment adds to a proof of a newest version: three records with their paths, and the text of these.
const segmentProofBytes = 8 << 10

// latestProof answers /v1/proof/latest/<key>.
func (c *call) latestProof() error {
	key, err := c.readKey()
	if err != nil {
		return err
	}
	q, err := c.query()
	if err != nil {
		return err
	}
	sel, err := q.selector()
	if err != nil {
		return err
	}
	if sel.Kind != ledger.Newest {
		return badRequest("the proof is of the newest version; /verify/<key> proves any")
	}
	size, err := c.provable(&q, key, append(bytes.Clone(key), 0), 0)
	if err != nil {
		return err
	}
	if err := c.hold(len(c.backend.Manifest().Segments) * segmentProofBytes); err != nil {
		return err
	}
	p, err := c.backend.ProveLatest(key, c.cover)
	if errors.Is(err, ledger.ErrUnrecorded) && c.takesAnyExtent(&q) {
		p = &ledger.LatestProof{}
		p.Checkpoint, err = c.covering(0)
	}
	if err == nil && p.AsOf < size {
		err = merkle.ErrRange
	}
	if err != nil {
		return unproven(err)
	}
	c.out = appendLatest(c.out[:0], key, p)
	if err := c.holdOut(); err != nil {
		return err
	}
	c.sendJSON(http.StatusOK, c.out)
	return nil
}

func appendLatest(dst []byte, key []byte, p *ledger.LatestProof) []byte {
	dst = append(dst, '{')
	dst = appendBytesField(dst, "key", key)
	dst = append(dst, `,"as_of":`...)
	dst = strconv.AppendUint(dst, p.AsOf, 10)
	dst = append(dst, `,"found":`...)
	dst = strconv.AppendBool(dst, p.Newest != nil && p.Newest.Op == tlog.OpPut)
	if p.Newest != nil {
		dst = append(dst, `,"seq":`...)
		dst = strconv.AppendUint(dst, p.Newest.Seq, 10)
	}
	dst = append(dst, `,"checkpoint":`...)
	dst = appendString(dst, p.Checkpoint.Note)
	dst = append(dst, `,"segments":[`...)
	for i := range p.Segments {
		s := &p.Segments[i]
		dst = appendRecorded(dst, i, &s.SegmentInclusion)
		dst = append(dst, `,"leaves":[`...)
		for j := range s.Leaves {
			leaf := &s.Leaves[j]
			if j > 0 {
				dst = append(dst, ',')
			}
			dst = append(dst, `{"ordinal":`...)
			dst = strconv.AppendUint(dst, leaf.Ordinal, 10)
			dst = append(dst, `,"record":`...)
			dst = appendBase64(dst, leaf.Record)
			dst = append(dst, `,"proof":`...)
			dst = appendHashes(dst, leaf.Inclusion)
			dst = append(dst, '}')
		}
		dst = append(dst, "]}"...)
	}
	return append(dst, "]}\n"...)
}

// appendRecorded begins the i-th segment of a proof with the entry that records it.
func appendRecorded(dst []byte, i int, s *ledger.SegmentInclusion) []byte {
	if i > 0 {
		dst = append(dst, ',')
	}
	dst = append(dst, `{"entry":{"record":`...)
	dst = appendBase64(dst, s.Record)
	dst = append(dst, `,"index":`...)
	dst = strconv.AppendUint(dst, s.Seq, 10)
	dst = append(dst, `,"proof":`...)
	dst = appendHashes(dst, s.Inclusion)
	dst = append(dst, `},"value":`...)
	return appendBase64(dst, s.Descriptor)
}

func appendBase64(dst, b []byte) []byte {
	dst = append(dst, '"')
	dst = base64.StdEncoding.AppendEncode(dst, b)
	return append(dst, '"')
}
