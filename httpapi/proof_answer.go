package httpapi

import (
	"cmp"
	"errors"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/sign"
)

// cannotSign returns the problem that sends a client to another node. The connection is closed, so that a
// load balancer chooses again.
func cannotSign() *problem {
	return &problem{status: http.StatusConflict, code: codeCannotSign, closeConn: true,
		detail: "this server does not have the ledger's signing key, so it cannot sign an answer; ask a member that has it"}
}

// proveAnswer serves POST /v1/proof/answer.
func (h proofHandler) proveAnswer(c *call) error {
	c.body.unread = true // until the body has been read
	params, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	r, err := readProofRequest(c, stateproof.AnswerMediaType, stateproof.ParseAnswerRequest)
	if err != nil {
		return err
	}
	if r.IncludedValues, err = params.getBool("values"); err != nil {
		return err
	}
	r.InLedgerTree, err = params.getBool("ledger_tree")
	if err != nil {
		return err
	}
	if r.InLedgerTree && (r.IncludedValues || r.Question != nil) {
		return badRequest("ledger_tree cannot be combined with values or a question")
	}
	r.Reservations, err = params.getBool("reservations")
	if err != nil {
		return err
	}
	isOfStatement := r.IncludedValues && r.Question == nil
	if r.Reservations && !isOfStatement {
		return badRequest("reservations requires values, and cannot be combined with a question")
	}
	c.subjects.isOptional = isOfStatement
	if h.backend.Extracts == nil && (r.IncludedValues || r.InLedgerTree) { // A client would retry after cannot_sign.
		return proofUnavailable("this server does not support it")
	}
	q, began := cmp.Or(r.Question, new(stateproof.Question)), c.auth.clusterTime()
	if err := c.auth.checkQuestion(q); err != nil {
		return err
	}
	if !q.Stale || q.AtLeast > h.backend.Reads.NextSeq() {
		params = query{} // The signature does not cover the parameters, so they alone allow no stale read.
	}
	var times []int64
	if q.ByTime {
		times = []int64{q.Time}
	}
	if err := c.read.awaitConsistencyAt(&params, times); err != nil {
		return err
	}
	opts := prove.AnswerOptions{AnswerRequest: r, Lagging: c.read.localOnly || c.read.age.Measured, Bytes: h.opt.MaxPageBytes / 2}
	if r.InLedgerTree {
		opts.IsOverdue = c.startPageTimer()
	}
	h.countUnsignedWrites(r.Included)
	return h.sendAnswer(c, opts, began, 0)
}

// countUnsignedWrites tells the signer that the caller waits for those entries of runs that are not signed
// yet. A writer proves its stream in this way, and would otherwise be paced like a reader among writers.
func (h proofHandler) countUnsignedWrites(runs []stateproof.Run) {
	state := h.backend.Tree.Signing()
	if h.backend.Member == nil || state == nil {
		return
	}

	for _, run := range runs {
		if first := max(run.First, state.Newest.Size); first < run.End {
			h.backend.Member.Signer.CountWaitingWrites(run.End - first)
		}
	}
}

// errIndexChanged indicates that an answer would name an index that its checkpoint no longer has.
var errIndexChanged = errors.New("the index changed during the query")

// sendAnswer builds and sends the answer to an accepted request. Its checkpoint covers the entry covered.
func (h proofHandler) sendAnswer(c *call, opts prove.AnswerOptions, began time.Time, covered uint64) error {
	q := cmp.Or(opts.Question, new(stateproof.Question))
	var facts listFacts
	if q.Kind == stateproof.AskQuery {
		if err := h.prepareQuery(c, &opts, &facts); err != nil {
			return err
		}
	}
	isScan := q.Kind > stateproof.AskKeys || len(q.Keys)+int(stateproof.CountSeqs(opts.Included)) > maxPointKeys
	opts.Progress = c.proofProgress(isScan)
	defer c.usage.expansion.release()
	a, statement, err := c.buildAnswer(opts, began, func(seq uint64) (sign.Signed, error) {
		signed, err := c.read.awaitCheckpoint(max(seq, covered))
		if err != nil {
			return signed, err
		}
		if isScan {
			// a turn must not include the wait for a signature
			err = c.admitScan()
		}
		return signed, err
	})
	if errors.Is(err, errIndexChanged) {
		c.turn.end()
		return h.sendAnswer(c, opts, began, covered)
	} else if opts.Reservations && !opts.AvoidsColdReservations && isArchiveDown(err) {
		// A reservation only describes a line, which may itself be on the local disk.
		c.turn.end()
		opts.AvoidsColdReservations = true
		return h.sendAnswer(c, opts, began, covered)
	} else if err != nil {
		return err
	}
	// An audit accepts only the erasures that the answer's checkpoint has.
	isClaimEarly := facts.coverage.isOnlyErased() && facts.coverage.statusesEnd > statement.Checkpoint.Size
	canRepeat := covered == 0 && !opts.Lagging
	needsErasures := c.subjects.hasOmittedErased || (q.Kind == stateproof.AskQuery && !q.Values)
	if canRepeat && (isClaimEarly || (needsErasures && c.hasStatusesAfter(statement.Checkpoint.Size))) {
		c.turn.end()
		return h.sendAnswer(c, opts, began, h.backend.Reads.NextSeq()-1)
	}
	if facts.coverage.isOnlyErased() && !isClaimEarly {
		if err := c.signOnlyErased(a, statement); err != nil {
			return err
		}
	}
	if q.Kind == stateproof.AskQuery || q.Kind == stateproof.AskRange {
		facts.addTo(c)
	}
	return c.sendProof(stateproof.AnswerMediaType, a.Append)
}

