package httpapi

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/cosig"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// This file serves auditors' confirmations; see docs/reference/format/audit.md.

// An auditRequest is the body of POST /v1/audits or POST /v1/proof/audit.
type auditRequest struct {
	Auditor    string   `json:"auditor"`
	Checkpoint string   `json:"checkpoint"`
	Seqs       []uint64 `json:"seqs"`
}

// readAuditRequest reads a request and its auditor key, and waits until this node is current.
func readAuditRequest(c *call) (r auditRequest, key cosig.Key, _ error) {
	body, err := c.body.readAll(stateproof.MaxRequestBytes, stateRequestTooLarge)
	if err != nil {
		return r, key, err
	}
	if err = json.Unmarshal(body, &r); err == nil {
		key, err = cosig.ParseAuditorKey(r.Auditor)
	}
	if err != nil {
		return r, key, badRequest(err.Error())
	}
	return r, key, c.read.awaitConsistency(&query{})
}

func (h proofHandler) signingState() *sign.State {
	return cmp.Or(h.backend.Tree.Signing(), new(sign.State))
}

// recordAudit serves POST /v1/audits.
func (h proofHandler) recordAudit(c *call) error {
	c.body.unread = true
	if !c.auth.canReadValues() {
		return forbidden("only an access key that can read all stored values can confirm a checkpoint; use the role confirmer")
	}
	member, err := h.backend.RequireMember() // not declared by the route, so that the 403 comes first
	if err != nil {
		return err
	}
	c.body.unread = false
	r, key, err := readAuditRequest(c)
	if err != nil {
		return err
	}
	state := h.signingState()
	confirmed, _, err := key.Open(r.Checkpoint)
	if err != nil || len(r.Checkpoint) > sign.MaxAuditBytes {
		return badRequest(fmt.Sprintf("the checkpoint must have this auditor's cosignature, and at most %d bytes", sign.MaxAuditBytes))
	}
	if _, _, err := key.Open(state.Shown.Note); err == nil {
		return badRequest("this key is a witness of the ledger, so it cannot also be an auditor")
	}
	root, _, _, err := h.backend.Tree.Consistency(confirmed.Size, confirmed.Size)
	if err != nil && !errors.Is(err, merkle.ErrRange) {
		return err
	} else if err != nil || root != confirmed.Root || confirmed.Origin != state.Origin {
		return badRequest("the checkpoint is not one of this ledger under its current origin")
	}
	if err := member.Signer.RecordAudit(c.req.deadlineContext(), sign.Audit{Auditor: key.String(), Principal: c.auth.principalName(), Note: r.Checkpoint}); err != nil {
		return err
	}
	c.resp.send(http.StatusNoContent, nil)
	return nil
}

// listAudits serves GET /v1/audits.
func (h proofHandler) listAudits(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	audits := []map[string]any{}
	for _, a := range h.signingState().Audits {
		confirmed, at := cosig.Describe(a.Auditor, a.Note)
		audits = append(audits, map[string]any{"auditor": a.Auditor, "checkpoint": a.Note, "tree_size": confirmed.Size,
			"time": string(jsonenc.AppendTime(nil, at.UnixMicro()))})
	}
	return c.resp.encodeJSON(http.StatusOK, map[string]any{"tree_size": h.backend.Reads.NextSeq(), "audits": audits})
}

// proveAudit serves POST /v1/proof/audit.
func (h proofHandler) proveAudit(c *call) error {
	r, key, err := readAuditRequest(c)
	if err != nil {
		return err
	}
	if len(r.Seqs) == 0 || len(r.Seqs) > stateproof.MaxLimit {
		return badRequest(fmt.Sprintf("seqs must have 1 to %d items", stateproof.MaxLimit))
	}
	extracts, err := c.extractor()
	if err != nil {
		return err
	}
	audits := h.signingState().Audits
	i := slices.IndexFunc(audits, func(a sign.Audit) bool { return a.Auditor == key.String() })
	if i < 0 {
		return notConfirmed("the ledger has no confirmation by this key of " + key.Name())
	}
	size := audits[i].Checkpoint().Size
	if last := slices.Max(r.Seqs); last >= size {
		return notConfirmed(fmt.Sprintf("%s has confirmed %d entries, but not yet entry %d", key.Name(), size, last))
	}
	if isHidden, err := extracts.HideFollowing(c.req.deadlineContext(), r.Seqs[0], size, h.backend.Member.Signer.RecordExtract); err != nil || !isHidden {
		return cmp.Or[error](extractError(err), notConfirmed("a proof under this confirmation would show the hashes of too few other entries; wait for the next one"))
	}
	if err := c.admitScan(); err != nil {
		return err
	}
	c.resp.out = append(jsonenc.AppendString(append(c.resp.out[:0], `{"checkpoint":`...), audits[i].Note), `,"proofs":[`...)
	for _, seq := range r.Seqs {
		proof, err := h.backend.Lookups.Inclusion(seq, size)
		if err = cmp.Or(err, c.turn.yield()); err != nil {
			return err
		}
		c.resp.out = append(jsonenc.AppendHashes(c.resp.out, proof), ',')
	}
	if err := c.resp.reserveOut(); err != nil {
		return err
	}
	c.resp.sendJSON(http.StatusOK, append(c.resp.out[:len(c.resp.out)-1], "]}\n"...))
	return nil
}

func notConfirmed(detail string) *problem {
	return &problem{status: http.StatusConflict, code: codeNotAudited, detail: detail}
}
