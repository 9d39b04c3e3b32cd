package client

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/cosig"
	"github.com/scribe-ledger/scribe/internal/security/evidence"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// The records of a file of version 2 rest on an extract, which any one member can record. The client that
// makes the file compares them with a verified read, and an auditor confirms them to the file's reader.

const (
	// defaultAuditWait limits the wait for an auditor if the context has no deadline.
	defaultAuditWait = 10 * time.Minute
	auditPoll        = time.Second
)

// ConfirmedBy returns the confirmation of the file by the auditor with that public key, or ErrNotAudited.
// Without a confirmation, the file is only the statement of its issuer. Get the key from the auditor.
func (f *EvidenceFile) ConfirmedBy(auditorKey string) (Audited, error) {
	key, err := cosig.ParseAuditorKey(auditorKey)
	if err != nil {
		return Audited{}, fmt.Errorf("client: %w", err)
	}
	out, err := openConfirmation(&key, f.auditNote)
	out.Entries, out.Complete = err == nil, err == nil && (f.Index == nil || f.Index.Coverage.IsComplete())
	return out, err
}

// HasConfirmation reports whether the file claims a confirmation. Only [EvidenceFile.ConfirmedBy] checks it.
func (f *EvidenceFile) HasConfirmation() bool { return f.auditNote != "" }

// addConfirmation waits until an auditor has confirmed f, and adds the confirmation to it.
func (c *Client) addConfirmation(ctx context.Context, f *EvidenceFile, auditorKey string) error {
	if f.HasNeighbors {
		return fmt.Errorf("%w: an auditor confirms only a file that a member has made without neighbors", ErrUnprovable)
	}
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, defaultAuditWait)
		defer cancel()
	}
	ask := func() (*response, error) {
		return c.postAudit(ctx, "/v1/proof/audit", map[string]any{"auditor": auditorKey, "seqs": f.recorded})
	}
	a, err := ask()
	for IsCode(err, CodeNotAudited) {
		pending := err
		if err = c.opts.Sleep(ctx, auditPoll); err == nil {
			a, err = ask()
		}
		if err != nil && ctx.Err() != nil {
			return fmt.Errorf("client: the file is %w in time: %w: %w", ErrNotAudited, pending, ctx.Err())
		}
	}
	if err != nil {
		return err
	}
	if !json.Valid(a.body) { // It could otherwise add fields to the document.
		return invalidProof("audit", "the confirmation is not JSON")
	}
	f.document = f.document[:strings.LastIndex(f.document, "}")] + ",\n" + `"audit":` + string(bytes.TrimSpace(a.body)) + "}\n"
	confirmed, err := checkDocument(f.document)
	if err != nil {
		return err
	}
	f.auditNote = confirmed.file.auditNote
	_, err = f.ConfirmedBy(auditorKey)
	return err
}

// compareWithRead checks that a signed answer has exactly the records of a file with an extract.
func (c *Client) compareWithRead(ctx context.Context, f *EvidenceFile) error {
	via := c.direct()
	return c.chooser.plan(via, readComparison, atNewest).run(ctx, func(choice proofChoice) error {
		return c.answers.reader(via, choice).compareWithFile(ctx, f)
	})
}

// compareWithFile asks the question that the extract of f claims to answer, and requires the same
// records. See "Evidence files" in docs/reference/format/extract.md for the fields of an extract.
func (ar answerReader) compareWithFile(ctx context.Context, f *EvidenceFile) (err error) {
	x := f.extract
	q := &stateproof.Question{Kind: stateproof.AskChanges, Span: x.Span, ByTime: true, Time: x.Until - 1}
	switch {
	case x.Kind == stateproof.ExtractQuery:
		q = &stateproof.Question{
			Kind:       stateproof.AskQuery,
			Index:      x.Index,
			Eq:         x.Eq,
			From:       x.From,
			To:         x.To,
			Superseded: x.History,
			AsOf:       x.Size,
		}
	case x.Since != evidence.Beginning:
		// A question has no start time, so the start of the period first becomes a seq.
		if q.First, err = ar.sizeAt(ctx, time.UnixMicro(x.Since-1), Consistency{}); err != nil {
			return err
		}
	case !x.History:
		// The newest puts since the beginning are the live keys, so older versions need not be read.
		q.Kind = stateproof.AskRange
	}
	q.Limit = stateproof.MaxLimit

	read := make(map[uint64]merkle.Hash) // the leaves that the file must have, by seq
	newest := make(map[string]uint64)    // the seq of each key's last version in read
	addPage := func(s *provenState, records []tlog.Record) (bool, error) {
		a := s.answer
		isOtherIndex := q.Kind == stateproof.AskQuery &&
			(sha256.Sum256(a.Definition) != x.Definition || a.Supplement != x.Supplement)
		if isOtherIndex {
			// The index may have changed since the file was made, so other results would be no lie.
			return false, redefinedError(x.Index)
		}
		if a.Exact && x.Exact && a.Uncovered != x.Uncovered {
			// With too low a count, the file would call an incomplete answer complete. An inexact
			// count is only a lower bound, so it may differ.
			return false, invalidProof("record", "the file has %d uncovered documents, but a verified query has %d", x.Uncovered, a.Uncovered)
		}

		// Without History, a later version replaces the earlier one, and a delete leaves none.
		for _, r := range records {
			if seq, ok := newest[string(r.Key)]; ok && !x.History {
				delete(read, seq)
			}
			delete(newest, string(r.Key))
			if x.History || r.Op == tlog.OpPut {
				read[r.Seq], newest[string(r.Key)] = r.LeafHash(), r.Seq
			}
		}
		return true, nil
	}
	if err := ar.pages(ctx, q, Consistency{}, addPage); err != nil {
		return err
	}

	// The first check finds a record that does not belong in the file, and the second an omitted one.
	for i := range f.Records {
		if r := &f.Records[i].Record; read[r.Seq] != r.LeafHash() {
			return invalidProof("record", "entry %d of the file differs from a verified read", r.Seq)
		}
	}
	if len(read) != len(f.Records) {
		return invalidProof("record", "the file has %d records, but a verified read has %d", len(f.Records), len(read))
	}
	return nil
}
