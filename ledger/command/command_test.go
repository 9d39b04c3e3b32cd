package command

import (
	"bytes"
	"errors"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

func drawCommand(t *rapid.T) *Write {
	text := func(n int, label string) string {
		return string(rapid.SliceOfN(rapid.Byte(), 0, n).Draw(t, label))
	}
	cmd := &Write{Principal: text(MaxPrincipalBytes, "principal"), IdempotencyKey: text(MaxIdempotencyBytes, "key")}
	if cmd.IdempotencyKey != "" {
		copy(cmd.RequestHash[:], text(merkle.HashSize, "request"))
	}
	for range rapid.IntRange(1, 5).Draw(t, "ops") {
		op := Op{Op: tlog.OpPut, Key: rapid.SliceOfN(rapid.Byte(), 1, 300).Draw(t, "key")}
		if rapid.Bool().Draw(t, "delete") {
			op.Op = tlog.OpDelete
		} else {
			op.ContentType = text(MaxContentTypeBytes, "content type")
			op.Value = rapid.SliceOfN(rapid.Byte(), 0, 300).Draw(t, "value")
		}
		for range rapid.IntRange(0, maxConditions).Draw(t, "conditions") {
			op.Conditions = append(op.Conditions, Condition{
				Kind: rapid.SampledFrom([]ConditionKind{IfMatch, IfNoneMatch}).Draw(t, "kind"),
				Any:  rapid.Bool().Draw(t, "any"),
				Seqs: rapid.SliceOfN(rapid.Uint64(), 0, MaxConditionSeqs).Draw(t, "seqs"),
			})
		}
		cmd.Ops = append(cmd.Ops, op)
	}
	return cmd
}

// drawLookups draws valid lookups for a command, or none.
func drawLookups(t *rapid.T, cmd *Write) (f Lookups) {
	n := Dependent(cmd.Ops)
	if n == 0 || !rapid.Bool().Draw(t, "checked") {
		return f
	}
	f.Size = rapid.Uint64Range(1, math.MaxUint64).Draw(t, "size")
	for range n {
		var x Lookup
		if x.Exists = rapid.Bool().Draw(t, "exists"); x.Exists {
			x.Live, x.Seq = rapid.Bool().Draw(t, "live"), rapid.Uint64Range(0, f.Size-1).Draw(t, "version")
		}
		f.Newest = append(f.Newest, x)
	}
	return f
}

// normalize makes empty and nil slices equal, because the encoding does not distinguish them.
func normalize(cmd Write) Write {
	ops := make([]Op, len(cmd.Ops))
	for i, op := range cmd.Ops {
		ops[i] = Op{Op: op.Op, Key: append([]byte{}, op.Key...), ContentType: op.ContentType,
			Value: append([]byte{}, op.Value...)}
		for _, c := range op.Conditions {
			c.Seqs = append([]uint64{}, c.Seqs...)
			ops[i].Conditions = append(ops[i].Conditions, c)
		}
	}
	cmd.Ops = ops
	return cmd
}

func TestCommandRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		cmd := drawCommand(t)
		bare, err := EncodeWrite(cmd)
		if err != nil {
			t.Fatal(err)
		}
		found := drawLookups(t, cmd)
		data, err := EncodeIndexed(cmd, found, nil)
		if err != nil || !bytes.HasPrefix(data, bare) || len(found.Newest) == 0 && len(data) != len(bare) {
			t.Fatalf("%d bytes with lookups, %d without, %v", len(data), len(bare), err)
		}
		at := rapid.Int64Range(0, math.MaxInt64).Draw(t, "time")
		StampTime(data, at)
		c, err := Decode(data)
		if err != nil {
			t.Fatal(err)
		}
		if c.Kind != KindWrite || c.Time != at || !reflect.DeepEqual(normalize(c.Write), normalize(*cmd)) ||
			!reflect.DeepEqual(c.Lookups, found) {
			t.Fatalf("encoded %+v at %d, decoded %+v at %d", *cmd, at, c.Write, c.Time)
		}
		if cut := rapid.IntRange(0, len(data)-1).Draw(t, "cut"); cut != len(bare) {
			if _, err := Decode(data[:cut]); !errors.Is(err, ErrMalformed) {
				t.Fatalf("%d of %d bytes decode: %v", cut, len(data), err)
			}
		}
		if _, err := Decode(append(data, 0)); !errors.Is(err, ErrMalformed) {
			t.Fatalf("a byte too many decodes: %v", err)
		}
	})
}

