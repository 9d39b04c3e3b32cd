package prove

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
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
	// AvoidsColdReservations omits the reservations that would be read from the object store.
	AvoidsColdReservations bool
}

// An Answer is the proof of some entries, and the statement that they answer a question. Unless the answer
// is lagging, the caller must set the statement's time. See docs/reference/format/answer.md.
type Answer struct {
	Proof     StateProof
	Statement stateproof.Statement
}

// ProveAnswer runs a plain read under a checkpoint from cover, and proves its results. It appends
// nothing, and reads no other entries. It returns the errors of that read, of cover and of opts.Progress.
func (pr *Prover) ProveAnswer(opts AnswerOptions, cover Cover) (_ *Answer, err error) {
	defer pr.report(&err)
	b := &answerProver{AnswerOptions: opts, prover: pr, ledger: pr.ledger}
	signed, err := b.chooseState(cover)
	if err != nil {
		return nil, err
	}
	if b.view, err = pr.ledger.Acquire(); err != nil {
		return nil, err
	}
	defer b.view.Release()
	if err := b.read(); err != nil {
		return nil, err
	}
	return &b.Answer, b.prove(&signed)
}

// An answerProver builds one Answer.
type answerProver struct {
	AnswerOptions
	Answer
	prover  *Prover
	ledger  *ledger.ReadHandle
	view    ledger.View
	records [][]byte           // the canonical records to prove, in any order
	holds   []stateproof.KeyAt // those whose reservations follow the included entries
	size    EvidenceSize
}

