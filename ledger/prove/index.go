package prove

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// IndexProofOptions specifies the query for ProveIndex.
type IndexProofOptions struct {
	Definition      *index.Definition
	Span            index.Span
	History, Values bool   // as in EvidenceOptions
	AtMost          uint64 // if not 0, documents are as of at most this many entries
	// Limit, if not 0, lets the proof cover only a page of Span: the first Limit candidates, or the
	// last Limit candidates with Reverse. The page has fewer candidates if its records and values
	// would exceed Bytes.
	Limit, Bytes int
	Reverse      bool
	Progress     func(EvidenceSize) error // as in EvidenceOptions
	// Reach, if set, extends the proof to the index's supplement, if the provable entries declare one.
	Reach *index.Reach
}

// An IndexProof proves all documents that have a row in a span. See
// docs/reference/format/index-proof.md for why it is sound.
type IndexProof struct {
	Evidence            // without bounds; Versions is in the order of their first rows
	Span     index.Span // the part of the requested span that is covered
	Size     uint64     // the documents are as of this many entries
	// HasSupplement indicates that a row of the supplement names one of the versions.
	HasSupplement bool
}

// errPageFull indicates that a page exceeds IndexProofOptions.Bytes.
var errPageFull = errors.New("the page is too large")

// ProveIndex proves the answer to a query. It returns the errors of ProveLatest and of
// opts.Progress. It returns ledger.ErrUnrecorded unless opts.Definition is ready and current among the
// provable entries.
func (pr *Prover) ProveIndex(opts IndexProofOptions, cover Cover) (_ *IndexProof, err error) {
	defer pr.report(&err)
	v, err := pr.ledger.Acquire()
	if err != nil {
		return nil, err
	}
	defer v.Release()
	b, err := pr.collectIndex(v, opts, false)
	if err != nil {
		return nil, err
	}
	c := b.chain
	versions := b.versions()
	p := &IndexProof{Evidence{Versions: versions, AsOf: c.size()}, b.Span, b.asOf, b.hasSupplement}
	p.Segments = make([]RunOfSegment, len(c))
	if err := b.forEachLink(func(i int) (err error) {
		p.Segments[len(c)-1-i], err = b.excerpts[i].prove(pr.ledger)
		return err
	}); err != nil {
		return nil, err
	}
	inclusions, signed, err := pr.proveRecords(c, cover)
	for i := range inclusions {
		p.Segments[i].SegmentInclusion = inclusions[i]
	}
	p.Checkpoint = signed
	return p, err
}

// ProveIndexState is like ProveIndex, but returns a state proof for a client that holds a view. The
// proof has one span, which is the part of opts.Span that it covers. Its puts include the definition.
func (pr *Prover) ProveIndexState(opts IndexProofOptions, held stateproof.Held, cover Cover) (_ *StateProof, err error) {
	defer pr.report(&err)
	v, err := pr.ledger.Acquire()
	if err != nil {
		return nil, err
	}
	defer v.Release()
	return withFilters(func(usesFilters bool) (*StateProof, error) {
		b, err := pr.collectIndex(v, opts, usesFilters)
		if err != nil {
			return nil, err
		}
		p, err := b.stateProof(&held)
		if err != nil {
			return nil, err
		}
		signed, err := pr.checkpointOverChain(b.chain, 0, cover)
		if err != nil {
			return nil, err
		}
		p.Checkpoint = signed.Note
		return p, pr.completeState(p, &held, &signed)
	})
}

// collectIndex chooses the leaves of a proof, and halves its page until it fits.
func (pr *Prover) collectIndex(v ledger.View, opts IndexProofOptions, usesFilters bool) (b *indexProver, _ error) {
	c, err := chainOf(v)
	if err != nil {
		return nil, err
	}
	if usesFilters {
		c.attachFilters(v)
	}
	for err = errPageFull; errors.Is(err, errPageFull); opts.Limit = max(1, min(opts.Limit, b.candidates)/2) {
		b = &indexProver{IndexProofOptions: opts, view: v, chain: c, prover: pr, asOf: min(c.size(), cmp.Or(opts.AtMost, c.size()))}
		err = b.collect(c)
	}
	return b, err
}

// stateProof returns the parts, the span and the puts of a state proof.
func (b *indexProver) stateProof(held *stateproof.Held) (*StateProof, error) {
	p, n := &StateProof{Puts: []ledger.Entry{b.definition}}, len(b.chain)
	p.Size, p.Sorted, p.Spans = b.chain.size(), b.chain.size(), []stateproof.Span{{Start: b.Span.Start, End: b.Span.End}}
	if b.Values {
		var size EvidenceSize
		for _, e := range b.versions() {
			b.prover.addPut(p, &e, &size)
			p.addBatch(&e)
		}
	}
	for _, x := range b.excerpts {
		p.addRecords(x, held)
	}
	p.Parts = make([]stateproof.Part, n)
	return p, b.forEachLink(func(i int) (err error) {
		p.Parts[n-1-i], err = b.excerpts[i].provePart(b.prover.ledger)
		return err
	})
}

