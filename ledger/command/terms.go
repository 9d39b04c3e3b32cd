package command

import (
	"errors"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
)

// opKeepsTerms precedes the encoding of an add that has KeepsTerms.
const opKeepsTerms = 7

// maxCommittedBytes limits the content type of such an add, and leaves space for the longest terms.
const maxCommittedBytes = 128

// maxTermsBytes is an upper bound on encoded terms.
const maxTermsBytes = 1 + MaxContentTypeBytes - maxCommittedBytes

// maxPrefixBytes is an upper bound on what starts with opKeepsTerms, and on the terms in the add's lookup.
const maxPrefixBytes = 9 + 3*maxTermsBytes

// An InBook marks an add in a book that the node decides, which the account's terms and these limits can
// reject. No part of it belongs to the add's commitment.
type InBook struct {
	terms.Limits
	Change *terms.Change // nil unless the add changes the terms
}

// keepsTerms reports whether op is an add that copies the terms of its key.
func (op *Op) keepsTerms() bool { return op.Add != nil && op.Add.KeepsTerms }

// ChangesTerms reports whether op is an add that changes the terms of its key.
func (op *Op) ChangesTerms() bool {
	return op.Add != nil && op.Add.InBook != nil && op.Add.InBook.Change != nil
}

// validateTerms checks an add, whose content type can still have the terms of a lost region.
func (op *Op) validateTerms() error {
	start, _ := integer.CutParameters(op.ContentType)
	switch {
	case op.Add.InBook != nil && (!op.Add.KeepsTerms || !integer.IsCommitted(start)):
		return errors.New("an add in a book must keep the terms, and have a commitment")
	case op.Add.KeepsTerms && len(start) > maxCommittedBytes:
		return errors.New("the commitment of an add is too long")
	}
	return nil
}

// appendPrefix appends what precedes an add that has KeepsTerms. b may be nil.
func (b *InBook) appendPrefix(dst []byte) []byte {
	dst = wire.AppendBool(append(dst, opKeepsTerms), b != nil)
	if b == nil {
		return dst
	}

	dst = wire.AppendBool(wire.AppendBool(dst, b.IsForced), b.IsExempt)
	dst = wire.AppendBool(appendTerms(dst, terms.Terms{Bounds: b.Rules}), b.Change != nil)
	if b.Change == nil {
		return dst
	}

	for _, flag := range [...]bool{b.Change.SetsMin, b.Change.SetsMax, b.Change.SetsState, b.Change.Reopens} {
		dst = wire.AppendBool(dst, flag)
	}
	return appendTerms(dst, b.Change.Terms)
}

// decodePrefix decodes what follows opKeepsTerms. It returns nil for an add outside such a book.
func decodePrefix(d *wire.Decoder) *InBook {
	if isInBook := d.Bool(); !isInBook {
		return nil
	}

	b := &InBook{Limits: terms.Limits{IsForced: d.Bool(), IsExempt: d.Bool()}}
	rules := decodeTerms(d)
	d.FailIf(rules.State != terms.Open)
	b.Rules = rules.Bounds

	if hasChange := d.Bool(); hasChange {
		b.Change = &terms.Change{SetsMin: d.Bool(), SetsMax: d.Bool(), SetsState: d.Bool(), Reopens: d.Bool()}
		b.Change.Terms = decodeTerms(d)
	}
	return b
}

func appendTerms(b []byte, t terms.Terms) []byte {
	text := t.String()
	return append(append(b, byte(len(text))), text...)
}

func decodeTerms(d *wire.Decoder) terms.Terms {
	t, isValid := terms.Parse(string(d.Take(uint64(d.U8()))))
	d.FailIf(!isValid)
	return t
}