// chooseState selects the checkpoint and the size of the state.
func (b *answerProver) chooseState(cover Cover) (signed sign.Signed, err error) {
	q := cmp.Or(b.Question, new(stateproof.Question))
	next, asOf, need := b.ledger.NextSeq(), cmp.Or(q.AsOf, math.MaxUint64), q.AsOf
	if q.ByTime {
		asOf, err = b.ledger.SeqAtTime(q.Time)
		need = asOf
	} else if q.AsOf == 0 && b.Question != nil && !b.Lagging {
		need, err = b.sizeWithChanges(next)
	}
	if err != nil {
		return signed, err
	}
	if b.Index != nil {
		// An audit of the checkpoint must know the index.
		keys := []stateproof.KeyAt{{Key: string(index.DefinitionKey(b.Index.Name))}, {Key: string(index.DeclarationKey(b.Index.ID))}}
		need, err = b.sizeWithVersions(keys, max(need, b.publishedSize()), next)
		if err != nil {
			return signed, err
		}
	}
	for _, k := range q.Keys {
		need = max(need, k.Before)
	}
	for _, run := range b.Included {
		need = max(need, run.End)
	}
	if signed, err = b.prover.checkpointOverChain(nil, min(next, max(1, need, q.AtLeast)), cover); err != nil {
		return signed, err
	}
	if q.ByTime && next <= asOf && asOf < signed.Size { // The entries that arrived meanwhile can precede the time.
		asOf, err = b.ledger.SeqAtTime(q.Time)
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
	it, err := b.ledger.Entries(ledger.EntriesOptions{From: size, End: next, Only: selectionOf(b.Scope, span), KeysOnly: true})
	if err != nil {
		return 0, err
	}
	defer it.Close()
	for n := 0; it.Next(); n++ {
		size = it.Entry().Seq + 1
		if b.ledger.Thresholds().IsReached("prove.maxExaminedChanges", n, maxExaminedChanges) {
			return next, nil
		}
	}
	return size, it.Err()
}

// sizeWithVersions is sizeWithChanges for keys, given the size of the published checkpoint.
func (b *answerProver) sizeWithVersions(keys []stateproof.KeyAt, size, next uint64) (uint64, error) {
	v, err := b.ledger.Acquire()
	if err != nil {
		return 0, err
	}
	defer v.Release()
	for _, k := range keys {
		if k.Before > 0 {
			continue
		}
		if x, err := v.NewestVersion([]byte(k.Key), size, next-1); err != nil {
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
	parts, rest := b.splitBySegment(slices.CompactFunc(b.records, bytes.Equal))
	if err := b.proveColdParts(parts); err != nil {
		return err
	}
	for i := range parts {
		if err := b.addPart(&parts[i]); err != nil {
			return err
		}
	}
	b.addEntries(rest)
	return cmp.Or(b.prover.completeProof(&b.Proof, &b.Held, signed), b.report())
}

func (b *answerProver) addEntries(records [][]byte) {
	b.Proof.Entries = slices.Grow(b.Proof.Entries, len(records))
	for _, record := range records {
		b.Proof.Entries = append(b.Proof.Entries, stateproof.Entry{Record: record})
	}
}

// An answerPart holds the records of an answer that are in one segment.
type answerPart struct {
	table   int // index in the view
	records [][]byte
	excerpt *excerpt // set by provePart, unless the checkpoint does not cover the segment's record
	proof   stateproof.Part
}

// splitBySegment divides sorted records into those of each segment, and the rest for the ledger tree.
func (b *answerProver) splitBySegment(records [][]byte) (parts []answerPart, rest [][]byte) {
	for len(records) > 0 && !b.InLedgerTree {
		i, isSealed := b.view.FindSegment(seqOfRecord(records[0]))
		if !isSealed {
			break
		}
		last := b.view.SegmentInfo(i).LastSeq
		n := sort.Search(len(records), func(n int) bool { return seqOfRecord(records[n]) > last })
		parts = append(parts, answerPart{table: i, records: records[:n]})
		records = records[n:]
	}
	return parts, records
}

// proveColdParts concurrently proves the parts of evicted segments.
func (b *answerProver) proveColdParts(parts []answerPart) error {
	var cold []*answerPart
	for i := range parts {
		if b.view.IsCold(parts[i].table) {
			cold = append(cold, &parts[i])
		}
	}
	if len(cold) == 0 {
		return nil
	}
	return b.ledger.ForEach(len(cold), len(cold) > 1, func(i int) error { return b.provePart(cold[i]) })
}

// provePart sets the excerpt and the proof of p. It is safe for concurrent use with different parts.
func (b *answerProver) provePart(p *answerPart) error {
	r, err := b.view.RecordOf(p.table)
	if err != nil || r == nil || r.Seq >= b.Statement.Checkpoint.Size {
		return err
	}
	t := b.view.Segment(p.table)
	byOrdinal, err := b.mapByOrdinal(t, p.records)
	if err != nil {
		return t.WrapError(err)
	}
	tree := ledger.RecordedTree{SortedTree: t, Descriptor: t.Descriptor(), Record: r}
	p.excerpt = &excerpt{link: &link{RecordedTree: tree}, records: byOrdinal}
	p.proof, err = p.excerpt.provePart(b.ledger)
	return err
}

// mapByOrdinal returns records of t by their ordinals. Each ordinal can take a read from the store.
func (b *answerProver) mapByOrdinal(t ledger.SegmentTree, records [][]byte) (map[uint64][]byte, error) {
	ordinals := make([]uint64, len(records))
	err := b.ledger.ForEach(len(records), t.IsCold(), func(i int) (err error) {
		ordinals[i], err = t.Ordinal(seqOfRecord(records[i]))
		return err
	})
	if err != nil {
		return nil, err
	}
	byOrdinal := make(map[uint64][]byte, len(records))
	for i, ordinal := range ordinals {
		byOrdinal[ordinal] = records[i]
	}
	return byOrdinal, nil
}

// addPart adds p to the proof. It must follow proveColdParts.
func (b *answerProver) addPart(p *answerPart) error {
	if !b.view.IsCold(p.table) {
		if err := b.provePart(p); err != nil {
			return err
		}
	}
	if p.excerpt == nil {
		b.addEntries(p.records)
		return nil
	}
	b.Proof.addRecords(p.excerpt, &b.Held)
	b.Proof.Parts = append(b.Proof.Parts, p.proof)
	b.size.LeafBytes += len(p.proof.Hashes) * merkle.HashSize
	return b.report()
}

func (b *answerProver) report() error {
	if b.Progress == nil {
		return nil
	}
	return b.Progress(b.size)
}
