package ledger

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// AnswerOptions configures ProveAnswer.
type AnswerOptions struct {
	stateproof.AnswerRequest
	Scope   stateproof.Scope // the keys that the caller can see; it must have those that the question names
	Values  bool             // the caller can read values
	Lagging bool             // accept a checkpoint that does not cover the newest changes
	// Index is the index of a query, and Query returns the query for a state of that size.
	Index    *index.Definition
	Query    func(size uint64) (QueryExtractOptions, error)
	Bytes    int                      // a page ends once its records and values have this size
	Progress func(EvidenceSize) error // as in StateProofOptions
	// IsOverdue, if set, reports whether a request with InLedgerTree should omit its remaining entries.
	IsOverdue func() bool
}

// An Answer is the proof of some entries, and the statement that they answer a question. Unless the answer
// is lagging, the caller must set the statement's time. See docs/reference/format/answer.md.
type Answer struct {
	Proof     StateProof
	Statement stateproof.Statement
}

// ProveAnswer runs a plain read under a checkpoint from cover, and proves its results. It appends
// nothing, and reads no other entries. It returns the errors of that read, of cover and of opts.Progress.
func (l *Ledger) ProveAnswer(opts AnswerOptions, cover Cover) (_ *Answer, err error) {
	defer func() { l.corruption.report(err) }()
	b := &answerProver{AnswerOptions: opts, ledger: l}
	signed, err := b.chooseState(cover)
	if err != nil {
		return nil, err
	}
	if b.view, err = l.acquire(); err != nil {
		return nil, err
	}
	defer b.view.release()
	if err := b.read(); err != nil {
		return nil, l.segments.unlessClosed(err)
	}
	return &b.Answer, l.segments.unlessClosed(b.prove(&signed))
}

// An answerProver builds one Answer.
type answerProver struct {
	AnswerOptions
	Answer
	ledger  *Ledger
	view    *view
	records [][]byte // the canonical records to prove, in any order
	size    EvidenceSize
}

// chooseState selects the checkpoint and the size of the state.
func (b *answerProver) chooseState(cover Cover) (signed sign.Signed, err error) {
	l, q := b.ledger, cmp.Or(b.Question, new(stateproof.Question))
	next, asOf, need := l.NextSeq(), cmp.Or(q.AsOf, math.MaxUint64), q.AsOf
	if q.ByTime {
		asOf, err = l.SeqAtTime(q.Time)
		need = asOf
	} else if q.AsOf == 0 && b.Question != nil && !b.Lagging {
		need, err = b.sizeWithChanges(next)
	}
	if err == nil && b.Index != nil { // An audit of the checkpoint must know the index.
		keys := []stateproof.KeyAt{{Key: string(index.DefinitionKey(b.Index.Name))}, {Key: string(index.DeclarationKey(b.Index.ID))}}
		need, err = b.sizeWithVersions(keys, max(need, b.publishedSize()), next)
	}
	if err != nil {
		return signed, err
	}
	for _, k := range q.Keys {
		need = max(need, k.Before)
	}
	for _, run := range b.Included {
		need = max(need, run.End)
	}
	if signed, err = l.prover.checkpointOverChain(nil, min(next, max(1, need, q.AtLeast)), cover); err != nil {
		return signed, err
	}
	if q.ByTime && next <= asOf && asOf < signed.Size { // The entries that arrived meanwhile can precede the time.
		asOf, err = l.SeqAtTime(q.Time)
	}
	b.Proof.Checkpoint, b.Proof.Size = signed.Note, min(asOf, signed.Size)
	b.Statement = stateproof.Statement{Checkpoint: signed.Checkpoint, Size: b.Proof.Size, Question: b.Question}
	b.Statement.Scope = b.Scope
	return signed, err
}

func (b *answerProver) publishedSize() uint64 {
	if s := b.ledger.Signing(); s != nil {
		return s.Shown.Size
	}
	return 0
}

// maxExaminedChanges limits the search for the last change that a checkpoint must cover.
const maxExaminedChanges = 64