func isArchiveDown(err error) bool {
	return err != nil && problemOf(err, false, false).code == codeCold
}

// checkQuestion returns the error of a plain read for a key or an index that the caller cannot ask about.
func (az *authorization) checkQuestion(q *stateproof.Question) error {
	keys := q.Keys
	if q.Kind == stateproof.AskHistory {
		keys = []stateproof.KeyAt{{Key: string(q.Key)}}
	}
	for _, k := range keys {
		if err := cmp.Or(request.CheckKeyLength(len(k.Key), ledger.MaxKeyBytes), az.checkKey([]byte(k.Key))); err != nil {
			return err
		}
	}
	if q.Kind == stateproof.AskQuery && !az.canReadValues() {
		return forbidden("a query requires an access key that can read values")
	}
	return nil
}

// prepareQuery sets opts.Index and opts.Query, which fills in facts.
func (h proofHandler) prepareQuery(c *call, opts *prove.AnswerOptions, facts *listFacts) error {
	q := opts.Question
	x, err := findReadyIndex(c, h.backend.Reads.Indexes(), q.Index)
	if err != nil {
		return err
	}
	terms := index.Query{Eq: q.Eq, From: q.From, To: q.To}
	rows, err := x.PortableSpan(terms)
	if err != nil {
		return badRequest(err.Error())
	}
	if err := checkSpanOrder(rows); err != nil {
		return err
	}

	switch {
	case len(q.Cursor) == 0:
	case !rows.Contains(q.Cursor):
		return badRequest("the cursor belongs to another query; if the index was created again, restart the query")
	case q.Reverse:
		rows.End = q.Cursor
	default:
		rows.Start = q.Cursor
	}
	reach := x.Reach(terms)
	opts.Index, opts.Query = x.Definition, func(size uint64) (prove.QueryExtractOptions, error) {
		page := prove.QueryExtractOptions{Limit: int(q.Limit), Bytes: opts.Bytes, Query: ledger.IndexQuery{Index: x.Definition, Span: rows,
			Supplement: x.Supplement, Reach: reach.Results, Size: h.backend.Reads.NextSeq(), AsOf: size - 1, History: q.Superseded, Reverse: q.Reverse,
			Prefixes: c.auth.scope(), KeysOnly: true, MaxWork: c.queryWorkLimit(), Yield: c.turn.yield}}
		facts.isDistinct, page.Query.OnSiblings = true, func() { facts.isDistinct = false }
		if now := h.backend.Reads.Indexes().Find(q.Index); now == nil || now.ID != x.ID || now.Supplement != x.Supplement {
			return page, errIndexChanged
		}
		if !x.Supplement.Exists || len(q.Cursor) > 0 {
			return page, nil
		}
		count, err := countUncovered(c, page.Query, reach.Uncovered, countOptions{isAtCheckpoint: q.AsOf == 0 && !q.ByTime})
		if err != nil {
			return page, err
		}
		page.Uncovered, page.IsExact, facts.coverage = uint64(count.uncovered), count.isExact, count
		return page, nil
	}
	return nil
}

// buildAnswer answers a request within the caller's rights. Unless it is lagging, this node must have
// every relevant write that was acknowledged before began.
func (c *call) buildAnswer(opts prove.AnswerOptions, began time.Time, cover prove.Cover) (*stateproof.Answer, *stateproof.Statement, error) {
	if c.backend.Extracts == nil {
		return nil, nil, cannotSign()
	}
	keys := c.backend.Member.Signer.SigningKeys()
	if len(keys) == 0 && opts.Question != nil {
		wait, cancel := c.req.waitContext()
		defer cancel()
		if _, err := c.backend.Replica.Covering(wait, 0); err != nil { // A new or restored ledger is about to get its key.
			return nil, nil, err
		}
		if keys = c.backend.Member.Signer.SigningKeys(); len(keys) == 0 {
			return nil, nil, cannotSign()
		}
	}
	if err := c.read.awaitSignedIfEmpty(); err != nil {
		return nil, nil, err
	}
	opts.Scope, opts.Values = c.auth.scope(), c.auth.canReadValues()
	found, err := c.backend.Extracts.ProveAnswer(opts, cover)
	if err != nil {
		return nil, nil, err
	}
	if err := c.completeProof(&found.Proof); err != nil {
		return nil, nil, err
	}
	a, s := &stateproof.Answer{Proof: &found.Proof.Proof}, &found.Statement
	if s.Question == nil {
		return a, s, nil
	}
	// The keys can have changed during the wait for the checkpoint.
	if keys = c.backend.Member.Signer.SigningKeys(); len(keys) == 0 || keys[0].Origin() != s.Checkpoint.Origin {
		return nil, nil, cannotSign()
	}
	if !opts.Lagging {
		s.Time = began.UnixMicro()
	}
	a.Claim = s.Claim.Append(nil, s.Question.Kind)
	a.Signatures, err = sign.Answer(s.Append(nil), keys...)
	return a, s, err
}

// signOnlyErased adds the claim that every uncovered document is erased to a result of buildAnswer.
func (c *call) signOnlyErased(a *stateproof.Answer, s *stateproof.Statement) error {
	lines, err := sign.Answer(s.AppendOnlyErased(nil), c.backend.Member.Signer.SigningKeys()...)
	a.Signatures += s.MarkOnlyErased(lines)
	return err
}
