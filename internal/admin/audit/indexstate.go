package audit

import (
	"cmp"
	"crypto/rand"
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// indexState is what the audited entries have shown about the ledger's indexes and other system
// entries. It is nil until the audit finds such an entry, and immutable once it is part of a State.
type indexState struct {
	Secret  []byte         `json:"secret"`
	Indexes []auditedIndex `json:"indexes"` // including dropped ones, in the order of their IDs
	Next    uint64         `json:"next"`    // the changes below this seq have been applied
	// FromStart indicates that no change can have been missed. An earlier version of the auditor
	// may have skipped some changes.
	FromStart bool `json:"from_start"`
	// Previewed lists the entries that were applied in advance, until the audit has reached Next.
	Previewed []uint64 `json:"previewed,omitempty"`
	// Outdated indicates that an index was added, rebuilt or dropped, or the key store was recorded,
	// after the balances were started. A recount or a restart corrects them.
	Outdated bool    `json:"outdated,omitempty"`
	Invalid  *uint64 `json:"invalid,omitempty"` // the seq of an entry that breaks the rules

	// HasSupplements indicates that an entry of a supplement has been read. The first one outdates the
	// state, because an earlier version of the auditor may have skipped a declaration.
	HasSupplements bool `json:"has_supplements,omitempty"`

	KeyStore *uint64 `json:"key_store,omitempty"` // the seq of the entry that records it
	// Fence is the seq of a fence that neither an index nor the key store accounts for yet.
	Fence *uint64 `json:"fence,omitempty"`
	// Reversal is the seq of a status that undoes an erasure or ignores a hold. Only earlier versions set it.
	Reversal *uint64 `json:"reversal,omitempty"`
}

type auditedIndex struct {
	*index.Definition `json:"-"`
	Text              string     `json:"definition"`      // the value of the entry that added it
	Ready             *uint64    `json:"ready,omitempty"` // the seqs of these changes
	Dropped           *uint64    `json:"dropped,omitempty"`
	Balance           rowBalance `json:"balance"`
	// Supplements lists the declared supplements, oldest first.
	Supplements []auditedSupplement `json:"supplements,omitempty"`
}

type auditedSupplement struct {
	index.Supplement
	Declared uint64     `json:"declared"` // the seq of the declaration
	Balance  rowBalance `json:"balance"`
}

// balanceOf returns the balance of a supplement, or of the ordinary rows if s does not exist. It
// returns nil if s has not been declared.
func (x *auditedIndex) balanceOf(s index.Supplement) *rowBalance {
	if !s.Exists {
		return &x.Balance
	}
	if i := slices.IndexFunc(x.Supplements, func(a auditedSupplement) bool { return a.Supplement == s }); i >= 0 {
		return &x.Supplements[i].Balance
	}
	return nil
}

const secretBytes = 16

// parseDefinitions completes a decoded state.
func (s *indexState) parseDefinitions() (err error) {
	if len(s.Secret) != secretBytes {
		return errors.New("the secret has the wrong length")
	}
	for i := 0; i < len(s.Indexes) && err == nil; i++ {
		s.Indexes[i].Definition, _, err = index.ParseDefinition([]byte(s.Indexes[i].Text))
	}
	return err
}

// position returns the position of the index with the given ID, or -1.
func (s *indexState) position(id uint32) int {
	if s == nil {
		return -1
	}
	return slices.IndexFunc(s.Indexes, func(x auditedIndex) bool { return x.ID == id })
}

// covers reports whether a put of key is a document of any index.
func (s *indexState) covers(key []byte) bool {
	return s != nil && slices.ContainsFunc(s.Indexes, func(x auditedIndex) bool { return x.Covers(key) })
}

func (s *indexState) lastID() uint32 {
	if n := len(s.Indexes); n > 0 {
		return s.Indexes[n-1].ID
	}
	return 0
}

func (s *indexState) clone() *indexState {
	c := *s
	c.Indexes = slices.Clone(s.Indexes)
	for i := range c.Indexes {
		c.Indexes[i].Supplements = slices.Clone(c.Indexes[i].Supplements)
	}
	return &c
}

// restarted returns the state for an audit that starts again at entry 0.
func (s *indexState) restarted() *indexState {
	if s == nil || s.Invalid != nil {
		return nil
	}
	s = s.clone()
	s.Outdated = false
	for i := range s.Indexes {
		s.Indexes[i].resetBalances()
	}
	return s
}

func (x *auditedIndex) resetBalances() {
	x.Balance = rowBalance{}
	for i := range x.Supplements {
		x.Supplements[i].Balance = rowBalance{}
	}
}

// addBalances adds the balances of a tally whose indexes s has. It ignores the rows of a supplement that is
// not declared yet, because they are counted again once it is.
func (s *indexState) addBalances(t *rowTally) {
	for part, b := range t.balances {
		x := &s.Indexes[s.position(t.known.Indexes[part.position].ID)]
		if total := x.balanceOf(part.supplement); total != nil {
			total.merge(b)
		}
	}
}

// with returns the state after the entries of t, which must have been verified. Those entries end
// at seq audited.
func (s *indexState) with(t *rowTally, audited uint64) *indexState {
	switch {
	case s != nil:
		s = s.clone()
	case len(t.changes)+len(t.statuses) == 0 && t.lastID == 0 && t.fence == nil && t.invalid == nil:
		// No entry so far concerns an index, the key store or a subject's status.
		return nil
	default:
		s = &indexState{Secret: make([]byte, secretBytes), FromStart: t.from == 0}
		rand.Read(s.Secret) // never fails (crypto/rand)
	}

	s.addBalances(t)
	if t.hasSupplements && !s.HasSupplements {
		// An earlier version of the auditor may have skipped the entry that declares the
		// supplement, so the rows must be counted again.
		s.HasSupplements, s.Outdated = true, true
	}

	// previewIndexes may already have applied the changes that the source listed. A change that the
	// source left out is invalid, because the rows were then balanced against wrong definitions.
	slices.SortFunc(t.changes, func(a, b indexChange) int { return cmp.Compare(a.seq, b.seq) })
	for _, c := range t.changes {
		isOmitted := s.Previewed != nil && c.seq < s.Next && !slices.Contains(s.Previewed, c.seq)
		// The changes below Next have been applied, except for a declaration that was skipped.
		mayBeNew := c.seq >= s.Next || c.supplement.Exists
		if isOmitted || (mayBeNew && !s.apply(c)) {
			s.Invalid = cmp.Or(s.Invalid, &c.seq)
		}
		s.Next = max(s.Next, c.seq+1)
	}

	s.Invalid = cmp.Or(s.Invalid, t.invalid)
	// A row belongs to an index that was never added.
	if t.lastID > s.lastID() {
		s.Invalid = cmp.Or(s.Invalid, &t.lastRow)
	}

	s.applyStatuses(t.statuses)

	// A fence is an entry that sorts between the client keys and the rows or statuses, and keeps
	// those out of proofs of client keys. A ledger without an index or a key store has no reason to
	// contain one.
	s.Fence = earliest(s.Fence, t.fence)
	if s.KeyStore != nil || len(s.Indexes) > 0 {
		s.Fence = nil
	} else if s.Fence != nil && *s.Fence+1 < audited { // The key store's entry directly follows its fence.
		s.Invalid = cmp.Or(s.Invalid, s.Fence)
	}

	// The audit has reached the end of the preview. If that was valid, no change has been missed.
	if s.Previewed != nil && audited >= s.Next {
		s.Previewed, s.FromStart = nil, s.Invalid == nil
	}
	return s
}

// An indexChange is an entry that adds an index, declares it or its supplement ready, or drops it.
type indexChange struct {
	seq        uint64
	name       string
	definition *index.Definition // nil for a drop
	ready      bool

	supplement index.Supplement // if it exists, the entry declares it for the index id
	id         uint32
}

func parseIndexChange(e *sstable.Entry) (c indexChange, ok bool) {
	if c.id, ok = index.DeclaredIndex(e.Key); ok {
		c.seq, c.supplement = e.Seq, index.ParseDeclaration(e.ContentType)
		return c, c.supplement.Exists && e.Op == tlog.OpPut && e.ValueSize == 0
	}
	if c.name, ok = index.DefinitionName(e.Key); !ok {
		return c, false
	}
	c.seq = e.Seq
	if e.Op == tlog.OpDelete {
		return c, true
	}
	var err error
	c.definition, c.ready, err = index.ParseDefinition(e.Value)
	return c, err == nil && c.definition.Name == c.name
}

// apply applies a change, and reports whether it is allowed after the earlier ones.
func (s *indexState) apply(c indexChange) bool {
	if c.supplement.Exists {
		return s.declare(c)
	}
	i := slices.IndexFunc(s.Indexes, func(x auditedIndex) bool { return x.Name == c.name && x.Dropped == nil })
	switch d := c.definition; {
	case i < 0 && d != nil && !c.ready && d.ID == s.lastID()+1:
		s.Indexes, s.Outdated = append(s.Indexes, auditedIndex{Definition: d, Text: string(d.Encode(false))}), true
	case i >= 0 && d == nil:
		s.Indexes[i].Dropped, s.Outdated = &c.seq, true
	case i >= 0 && c.ready && s.Indexes[i].Ready == nil && string(d.Encode(false)) == s.Indexes[i].Text:
		s.Indexes[i].Ready = &c.seq
	default:
		return false
	}
	return true
}

// declare is apply for the declaration of a supplement, which must have more clear fields than the
// previous one. It may be known already, or precede one that is known.
func (s *indexState) declare(c indexChange) bool {
	i := s.position(c.id)
	if i < 0 {
		return false
	}
	x := &s.Indexes[i]
	if slices.ContainsFunc(x.Supplements, func(known auditedSupplement) bool { return known.Declared == c.seq }) {
		return true
	}
	i, isRepeated := slices.BinarySearchFunc(x.Supplements, c.supplement.Clear, func(a auditedSupplement, n int) int { return a.Clear - n })
	isInOrder := (i == 0 || x.Supplements[i-1].Declared < c.seq) && (i == len(x.Supplements) || c.seq < x.Supplements[i].Declared)
	if isRepeated || !isInOrder || (x.Dropped != nil && *x.Dropped < c.seq) || c.supplement.Clear > len(x.Fields) {
		return false
	}
	s.HasSupplements = true
	x.Supplements, s.Outdated = slices.Insert(x.Supplements, i, auditedSupplement{Supplement: c.supplement, Declared: c.seq}), true
	return true
}