// sizeWithChanges returns a size from which a checkpoint gives the same answer as the first next entries.
// Other callers' writes therefore never make a read wait for a signature.
func (b *answerProver) sizeWithChanges(next uint64) (uint64, error) {
	size := b.publishedSize()
	if size == 0 || size >= next {
		return next, nil
	}
	q, span := b.Question, b.Question.ListedSpan()
	switch {
	case q.Snapshot:
		span = stateproof.Span{}
	case q.Kind == stateproof.AskQuery:
		span = stateproof.PrefixSpan(b.Index.Prefix)
	case q.Kind == stateproof.AskKeys:
		return b.sizeWithVersions(q.Keys, size, next)
	}
	it, err := b.ledger.Entries(EntriesOptions{From: size, End: next, Only: selectionOf(b.Scope, span), KeysOnly: true})
	if err != nil {
		return 0, err
	}
	defer it.Close()
	for n := 0; it.Next(); n++ {
		size = it.Entry().Seq + 1
		if b.ledger.opts.thresholds.IsReached("ledger.maxExaminedChanges", n, maxExaminedChanges) {
			return next, nil
		}
	}
	return size, it.Err()
}

// sizeWithVersions is sizeWithChanges for keys, given the size of the published checkpoint.
func (b *answerProver) sizeWithVersions(keys []stateproof.KeyAt, size, next uint64) (uint64, error) {
	v, err := b.ledger.acquire()
	if err != nil {
		return 0, err
	}
	defer v.release()
	for _, k := range keys {
		if k.Before > 0 {
			continue
		}
		if x, err := v.newestVersion([]byte(k.Key), size, next-1); err != nil {
			return 0, err
		} else if x.Exists {
			size = x.Seq + 1
		}
	}
	return size, nil
}

// prove proves each record in its segment's tree if the checkpoint covers that segment's record, and
// otherwise in the ledger tree, whose leaves take more reads. InLedgerTree selects the latter for all.
func (b *answerProver) prove(signed *sign.Signed) error {
	slices.SortFunc(b.records, func(x, y []byte) int { return cmp.Compare(seqOfRecord(x), seqOfRecord(y)) })
	rest := slices.CompactFunc(b.records, bytes.Equal)
	for len(rest) > 0 && !b.InLedgerTree {
		i := sort.Search(len(b.view.tables), func(i int) bool { return b.view.tables[i].last >= seqOfRecord(rest[0]) })
		if i == len(b.view.tables) {
			break
		}
		t := b.view.tables[i]
		n := sort.Search(len(rest), func(i int) bool { return seqOfRecord(rest[i]) > t.last })
		if r, err := b.view.recordOf(i); err != nil {
			return err
		} else if r == nil || r.seq >= signed.Size {
			b.addEntries(rest[:n])
		} else if err := b.addPart(t, r, rest[:n]); err != nil {
			return err
		}
		rest = rest[n:]
	}
	b.addEntries(rest)
	return cmp.Or(b.ledger.prover.completeProof(&b.Proof, &b.Held, signed), b.report())
}

func (b *answerProver) addEntries(records [][]byte) {
	b.Proof.Entries = slices.Grow(b.Proof.Entries, len(records))
	for _, record := range records {
		b.Proof.Entries = append(b.Proof.Entries, stateproof.Entry{Record: record})
	}
}

func (b *answerProver) addPart(t *table, r *segmentRecord, records [][]byte) error {
	x := &excerpt{link: &link{t, descriptorOf(t.Info()), r, nil}, records: make(map[uint64][]byte, len(records))}
	for _, record := range records {
		ordinal, err := t.Ordinal(seqOfRecord(record))
		if err != nil {
			return t.wrapError(err)
		}
		x.records[ordinal] = record
	}
	part, err := x.provePart()
	b.Proof.addRecords(x, &b.Held)
	b.Proof.Parts = append(b.Proof.Parts, part)
	b.size.LeafBytes += len(part.Hashes) * merkle.HashSize
	return cmp.Or(err, b.report())
}

func (b *answerProver) report() error {
	if b.Progress == nil {
		return nil
	}
	return b.Progress(b.size)
}
