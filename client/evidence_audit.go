package client

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/evidence"
	"github.com/scribe-ledger/scribe/internal/security/cosig"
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
		if q.First, err = ar.sizeAt(ctx, time.UnixMicro(x.Since-1), Consistency{}); err != nil {
			return err
		}
	case !x.History:
		q.Kind = stateproof.AskRange
	}
	q.Limit = stateproof.MaxLimit
	read, newest := make(map[uint64]merkle.Hash), make(map[string]uint64)
	if err := ar.pages(ctx, q, Consistency{}, func(s *provenState, records []tlog.Record) (bool, error) {
		if a := s.answer; q.Kind == stateproof.AskQuery && (sha256.Sum256(a.Definition) != x.Definition || a.Supplement != x.Supplement) {
			return false, redefinedError(x.Index)
		} else if a.Exact && x.Exact && a.Uncovered != x.Uncovered {
			return false, invalidProof("record", "the file has %d uncovered documents, but a verified query has %d", x.Uncovered, a.Uncovered)
		}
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
	}); err != nil {
		return err
	}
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
