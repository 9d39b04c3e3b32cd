package httpapi

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/bookplan"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/ledger"
)

// maxSurveyTime limits a change of a book, which reads all of the book's keys.
const maxSurveyTime = 10 * time.Minute

// totalJSON describes the existing accounts of one unit.
type totalJSON struct {
	Unit        string `json:"unit"`
	Accounts    uint64 `json:"accounts"`
	Sum         string `json:"sum"`
	OutOfBounds uint64 `json:"out_of_bounds"`
	WithTerms   uint64 `json:"with_terms,omitempty"`
}

type bookJSON struct {
	*accounts.Book
	Version string `json:"version"`
}

type bookListJSON struct {
	Books   []bookJSON `json:"books"`
	Closed  []string   `json:"closed,omitempty"` // the records prefixes of those whose tenant is closed
	Dropped []string   `json:"dropped,omitempty"`
}

// listBooks serves GET /v1/accounts. A caller sees the books whose entry of rules it may read.
func (h accountsHandler) listBooks(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}

	table, keys := h.backend.Reads.Books(), c.auth.newestKeys()
	mayRead := func(records string) bool { return c.auth.checkKey([]byte(records+accounts.RulesSuffix)) == nil }
	list := bookListJSON{Books: []bookJSON{}}
	for _, b := range table.Books() {
		if !mayRead(b.Records) {
			continue
		}
		list.Books = append(list.Books, bookJSON{b, b.Version()})
		if keys.IsClosed([]byte(b.Records)) {
			list.Closed = append(list.Closed, b.Records)
		}
	}
	for _, records := range table.Dropped() {
		if mayRead(records) {
			list.Dropped = append(list.Dropped, records)
		}
	}
	return c.resp.encodeJSON(http.StatusOK, list)
}

// getUnit serves GET /v1/units/<key>. It reveals nothing else of the rules, which the caller may be unable to read.
func (h accountsHandler) getUnit(c *call) error {
	key, err := decodeKey(nil, c.req.rawKey, h.opt.MaxKeyBytes)
	if err != nil {
		return err
	}
	if err := c.auth.checkKey(key); err != nil {
		return err
	}
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}

	unit := struct {
		humanize.JSONKey
		Unit  string `json:"unit,omitempty"`
		Scale *int   `json:"scale,omitempty"`
	}{JSONKey: humanize.KeyJSON(string(key))}
	if book := h.backend.Reads.Books().Find(string(key)); book != nil {
		unit.Unit = book.Account(string(key)).Unit
		if scale, isSet := book.ScaleOf(unit.Unit); isSet {
			unit.Scale = &scale
		}
	}
	return c.resp.encodeJSON(http.StatusOK, unit)
}

// setBook serves PUT /v1/accounts.
func (h accountsHandler) setBook(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	kind, prefersNode, err := q.get("new_book")
	if err != nil {
		return err
	}
	if prefersNode && kind != accounts.DecidedByNode {
		return badRequest("new_book must be " + accounts.DecidedByNode + ", or absent")
	}

	body, err := c.body.readAll(accounts.MaxDocumentBytes, func() error { return accounts.ErrTooLarge })
	if err != nil {
		return err
	}
	r, err := accounts.ParseRequest(body)
	if err != nil {
		return err
	}

	found, err := h.changeBook(c, bookplan.Change{Records: r.Records, Book: &r.Book, PartialPrefix: r.PartialPrefix,
		BaseVersion: r.BaseVersion(), PrefersNode: prefersNode})
	if err != nil {
		return err
	}

	totals := []totalJSON{}
	for _, t := range found {
		totals = append(totals, totalJSON{t.Unit, t.Accounts, t.Sum.String(), t.OutOfBounds, t.WithTerms})
	}

	var decidedBy string
	if h.backend.Reads.Books().Book(r.Records).IsDecidedByNode() {
		decidedBy = accounts.DecidedByNode
	}
	return c.resp.encodeJSON(http.StatusOK, struct {
		Records   string      `json:"records"`
		DecidedBy string      `json:"decided_by,omitempty"`
		Totals    []totalJSON `json:"totals"`
	}{r.Records, decidedBy, totals})
}

// dropBook serves DELETE /v1/accounts.
func (h accountsHandler) dropBook(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	records, _, err := q.get("records")
	if err != nil {
		return err
	}
	if records == "" {
		return badRequest("records must be the records prefix of the book to drop")
	}

	_, err = h.changeBook(c, bookplan.Change{Records: records})
	if errors.Is(err, bookplan.ErrNotFound) {
		return &problem{status: http.StatusNotFound, code: codeBookNotFound, detail: err.Error() + "; see scribe accounts show"}
	}
	if err != nil {
		return err
	}
	return c.resp.encodeJSON(http.StatusOK, struct {
		Records string `json:"records"`
	}{records})
}

func (h accountsHandler) changeBook(c *call, change bookplan.Change) ([]accounts.Total, error) {
	c.auth.subject = change.Records
	if err := c.auth.reauthorize(); err != nil {
		return nil, err
	}

	c.req.beginWait()
	ctx, cancel := context.WithTimeout(c.req.withOrigin(c.req.Context()), maxSurveyTime)
	defer cancel()
	change.Principal = c.auth.principalName()
	return h.backend.Member.Books.ChangeBook(ctx, change)
}

// violationProblem returns the problem of a broken rule. A document that is invalid by itself is a bad request.
func violationProblem(v *accounts.Violation) *problem {
	p := &problem{status: http.StatusConflict, code: codeRuleViolated, cause: v, rule: v.Rule, detail: v.Error()}
	switch v.Rule {
	case accounts.RuleDocument:
		p.status = http.StatusBadRequest
	case accounts.RuleTermsBy, accounts.RuleForceBy:
		p.status, p.code = http.StatusForbidden, codeForbidden
	}
	if v.Key != "" {
		p.key = []byte(v.Key)
	}
	return p
}

// explainDemand converts err, the result of cmd, if only a condition that a book has added has failed. A
// verifying client would take a rejection that its own request does not justify for tampering.
func (c *call) explainDemand(cmd *ledger.Command, err error) error {
	if e, ok := errors.AsType[*ledger.AddError](err); ok && cmd.Ops[e.OpIndex].Add == nil {
		return accounts.Demand{OpIndex: e.OpIndex, Kind: accounts.ZeroBalance}.Violation(string(cmd.Ops[e.OpIndex].Key))
	}

	failed, ok := errors.AsType[*ledger.PreconditionError](err)
	if !ok || failed.IsCheck || !failed.Exists {
		return err
	}
	op := &cmd.Ops[failed.OpIndex]
	book := c.backend.Reads.Books().Find(string(op.Key))
	if len(op.Conditions) > 0 && (book == nil || !book.IsRecordKey(string(op.Key))) {
		return err
	}

	violation := accounts.Demand{OpIndex: failed.OpIndex, Kind: accounts.NeverWritten}.Violation(string(op.Key))
	return c.blameRestriction(op.Key, op.Conditions, failed, violation)
}