func TestOwnCommandsRoundTrip(t *testing.T) {
	for _, first := range []uint64{0, 7, SealAny} {
		if c, err := Decode(EncodeSeal(first)); err != nil || c.Kind != KindSeal || c.First != first {
			t.Errorf("seal of %d decodes as %+v, %v", first, c, err)
		}
	}
	d := tlog.Descriptor{FirstSeq: 3, LastSeq: 9, Entries: 7, Root: merkle.Hash{1}}
	if c, err := Decode(EncodeRecord(d)); err != nil || c.Kind != KindRecord || c.Record != d {
		t.Errorf("record of %+v decodes as %+v, %v", d, c, err)
	}
	check := RootCheck{Size: 12, Root: merkle.Hash{2}}
	if c, err := Decode(EncodeCheck(check)); err != nil || c.Kind != KindCheck || c.Check != check {
		t.Errorf("check of %+v decodes as %+v, %v", check, c, err)
	}
	span := manifest.Range{FirstSeq: 3, LastSeq: 12}
	if c, err := Decode(EncodeMerge(span)); err != nil || c.Kind != KindMerge || c.Merge != span {
		t.Errorf("merge of %+v decodes as %+v, %v", span, c, err)
	}
	object := Tiered{span, merkle.Hash{3}, manifest.Object{Name: "o", Bytes: 9, SHA256: merkle.Hash{4}, MetaOffset: 8}}
	if c, err := Decode(EncodeTiered(&object)); err != nil || c.Kind != KindTiered || c.Tiered != object {
		t.Errorf("tiered %+v decodes as %+v, %v", object, c, err)
	}
	for name, spoil := range map[string]func(*Tiered){
		"nameless":  func(t *Tiered) { t.Object.Name = "" },
		"long name": func(t *Tiered) { t.Object.Name = string(make([]byte, manifest.MaxObjectNameBytes+1)) },
		"all meta":  func(t *Tiered) { t.Object.MetaOffset = 9 },
	} {
		bad := object
		spoil(&bad)
		if c, err := Decode(EncodeTiered(&bad)); !errors.Is(err, ErrMalformed) {
			t.Errorf("a %s object decodes as %+v, %v", name, c, err)
		}
	}
}

