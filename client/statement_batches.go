package client

import (
	"context"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// isInLargeBatch reports whether the line's batch is too large for Others.
func (l *StatementLine) isInLargeBatch() bool { return l.Entry.Batch.Count > maxStatementBatch }

// otherSeqs returns the seqs of the line's other entries. Of a large batch it has only the first, which
// may be a transfer's record.
func (l *StatementLine) otherSeqs() (seqs []uint64) {
	b := l.Entry.Batch
	if l.isInLargeBatch() {
		b.Count = 1
	}
	for seq := b.FirstSeq; seq < b.FirstSeq+b.Count; seq++ {
		if seq != l.Seq {
			seqs = append(seqs, seq)
		}
	}
	return seqs
}

// addOther adds a verified entry of the line's batch.
func (l *StatementLine) addOther(e *Entry) {
	if l.isInLargeBatch() {
		return
	}
	e.Batch = l.Entry.Batch
	l.Others = append(l.Others, e)
	l.Incomplete = l.Incomplete || (e.Op == OpPut && !e.HasValue && !e.Erased)
}

// addOthers sets Others, Incomplete and TransferKey of a page of lines, and returns their transfers. That takes
// one request, unless a transfer's record is large.
func (c *Client) addOthers(ctx context.Context, lines []*StatementLine, withReservations bool) (*pageTransfers, error) {
	entries, err := c.fetchOthers(ctx, lines, withReservations)
	t := &pageTransfers{entries: entries, byLine: make(map[uint64]*storedRecord)}
	if err == nil {
		err = t.nameTransfers(ctx, c.direct(), lines)
	}
	return t, proofRequestError("reading the batches of the statement", err)
}

// fetchOthers sets Others and Incomplete of a page of lines, and returns the entries that it has read.
func (c *Client) fetchOthers(ctx context.Context, lines []*StatementLine, withReservations bool) (map[uint64]*Entry, error) {
	var seqs []uint64
	for _, l := range lines {
		seqs, l.Incomplete = append(seqs, l.otherSeqs()...), l.Entry.Batch.Count > 1
	}
	if len(seqs) == 0 {
		return nil, nil
	}
	slices.Sort(seqs)
	entries, err := c.fetchIncluded(ctx, c.direct(), slices.Compact(seqs), withReservations)
	if IsCode(err, CodeProofUnavailable) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	own, err := c.access.prove(ctx, c.direct())
	if err != nil {
		return nil, err
	}
	for _, l := range lines {
		l.Incomplete = l.isInLargeBatch()
		for _, seq := range l.otherSeqs() {
			switch e := entries[seq]; {
			case e == nil && c.verifiesReads() && own.prefixes == nil:
				// An access key without prefixes may read every entry, so the server has withheld one.
				return nil, invalidProof("record", "the batch of entry %d lacks entry %d", l.Seq, seq)
			case e == nil:
			case !e.Time.Equal(l.Time) || e.Principal != l.Entry.Principal:
				// No hash covers the extent of a batch, but all its entries have one time and one writer.
				return nil, invalidProof("record", "entry %d cannot be in the batch of entry %d", seq, l.Seq)
			default:
				l.addOther(e)
			}
		}
	}
	return entries, nil
}

// fetchIncluded returns the entries that the server shows for some ascending seqs, with the values and
// the erasures that it proves. With withReservations, it also returns the values that the server has added.
func (c *Client) fetchIncluded(ctx context.Context, via sender, seqs []uint64, withReservations bool) (map[uint64]*Entry, error) {
	r := stateproof.AnswerRequest{IncludedValues: true, Reservations: withReservations}
	for _, seq := range seqs {
		r.Included = stateproof.AppendSeq(r.Included, seq)
	}
	fetch := fetchEntriesUnverified
	if c.verifiesReads() {
		fetch = c.answers.proveEntries
	}
	s, err := fetch(ctx, via, r)
	if err != nil {
		return nil, err
	}
	statuses := make(map[erasure.SubjectID]erasure.Status)
	for _, v := range s.Values {
		if record := s.answer.At(v.Seq); record != nil {
			if id, status, err := verify.CheckStatus(record, string(v.Data)); err == nil {
				statuses[id] = status
			} else if withReservations {
				seqs = append(seqs, v.Seq)
			}
		}
	}
	entries := make(map[uint64]*Entry, len(seqs))
	for _, seq := range seqs {
		record := s.answer.At(seq)
		if record == nil || entries[seq] != nil {
			continue
		}
		e, err := s.entryOf(record, true)
		if err != nil {
			return nil, err
		}
		if envelope, ok := erasure.ParseEnvelope(record.ContentType); ok && !e.HasValue {
			status := statuses[envelope.Key.Subject]
			e.Erased = status.IsErased(envelope.Key)
			e.Expired = e.Erased && status.IsExpiry()
		}
		entries[seq] = e
		if c.verifiesReads() {
			e.Proven = using(inclusionProof).proven(0, s.proven.Checkpoint)
		}
	}
	return entries, nil
}

// fetchEntriesUnverified is like answerProver.proveEntries, but trusts the checkpoint and does not pin it.
func fetchEntriesUnverified(ctx context.Context, via sender, r stateproof.AnswerRequest) (*provenState, error) {
	a, err := via.do(ctx, answerCall(&r, Consistency{}))
	if err != nil {
		return nil, explainMissingRoute(err)
	}
	w, err := stateproof.DecodeAnswer(a.body)
	if err != nil {
		return nil, invalidProof("document", "%w", err)
	}
	seen, _, err := tlog.ParseCheckpoint(w.Checkpoint)
	if err != nil {
		return nil, invalidProof("checkpoint", "%w", err)
	}
	entries, _, err := stateproof.View{}.VerifyEntries(w.Proof, seen)
	if err != nil {
		return nil, invalidProof("segment", "%w", err)
	}
	return &provenState{Proof: w.Proof, Contents: entries.Contents, answer: &answer{Entries: entries}}, nil
}
