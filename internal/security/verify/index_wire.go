package verify

import (
	"cmp"
	"errors"

	"github.com/scribe-ledger/scribe/internal/security/evidence"
)

type wireIndexProof struct {
	wireStatement
	Claim      *wireIndexClaim `json:"claim"`
	Page       *wireIndexPage  `json:"page"`
	Definition *string         `json:"definition"`
	Supplement *bool           `json:"supplement"`
	Erasures   []wireErasure   `json:"erasures"`
}

type wireIndexClaim struct {
	Index   *string  `json:"index"`
	Eq      []string `json:"eq"`
	From    *string  `json:"from"`
	To      *string  `json:"to"`
	History *bool    `json:"history"`
	Values  *bool    `json:"values"`
	Size    *uint64  `json:"size"`
}

type wireIndexPage struct {
	Start *string `json:"start"`
	End   *string `json:"end"`
}

// ErrOtherFormat indicates that a document is not known to be the proof of an index query.
var ErrOtherFormat = errors.New("the format is missing or is not " + evidence.IndexFormat)

// decodeIndexProof decodes a document, and checks its format and its required top-level fields.
func decodeIndexProof(document string) (*wireIndexProof, error) {
	var w wireIndexProof
	switch err := decodeExact(document, &w); {
	case w.Format == nil || (*w.Format != evidence.IndexFormat && *w.Format != evidence.IndexExtractFormat):
		return nil, invalidProof("document", "%w", errors.Join(ErrOtherFormat, err))
	case err != nil:
		return nil, invalidProof("document", "%w", err)
	case w.Claim == nil || w.Definition == nil:
		return nil, invalidProof("document", "a required field is missing: claim or definition")
	case w.Supplement != nil && !*w.Supplement:
		return nil, invalidProof("document", "supplement must be omitted unless it is true")
	}
	return &w, cmp.Or(w.checkFields(), w.checkExtractFields(w.Page != nil || w.Supplement != nil))
}

func (w *wireIndexProof) parseClaim() (c evidence.IndexClaim, err error) {
	q := w.Claim
	if q.Index == nil || q.Eq == nil || q.History == nil || q.Values == nil || q.Size == nil {
		return c, errors.New("a required field is missing: index, eq, history, values or size")
	}
	c = evidence.IndexClaim{Index: *q.Index, Eq: q.Eq, History: *q.History, Values: *q.Values, Size: *q.Size, IsExtract: w.isExtract()}
	var errs [4]error
	c.From, errs[0] = optionalBytes(q.From, nil)
	c.To, errs[1] = optionalBytes(q.To, nil)
	if w.Page != nil {
		if w.Page.Start == nil || w.Page.End == nil {
			return c, errors.New("a required field is missing: the start or the end of the page")
		}
		c.PageStart, errs[2] = decodeBase64(*w.Page.Start)
		c.PageEnd, errs[3] = decodeBase64(*w.Page.End)
	}
	return c, cmp.Or(errs[:]...)
}
