package httpapi

import (
	"bytes"
	"encoding/base64"
	"net/http"
	"path"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// proveInclusion serves /verify/<key>. It verifies the proof before sending it.
func (h proofHandler) proveInclusion(c *call) error {
	key, q, sel, err := parseProofRequest(c)
	if err != nil {
		return err
	}
	if sel.Kind != ledger.Newest && sel.Kind != ledger.BySeq {
		return badRequest("this route proves only the newest version or a version selected by seq")
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	proof, err := h.backend.Proofs.Prove(key, sel, c.read.checkpointFor)
	if err != nil {
		return c.read.explainNotFound(key, sel, err)
	}
	record, err := checkProof(proof, key)
	if err != nil {
		return err
	}
	c.resp.out = appendProof(c.resp.out[:0], proof, &record)
	c.resp.sendJSON(http.StatusOK, c.resp.out)
	return nil
}

// checkProof verifies p with the same code that a client uses: the record, the leaf hash, and the
// paths from the leaf to both roots. A failure means that stored hashes or records are corrupt.
func checkProof(p *prove.Proof, key []byte) (tlog.Record, error) {
	corrupt := func(what string) error { return &vfs.CorruptError{File: "ledger tree", Reason: what} }
	record, err := tlog.ParseRecord(p.Record)
	if err != nil {
		return record, corrupt("cannot parse the record: " + err.Error())
	}
	if !bytes.Equal(record.Key, key) || record.Seq != p.Entry.Seq {
		return record, corrupt("the record belongs to a different entry")
	}
	if merkle.LeafHash(p.Record) != p.Leaf {
		return record, corrupt("the leaf hash does not match the record")
	}
	if err := merkle.VerifyInclusion(p.Leaf, record.Seq, p.TreeSize, p.Inclusion, p.Root); err != nil {
		return record, corrupt("ledger proof: " + err.Error())
	}
	if s := p.Segment; s != nil {
		if err := merkle.VerifyInclusion(p.Leaf, s.Ordinal, s.Entries, s.Inclusion, s.Root); err != nil {
			return record, &vfs.CorruptError{File: path.Base(s.ID), Reason: "segment proof: " + err.Error()}
		}
	}
	return record, nil
}

func appendProof(dst []byte, p *prove.Proof, record *tlog.Record) []byte {
	dst = append(dst, '{')
	dst = jsonenc.AppendBytesField(dst, "key", record.Key)
	dst = append(dst, `,"seq":`...)
	dst = strconv.AppendUint(dst, record.Seq, 10)
	dst = append(dst, `,"verified":true,"record":"`...)
	dst = base64.StdEncoding.AppendEncode(dst, p.Record)
	dst = append(dst, `","leaf_hash":`...)
	dst = jsonenc.AppendHash(dst, p.Leaf)
	dst = append(dst, `,"value_sha256":`...)
	dst = jsonenc.AppendHash(dst, record.ValueHash)
	dst = append(dst, `,"ledger":{"index":`...)
	dst = strconv.AppendUint(dst, record.Seq, 10)
	dst = append(dst, `,"tree_size":`...)
	dst = strconv.AppendUint(dst, p.TreeSize, 10)
	dst = append(dst, `,"root":`...)
	dst = jsonenc.AppendHash(dst, p.Root)
	dst = append(dst, `,"proof":`...)
	dst = jsonenc.AppendHashes(dst, p.Inclusion)
	dst = append(dst, `,"checkpoint":`...)
	dst = jsonenc.AppendString(dst, p.Checkpoint)
	dst = append(dst, `},"segment":`...)
	if s := p.Segment; s == nil {
		dst = append(dst, "null"...)
	} else {
		dst = append(dst, `{"id":`...)
		dst = jsonenc.AppendString(dst, s.ID)
		dst = append(dst, `,"ordinal":`...)
		dst = strconv.AppendUint(dst, s.Ordinal, 10)
		dst = append(dst, `,"entries":`...)
		dst = strconv.AppendUint(dst, s.Entries, 10)
		dst = append(dst, `,"root":`...)
		dst = jsonenc.AppendHash(dst, s.Root)
		dst = append(dst, `,"proof":`...)
		dst = jsonenc.AppendHashes(dst, s.Inclusion)
		dst = append(dst, '}')
	}
	return append(dst, "}\n"...)
}

// proveConsistency serves /v1/proof/consistency. The to parameter defaults to the current size of
// the ledger.
func (h proofHandler) proveConsistency(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	from, ok, err := q.getUint("from")
	if err != nil {
		return err
	}
	if !ok {
		return badRequest("from is required: the earlier size of the ledger")
	}
	to, ok, err := q.getUint("to")
	if err != nil {
		return err
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	size := h.backend.Reads.NextSeq()
	if !ok {
		to = size
	}
	if to > size {
		if err := c.read.checkDecided(nil, nil); err != nil {
			return err
		}
	}
	if from > to || to > size {
		return badRequest("from must not exceed to, and to must not exceed the size of the ledger, which is " + strconv.FormatUint(size, 10))
	}
	fromRoot, toRoot, proof, err := h.backend.Tree.Consistency(from, to)
	if err != nil {
		return err
	}
	dst := append(c.resp.out[:0], `{"from":`...)
	dst = strconv.AppendUint(dst, from, 10)
	dst = append(dst, `,"to":`...)
	dst = strconv.AppendUint(dst, to, 10)
	dst = append(dst, `,"from_root":`...)
	dst = jsonenc.AppendHash(dst, fromRoot)
	dst = append(dst, `,"to_root":`...)
	dst = jsonenc.AppendHash(dst, toRoot)
	dst = append(dst, `,"proof":`...)
	dst = jsonenc.AppendHashes(dst, proof)
	c.resp.out = append(dst, "}\n"...)
	c.resp.sendJSON(http.StatusOK, c.resp.out)
	return nil
}
