package command

import (
	"cmp"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxRetainedOps limits the ops capacity that Reset keeps for reuse.
const maxRetainedOps = 1024

// Decode parses an encoded command.
func Decode(data []byte) (Command, error) {
	var c Command
	if err := c.Decode(data); err != nil {
		return Command{}, err
	}
	return c, nil
}

// Reset drops the command's references to its encoded data and keeps the ops slice for reuse.
func (c *Command) Reset() {
	clear(c.Write.Ops)
	c.Write.Checks, c.Rows, c.document.Key = nil, Rows{}, nil
	clear(c.document.Tuples[:cap(c.document.Tuples)])
	if cap(c.Write.Ops) > maxRetainedOps {
		c.Write.Ops = nil
	}
}

// Decode parses an encoded command into c, which must be zero or reset. It allocates at most a
// small multiple of len(data).
func (c *Command) Decode(data []byte) error {
	ops, tuples := c.Write.Ops[:0], c.document.Tuples[:0]
	d := wire.NewDecoder(data)
	*c = Command{Kind: Kind(d.U8()), Time: int64(d.BE64())}
	c.Write.Ops, c.document.Tuples = ops, tuples
	c.unwrap(&d)

	// docs/reference/format/command.md has the layout of each kind. A decoder that runs out of
	// bytes fails silently, and Done reports that below.
	switch c.Kind {
	case KindReconciled:
		c.Write.Claims = decodeClaims(&d)
		fallthrough
	case KindWrite:
		decodeWrite(&d, &c.Write)
		c.Lookups = decodeLookups(&d, &c.Write)
	case KindExtended:
		keysUnusedBelow := decodeExtended(&d, &c.Write)
		c.Lookups = decodeLookups(&d, &c.Write)
		c.Lookups.KeysUnusedBelow = keysUnusedBelow
	case KindReserved:
		c.Reserved = Reserved{Prefix: string(d.Take(uint64(d.BE16()))), Basis: d.BE64()}
		decodeWrite(&d, &c.Write)
	case KindSeal:
		c.First = d.BE64()
	case KindRecord:
		desc, err := tlog.ParseDescriptor(d.Take(uint64(d.Left())))
		if err != nil {
			return fmt.Errorf("%w: %w", ErrMalformed, err)
		}
		c.Record = desc
	case KindCheck:
		c.Check.Size = d.BE64()
		d.Copy(c.Check.Root[:])
	case KindMerge, KindAbandon:
		c.Merge = manifest.Range{FirstSeq: d.BE64(), LastSeq: d.BE64()}
	case KindTiered:
		c.Tiered = decodeTiered(&d)
	case KindSigned:
		c.Signed = decodeSigned(&d)
	case KindAudit:
		c.Audit = decodeAudit(&d)
	case KindChecklist:
		c.Checklist = decodeChecklist(&d)
	case KindSigners:
		c.Signers = decodeSigners(&d)
	case KindTree:
		c.Size = d.BE64()
	case KindAddIndex, KindDropIndex, KindSupplement:
		c.IndexChange = decodeIndexChange(&d, c.Kind)
	case KindBackfill, KindRebuild:
		c.decodeBackfill(&d)
	case KindErasure:
		c.Erasure = decodeErasure(&d)
	case KindLoss:
		c.Erasure = decodeLoss(&d)
	default:
		return fmt.Errorf("%w: kind %d", ErrMalformed, c.Kind)
	}

	// Trailing bytes are an error too, so that no member applies only a part of a command. The
	// index rows are checked here because Documents, which decodes them later, would silently stop
	// at an invalid one.
	if !d.Done() || !c.validateRows() {
		return fmt.Errorf("%w: cannot decode kind %d from %d bytes", ErrMalformed, c.Kind, len(data))
	}

	// Apply relies on the limits that the encoders enforce, but the bytes may come from a peer or
	// from disk.
	for i := range c.Write.Ops {
		if err := c.Write.Ops[i].validate(); err != nil {
			return fmt.Errorf("%w: op %d: %w", ErrMalformed, i, err)
		}
	}
	if c.Kind == KindReserved {
		if err := c.Reserved.validate(&c.Write); err != nil {
			return fmt.Errorf("%w: %w", ErrMalformed, err)
		}
	}
	if err := cmp.Or(c.Write.ValidateChecks(), c.Write.validateDecision()); err != nil {
		return fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	if len(c.Write.Claims) > 0 {
		if err := c.Write.ValidateClaims(); err != nil {
			return fmt.Errorf("%w: %w", ErrMalformed, err)
		}
	}
	if c.Time < 0 {
		return fmt.Errorf("%w: time is negative", ErrMalformed)
	}
	return nil
}

func decodeWrite(d *wire.Decoder, w *Write) {
	if n := d.U8(); n > 0 {
		w.IdempotencyKey = string(d.Take(uint64(n)))
		d.Copy(w.RequestHash[:])
	}
	w.Principal = string(d.Take(uint64(d.U8())))
	if !w.isKeyEncodable() {
		d.Fail()
		return
	}
	const opBytes = 6 // size of the shortest valid op
	n := d.Count(d.Uvarint(), opBytes)
	if n == 0 || n > MaxBatchOps {
		d.Fail()
		return
	}
	if n > cap(w.Ops) {
		w.Ops = make([]Op, n)
	}
	w.Ops = w.Ops[:n]
	for i := range w.Ops {
		decodeOp(d, &w.Ops[i])
	}
}

func decodeOp(d *wire.Decoder, op *Op) {
	op.Op = tlog.Op(d.U8())
	keepsTerms := op.Op == opKeepsTerms
	var inBook *InBook
	if keepsTerms {
		inBook = decodePrefix(d)
		op.Op = tlog.Op(d.U8())
	}

	if op.Op == opAdd || op.Op == opAddToBalance {
		op.Add = decodeAdd(d)
		op.Op, op.Add.OnlyBalance = tlog.OpPut, op.Op == opAddToBalance
		op.Add.KeepsTerms, op.Add.InBook = keepsTerms, inBook
	}
	d.FailIf(keepsTerms && op.Add == nil)
	if op.Op == opDeleteZeroBalance {
		op.Op, op.OnlyZeroBalance = tlog.OpDelete, true
	}
	op.Key = d.Take(d.Uvarint())
	op.ContentType = string(d.Take(uint64(d.U8())))
	n := d.U8()
	if n > maxConditions+1 {
		d.Fail()
		return
	}
	if n > 0 {
		op.Conditions = make([]Condition, n)
	}
	for i := range op.Conditions {
		decodeCondition(d, &op.Conditions[i])
	}
	op.Value = d.Take(d.Uvarint())
}

func decodeCondition(d *wire.Decoder, c *Condition) {
	c.Kind = ConditionKind(d.U8())
	c.Any = d.Bool()
	n := d.Count(d.Uvarint(), 8)
	if n > MaxConditionSeqs {
		d.Fail()
		return
	}
	if n > 0 {
		c.Seqs = make([]uint64, n)
	}
	for i := range c.Seqs {
		c.Seqs[i] = d.BE64()
	}
}

func decodeTiered(d *wire.Decoder) (t Tiered) {
	t.FirstSeq, t.LastSeq = d.BE64(), d.BE64()
	d.Copy(t.Root[:])
	t.Object.Bytes = d.BE64()
	d.Copy(t.Object.SHA256[:])
	t.Object.MetaOffset = d.BE64()
	t.Object.Name = string(d.Take(uint64(d.BE16())))
	if !t.Object.Exists() || t.Object.Validate() != nil {
		d.Fail()
	}
	return t
}
