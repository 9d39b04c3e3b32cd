package ledger

import (
	"encoding/binary"
	"maps"
	"slices"
	"strings"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

// modelKeys models the access key table as specified in docs/reference/format/command.md and
// docs/reference/format/manifest.md.
type modelKeys struct {
	prefix string // empty if the ledger is unprotected
	basis  uint64
	values map[string]string
}

// authorize returns the access error for a client write, or nil.
func (k *modelKeys) authorize(cmd *Command) error {
	if k.prefix == "" {
		return nil
	}
	if cmd.Principal == "" {
		return ErrAnonymous
	}
	if slices.ContainsFunc(cmd.Ops, func(op WriteOp) bool { return strings.HasPrefix(string(op.Key), k.prefix) }) {
		return ErrReserved
	}
	return nil
}

// encode returns the table's manifest encoding.
func (k *modelKeys) encode() []byte {
	if k.prefix == "" {
		return nil
	}
	text := func(b []byte, s string) []byte { return append(binary.AppendUvarint(b, uint64(len(s))), s...) }
	b := binary.AppendUvarint(text([]byte{1}, k.prefix), k.basis)
	b = binary.AppendUvarint(b, uint64(len(k.values)))
	for _, name := range slices.Sorted(maps.Keys(k.values)) {
		b = text(text(b, name), k.values[name])
	}
	return b
}

// reserved applies a single-op write under the reserved prefix.
func (m *model) reserved(cmd *Command, r command.Reserved, time int64) Result {
	k, op := &m.keys, cmd.Ops[0]
	name, isKey := strings.CutPrefix(string(op.Key), r.Prefix+"keys/")
	switch {
	case k.prefix == "" && !isKey:
		return Result{Err: ErrReserved}
	case k.prefix != "" && cmd.Principal == "":
		return Result{Err: ErrAnonymous}
	case k.prefix != "" && k.prefix != r.Prefix, isKey && r.Basis != k.basis:
		return Result{Err: ErrKeysChanged}
	}
	if isKey {
		if k.prefix, k.basis = r.Prefix, m.size()+1; k.values == nil {
			k.values = make(map[string]string)
		}
		if k.values[name] = string(op.Value); op.Op == tlog.OpDelete {
			delete(k.values, name)
		}
	}
	return m.append(cmd, time)
}

// changeKeys proposes an access key change or an audit entry, sometimes against a stale revision.
// Most ledgers stay unprotected for a while.
func (x *machine) changeKeys(t *rapid.T) {
	k := &x.m.keys
	if k.prefix == "" && rapid.IntRange(0, 4).Draw(t, "begins") > 0 {
		t.Skip("the ledger stays open")
	}
	r := command.Reserved{Prefix: rapid.SampledFrom([]string{"a/", "a/", "p/"}).Draw(t, "prefix"), Basis: k.basis}
	if k.prefix != "" && rapid.IntRange(0, 3).Draw(t, "right prefix") > 0 {
		r.Prefix = k.prefix
	}
	if rapid.IntRange(0, 3).Draw(t, "stale") == 0 {
		r.Basis = rapid.Uint64Range(0, x.m.size()+1).Draw(t, "basis")
	}
	name := rapid.SampledFrom([]string{"keys/x", "keys/y", "keys/z", "members/1"}).Draw(t, "name")
	cmd := &Command{Principal: rapid.SampledFrom([]string{"", "root", "root"}).Draw(t, "principal"),
		Ops: []WriteOp{{Op: tlog.OpPut, Key: []byte(r.Prefix + name)}}}
	if rapid.IntRange(0, 2).Draw(t, "delete") == 0 {
		cmd.Ops[0].Op = tlog.OpDelete
	} else {
		cmd.Ops[0].Value = rapid.SliceOfN(rapid.Byte(), 0, 20).Draw(t, "value")
	}
	data, err := command.EncodeReserved(cmd, r, nil)
	if err != nil {
		t.Fatalf("encode: %v", err)
	}
	x.apply(t, data, func(time int64) Result { return x.m.reserved(cmd, r, time) })
}