// TestEncodeWriteRejects tests EncodeWrite at each limit and just beyond it.
func TestEncodeWriteRejects(t *testing.T) {
	put := func(change func(*Op)) Write {
		op := Op{Op: tlog.OpPut, Key: []byte("k")}
		change(&op)
		return Write{Ops: []Op{op}}
	}
	one := put(func(*Op) {}).Ops
	long := func(n int) string { return string(make([]byte, n)) }
	batch := func(n int) Write {
		c := Write{}
		for range n {
			c.Ops = append(c.Ops, one[0])
		}
		return c
	}
	seqs := func(n int) Write {
		return put(func(op *Op) { op.Conditions = []Condition{{Kind: IfMatch, Seqs: make([]uint64, n)}} })
	}
	for name, c := range map[string]struct {
		good, bad Write
	}{
		"ops":    {batch(MaxBatchOps), batch(MaxBatchOps + 1)},
		"no ops": {batch(1), batch(0)},
		"key": {put(func(op *Op) { op.Key = make([]byte, MaxKeyBytes) }),
			put(func(op *Op) { op.Key = make([]byte, MaxKeyBytes+1) })},
		"no key": {put(func(op *Op) { op.Key = []byte{0} }), put(func(op *Op) { op.Key = nil })},
		"content type": {put(func(op *Op) { op.ContentType = long(255) }),
			put(func(op *Op) { op.ContentType = long(256) })},
		"principal":       {Write{Ops: one, Principal: long(255)}, Write{Ops: one, Principal: long(256)}},
		"idempotency key": {Write{Ops: one, IdempotencyKey: long(64)}, Write{Ops: one, IdempotencyKey: long(65)}},
		"owned idempotency key": {Write{Ops: one, Principal: "app", IdempotencyKey: OwnedKey("app", long(64))},
			Write{Ops: one, Principal: "app", IdempotencyKey: OwnedKey("app", long(65))}},
		"op": {put(func(op *Op) { op.Op = tlog.OpDelete }), put(func(op *Op) { op.Op = tlog.OpSegment })},
		"deleted value": {put(func(op *Op) { op.Op = tlog.OpDelete }),
			put(func(op *Op) { op.Op, op.Value = tlog.OpDelete, []byte("v") })},
		"conditions": {put(func(op *Op) { op.Conditions = make([]Condition, 0) }),
			put(func(op *Op) { op.Conditions = []Condition{{Kind: IfMatch}, {Kind: IfMatch}, {Kind: IfMatch}} })},
		"condition kind": {put(func(op *Op) { op.Conditions = []Condition{{Kind: IfNoneMatch}} }),
			put(func(op *Op) { op.Conditions = []Condition{{Kind: 3}} })},
		"condition seqs": {seqs(MaxConditionSeqs), seqs(MaxConditionSeqs + 1)},
	} {
		data, err := EncodeWrite(&c.good)
		if err != nil {
			t.Errorf("%s: at the limit: %v", name, err)
		} else if _, err := Decode(data); err != nil {
			t.Errorf("%s: at the limit, decoded: %v", name, err)
		}
		if _, err := EncodeWrite(&c.bad); err == nil {
			t.Errorf("%s: beyond the limit is encoded", name)
		}
	}
}

