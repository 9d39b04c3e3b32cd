package command

import (
	"encoding/binary"
	"errors"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
)

// opInBook precedes the encoding of an op that has an InBook.
const opInBook = 7

// maxCommittedBytes limits the content type of an add with an InBook, and leaves space for the longest terms.
const maxCommittedBytes = 128

// maxTermsBytes is an upper bound on encoded terms.
const maxTermsBytes = 1 + MaxContentTypeBytes - maxCommittedBytes

// maxInBookBytes is an upper bound on an encoded InBook, and the terms in its op's lookup.
const maxInBookBytes = 8 + binary.MaxVarintLen64 + 3*maxTermsBytes

// An InBook marks an add or a delete of an account in a book that the node decides. Such an add keeps the
// account's terms, and copies them to its content type. No part of it belongs to the add's commitment.
type InBook struct {
	terms.Limits
	Change *terms.Change // nil unless the op is an add that changes the terms
	// UnchangedSince, unless it is 0, makes the write stale if the account has a version at or after that
	// seq. Every step of a hold adds to its account, so this also covers the account's held amount.
	UnchangedSince uint64
}

// validate checks that b suits its op.
func (b *InBook) validate(op *Op) error {
	_, parameters := integer.CutParameters(op.ContentType)
	isCommitted := integer.IsCommitted(op.ContentType) && parameters == "" && len(op.ContentType) <= maxCommittedBytes
	isDelete := op.OnlyZeroBalance && b.Change == nil
	if (op.Add == nil || !isCommitted) && !isDelete {
		return errors.New("an op in a book must be an add with only a commitment, or the delete of a balance of 0")
	}
	return nil
}

func (b *InBook) append(dst []byte) []byte {
	dst = wire.AppendBool(wire.AppendBool(append(dst, opInBook), b.IsForced), b.IsExempt)
	dst = appendTerms(dst, terms.Terms{Bounds: b.Rules})
	dst = wire.AppendBool(binary.AppendUvarint(dst, b.UnchangedSince), b.Change != nil)
	if b.Change == nil {
		return dst
	}

	for _, flag := range [...]bool{b.Change.SetsMin, b.Change.SetsMax, b.Change.SetsState, b.Change.Reopens} {
		dst = wire.AppendBool(dst, flag)
	}
	return appendTerms(dst, b.Change.Terms)
}

func decodeInBook(d *wire.Decoder) *InBook {
	b := &InBook{Limits: terms.Limits{IsForced: d.Bool(), IsExempt: d.Bool()}}
	rules := decodeTerms(d)
	d.FailIf(rules.State != terms.Open)
	b.Rules = rules.Bounds
	b.UnchangedSince = d.Uvarint()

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