// forEachLink calls do with the index of each link. The calls are concurrent if a link is evicted.
// Otherwise the links are divided among as many goroutines as the number of rows is worth.
func (b *indexProver) forEachLink(do func(i int) error) error {
	h, links, rows := b.prover.ledger, len(b.chain), max(1, len(b.rows))
	if b.chain.hasCold() {
		return h.ForEach(links, true, do)
	}
	return h.ForShares(rows, false, func(from, to int) error {
		for i := from * links / rows; i < to*links/rows; i++ {
			if err := do(i); err != nil {
				return err
			}
		}
		return nil
	})
}

// An indexProver chooses the leaves of one IndexProof.
type indexProver struct {
	IndexProofOptions
	view     ledger.View
	chain    chain
	prover   *Prover
	asOf     uint64     // IndexProof.Size
	excerpts []*excerpt // one per link, oldest first

	definition    ledger.Entry // its newest version
	supplement    index.Supplement
	skipsOrdinary bool // only the rows of the supplement are shown
	hasSupplement bool // IndexProof.HasSupplement; set by versions

	rows       []shownRow              // the rows of Span that are shown and older than asOf
	gaps       []rowGap                // the rows of Span that are not shown
	candidates int                     // an upper bound for the Limit that would select the same page
	named      int                     // the rows whose isNamed is set
	results    map[uint64]ledger.Entry // by seq
	size       EvidenceSize
	steps      int
}

// collect shows all leaves that the rules require.
func (b *indexProver) collect(c chain) error {
	b.results = make(map[uint64]ledger.Entry)
	for i := range c {
		b.excerpts = append(b.excerpts, newExcerpt(&c[i], &b.size))
	}
	if err := b.showDeclaration(c.size()); err != nil {
		return err
	}
	if err := b.showRows(c.hasCold()); err != nil {
		return err
	}
	if err := b.showDefinition(c.size()); err != nil {
		return err
	}
	if err := b.showDocuments(); err != nil {
		return err
	}
	// The time of the evidence file is that of the first entry that the answer excludes. That entry
	// is often the newest link's record. If the file cannot show that entry, it uses the time of
	// the preceding entry.
	if b.Limit == 0 && b.asOf != c[len(c)-1].Record.Seq {
		if _, err := b.showEntry(min(b.asOf, c.size()-1)); err != nil {
			return err
		}
	}
	if err := b.report(); err != nil {
		return err
	}
	return b.showUncovered(c.hasCold())
}

// showDocuments shows the versions that decide which rows have a result.
func (b *indexProver) showDocuments() error {
	if b.History {
		return b.showHistory()
	}
	return b.showCurrent()
}

// showDefinition shows the index's newest definition among the first asOf entries.
func (b *indexProver) showDefinition(asOf uint64) error {
	value, isCurrent := b.Definition.Encode(true), false
	err := b.showNewest([][]byte{index.DefinitionKey(b.Definition.Name)}, nil, asOf, func(e ledger.Entry) error {
		e.Sum()
		isCurrent = e.Op == tlog.OpPut && e.ValueHash == sha256.Sum256(value)
		b.definition, b.definition.Value = e, value
		return nil
	})
	if err == nil && !isCurrent {
		return ledger.ErrUnrecorded
	}
	return err
}

// showEntry shows the entry seq, which the chain must cover.
func (b *indexProver) showEntry(seq uint64) (*ledger.Entry, error) {
	x := b.excerptOf(seq)
	e, err := b.view.EntryAt(seq)
	if err != nil {
		return nil, x.WrapError(err)
	}
	var ordinal uint64
	if e.Op == tlog.OpSegment {
		ordinal, _, err = x.countRecords(e.Seq)
	} else {
		ordinal, err = x.search(e.Key, e.Seq)
	}
	if err != nil {
		return e, err
	}
	_, err = x.show(ordinal)
	return e, err
}

// excerptOf returns the excerpt of the link that has the entry seq.
func (b *indexProver) excerptOf(seq uint64) *excerpt {
	return b.excerpts[slices.IndexFunc(b.excerpts, func(x *excerpt) bool { return seq <= x.LastSeq })]
}

// versions returns the results in the order of their first rows.
func (b *indexProver) versions() []ledger.Entry {
	slices.SortFunc(b.rows, func(x, y shownRow) int { return bytes.Compare(x.position, y.position) })
	versions := make([]ledger.Entry, 0, len(b.results))
	for _, row := range b.rows {
		if e, ok := b.results[row.Seq]; ok {
			versions, b.hasSupplement = append(versions, e), b.hasSupplement || row.Supplement.Exists
			delete(b.results, row.Seq)
		}
	}
	return versions
}

// addResult adds a version to the results, unless it is already among them.
func (b *indexProver) addResult(version *ledger.Entry) {
	if _, ok := b.results[version.Seq]; !ok {
		b.results[version.Seq] = b.size.addVersion(version, b.Values)
	}
}

// step counts a unit of work, and reports the progress at intervals.
func (b *indexProver) step() error {
	b.steps++
	if b.steps%yieldProofKeys != 0 {
		return nil
	}
	return b.report()
}

func (b *indexProver) report() error {
	switch {
	case b.Limit > 1 && !b.skipsOrdinary && b.candidates > 1 && b.size.LeafBytes+b.size.ValueBytes > b.Bytes:
		return errPageFull
	case b.Progress != nil:
		return b.Progress(b.size)
	}
	return nil
}