// TestInvalidLookupsRejected checks that lookups that do not match the command fail to encode and
// to decode.
func TestInvalidLookupsRejected(t *testing.T) {
	put := Op{Op: tlog.OpPut, Key: []byte("k")}
	del := Op{Op: tlog.OpDelete, Key: []byte("k")}
	live := func(seq uint64) Lookup { return Lookup{Exists: true, Live: true, Seq: seq} }
	for name, c := range map[string]struct {
		ops   []Op
		found Lookups
		bytes []byte // the bytes after the ops, as an unchecked encoder would write them
		good  bool
	}{
		"good":                    {[]Op{put, del}, Lookups{Size: 7, Newest: []Lookup{live(6)}}, []byte{1, 7, 2, 6}, true},
		"tombstone":               {[]Op{del, put}, Lookups{Size: 7, Newest: []Lookup{{Exists: true}}}, []byte{1, 7, 1, 0}, true},
		"nothing":                 {[]Op{del}, Lookups{Size: 1, Newest: []Lookup{{}}}, []byte{1, 1, 0}, true},
		"beyond":                  {[]Op{put, del}, Lookups{Size: 7, Newest: []Lookup{live(7)}}, []byte{1, 7, 2, 7}, false},
		"too many":                {[]Op{put, del}, Lookups{Size: 7, Newest: []Lookup{{}, {}}}, []byte{1, 7, 0, 0}, false},
		"too few":                 {[]Op{del, del}, Lookups{Size: 7, Newest: []Lookup{{}}}, []byte{1, 7, 0}, false},
		"for an unconditional op": {[]Op{put}, Lookups{Size: 7, Newest: []Lookup{{}}}, []byte{1, 7, 0}, false},
		"zero size":               {[]Op{del}, Lookups{Size: 0, Newest: []Lookup{{}}}, []byte{1, 0, 0}, false},
		"unknown version":         {[]Op{del}, Lookups{}, []byte{2, 7, 0}, false},
		"unknown state":           {[]Op{del}, Lookups{}, []byte{1, 7, 3, 0}, false},
		"no size":                 {[]Op{del}, Lookups{}, []byte{1}, false},
	} {
		bare, err := EncodeWrite(&Write{Ops: c.ops})
		if err != nil {
			t.Fatal(err)
		}
		want := append(bytes.Clone(bare), c.bytes...)
		if got, err := EncodeIndexed(&Write{Ops: c.ops}, c.found, nil); len(c.found.Newest) > 0 &&
			(c.good && !bytes.Equal(got, want) || c.good != (err == nil) || !c.good && !errors.Is(err, errLookups)) {
			t.Errorf("%s: encoded as %x, %v, want %x", name, got, err, want)
		}
		switch got, err := Decode(want); {
		case c.good && (err != nil || !reflect.DeepEqual(got.Lookups, c.found)):
			t.Errorf("%s: decoded as %+v, %v", name, got.Lookups, err)
		case !c.good && !errors.Is(err, ErrMalformed):
			t.Errorf("%s: decoded as %+v, %v", name, got.Lookups, err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	full := Write{Principal: "app", IdempotencyKey: "id", RequestHash: merkle.Hash{1}, Ops: []Op{
		{Op: tlog.OpPut, Key: []byte("k"), ContentType: "text/plain", Value: []byte("v"),
			Conditions: []Condition{{Kind: IfMatch, Seqs: []uint64{1, 2}}, {Kind: IfNoneMatch, Any: true}}},
		{Op: tlog.OpDelete, Key: []byte("k")},
	}}
	for _, cmd := range []Write{full, {Ops: full.Ops[1:]}} {
		for _, found := range []Lookups{{}, {Size: 9, Newest: []Lookup{{true, true, 8}, {}}[:len(cmd.Ops)]}} {
			data, err := EncodeIndexed(&cmd, found, nil)
			if err != nil {
				f.Fatal(err)
			}
			f.Add(data)
		}
	}
	for _, op := range full.Ops {
		op.Conditions = nil
		data, err := EncodeReserved(&Write{Principal: "root", Ops: []Op{op}}, Reserved{Prefix: "k", Basis: 9}, nil)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	for _, w := range []*Write{extendedWrite(), decidedWrite(), termsWrite()} {
		extended, err := EncodeWrite(w)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(extended)
	}
	for _, data := range indexCommands(f) {
		f.Add(data)
	}
	f.Add(EncodeSeal(SealAny))
	f.Add(EncodeMerge(manifest.Range{FirstSeq: 3, LastSeq: 12}))
	f.Add(EncodeTiered(&Tiered{Object: manifest.Object{Name: "o", Bytes: 2, MetaOffset: 1}}))
	f.Add(EncodeRecord(tlog.Descriptor{FirstSeq: 1, LastSeq: 2, Entries: 2}))
	f.Add(EncodeCheck(RootCheck{Size: 1 << 40}))
	f.Add(append(make([]byte, HeaderBytes), 0xff))
	f.Fuzz(func(t *testing.T, data []byte) {
		var c Command
		var err error
		if n := testkit.Allocated(func() { c, err = Decode(data) }); n > uint64(len(data))+1<<20 {
			t.Fatalf("%d bytes allocated for %d", n, len(data))
		}
		if err != nil {
			if !errors.Is(err, ErrMalformed) {
				t.Fatalf("error is not ErrMalformed: %v", err)
			}
			return
		}
		c.IndexRevision, c.Rows, c.document = 0, Rows{}, Document{} // encoding derives them from a table
		var again []byte
		switch c.Kind {
		case KindWrite, KindReconciled, KindExtended:
			again, err = EncodeIndexed(&c.Write, c.Lookups, nil)
		case KindReserved:
			again, err = EncodeReserved(&c.Write, c.Reserved, nil)
		default:
			return
		}
		if err != nil {
			t.Fatalf("what was decoded does not encode: %v", err)
		}
		StampTime(again, c.Time)
		back, err := Decode(again)
		if err != nil || !reflect.DeepEqual(back, c) {
			t.Fatalf("decoded %+v, then %+v, %v", c, back, err)
		}
	})
}

// TestDecodeCommandIsBounded decodes inputs that declare the largest counts in the fewest bytes.
func TestDecodeCommandIsBounded(t *testing.T) {
	small := Write{}
	for range 5_000 {
		small.Ops = append(small.Ops, Op{Op: tlog.OpPut, Key: []byte("k"),
			Conditions: []Condition{{Kind: IfMatch}, {Kind: IfMatch}}})
	}
	wide := Write{}
	for range 1_000 {
		wide.Ops = append(wide.Ops, Op{Op: tlog.OpPut, Key: []byte("k"),
			Conditions: []Condition{{Kind: IfMatch, Seqs: make([]uint64, MaxConditionSeqs)}}})
	}
	for name, cmd := range map[string]*Write{"many conditions": &small, "many tags": &wide} {
		data, err := EncodeWrite(cmd)
		if err != nil {
			t.Fatal(err)
		}
		if n := testkit.Allocated(func() { _, err = Decode(data) }); err != nil || n > uint64(len(data))+1<<20 {
			t.Errorf("%s: %d bytes allocated for %d, %v", name, n, len(data), err)
		}
	}
}

// Such a command would lose a part of its meaning, or no member could decode it.
func TestEncodersNameTheirLimits(t *testing.T) {
	errorOf := func(_ []byte, err error) error { return err }
	write := func(op Op, checks ...Check) error {
		op.Op, op.Key = tlog.OpPut, []byte("k")
		return errorOf(EncodeWrite(&Write{Ops: []Op{op}, Checks: checks}))
	}
	reserved := func(w Write) error {
		w.Ops = []Op{{Op: tlog.OpPut, Key: []byte("p/k")}}
		return errorOf(EncodeReserved(&w, Reserved{Prefix: "p/"}, nil))
	}
	check := Check{Key: []byte("k"), Condition: unchanged(0)}
	long := strings.Repeat("x", 256)
	longList := checklist.List{Marks: []string{strings.Repeat("m", checklist.MaxBytes)}}

	for name, c := range map[string]struct {
		err  error
		want string
	}{
		"value":              {write(Op{Value: make([]byte, MaxValueBytesLimit+1)}), "a value must have at most"},
		"put at balance 0":   {write(Op{OnlyZeroBalance: true}), "only a delete"},
		"add with a value":   {write(Op{Add: new(Add), Value: []byte("1")}), "an add must not have a value"},
		"checks":             {write(Op{}, slices.Repeat([]Check{check}, MaxChecks+1)...), "checks, got"},
		"reserved batch":     {reserved(Write{IsBatch: true}), "a reserved write must not have checks"},
		"reserved, subjects": {reserved(Write{ErasureRevision: 1}), "a reserved write must not have checks"},
		"checklist":          {errorOf(EncodeChecklist(checklist.Change{List: longList})), "a checklist must have at most"},
		"index's principal":  {errorOf(EncodeAddIndex(long, index.Definition{})), "a principal must have at most"},
		"empty audit":        {errorOf(EncodeAudit(sign.Audit{})), "a confirmation must have"},
		"audit's principal":  {errorOf(EncodeAudit(sign.Audit{Note: "n", Principal: long})), "a confirmation must have"},
	} {
		if c.err == nil || !strings.Contains(c.err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, c.err, c.want)
		}
	}
}
