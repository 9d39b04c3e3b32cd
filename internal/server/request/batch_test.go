package request

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

var testLimits = Limits{Key: 64, Value: 1000, Ops: command.MaxBatchOps}

// appendBatchBinary appends one operation in the format of DecodeBinary.
func appendBatchBinary(dst []byte, op *command.Op) []byte {
	if op.Subject != "" {
		put := appendBatchBinary(nil, &command.Op{Key: op.Key, Value: op.Value})[1:]
		return append(append(append(append(dst, opPutForSubject), put...), byte(len(op.Subject))), op.Subject...)
	}
	dst = append(dst, byte(op.Op))
	dst = binary.AppendUvarint(dst, uint64(len(op.Key)))
	dst = append(dst, op.Key...)
	dst = binary.AppendUvarint(dst, uint64(len(op.Value)))
	return append(dst, op.Value...)
}

func binaryPut(key, value string) string {
	return string(appendBatchBinary(nil, &command.Op{Op: tlog.OpPut, Key: []byte(key), Value: []byte(value)}))
}

func binaryDelete(key string) string {
	return string(appendBatchBinary(nil, &command.Op{Op: tlog.OpDelete, Key: []byte(key)}))
}

func TestDecodeBinaryRejectsMalformedInput(t *testing.T) {
	good := binaryPut("key", "value") + binaryDelete("key")
	if ops, err := DecodeBinary([]byte(good), testLimits); err != nil || len(ops) != 2 {
		t.Fatal(ops, err)
	}
	whole := len(binaryPut("key", "value"))
	for n := range len(good) {
		if _, err := DecodeBinary([]byte(good[:n]), testLimits); err == nil && n != whole {
			t.Errorf("the first %d of %d bytes were accepted", n, len(good))
		}
	}
	for _, bad := range []string{"\x00\x01a\x00", "\x03\x01a\x00", "\x01\x81\x00a\x00", "\x01\x01a\x80\x00",
		"\x02\x01a\x01v", "\x01\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01a\x00",
		"\x01\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01a\x00"} {
		if ops, err := DecodeBinary([]byte(bad), testLimits); err == nil {
			t.Errorf("%q was accepted as %v", bad, ops)
		}
	}
}

func drawOps(t *rapid.T) []command.Op {
	return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) command.Op {
		op := command.Op{Op: tlog.OpDelete, Key: rapid.SliceOfN(rapid.Byte(), 1, testLimits.Key).Draw(t, "key")}
		if rapid.Bool().Draw(t, "put") {
			op.Op, op.Value = tlog.OpPut, rapid.SliceOfN(rapid.Byte(), 0, 200).Draw(t, "value")
		}
		return op
	}), 1, 20).Draw(t, "ops")
}

func sameOps(a, b []command.Op) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		if a[i].Op != b[i].Op || !bytes.Equal(a[i].Key, b[i].Key) || !bytes.Equal(a[i].Value, b[i].Value) {
			return false
		}
	}
	return true
}

func TestBatchRoundTrips(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ops := drawOps(t)
		var bin []byte
		text := []byte(`{"ops":[`)
		for i := range ops {
			bin = appendBatchBinary(bin, &ops[i])
			if i > 0 {
				text = append(text, ',')
			}
			text = append(text, `{"op":"`...)
			text = append(text, ops[i].Op.String()...)
			text = append(text, `",`...)
			text = appendBytesField(text, "key", ops[i].Key)
			if ops[i].Op == tlog.OpPut {
				text = append(text, ',')
				text = appendBytesField(text, "value", ops[i].Value)
			}
			text = append(text, '}')
		}
		text = append(text, "]}"...)
		if got, err := DecodeBinary(bin, testLimits); err != nil || !sameOps(got, ops) {
			t.Fatalf("binary: %v %v", got, err)
		}
		if got, err := DecodeJSON(text, testLimits); err != nil || !sameOps(got, ops) {
			t.Fatalf("json: %v %v", got, err)
		}
	})
}

func BenchmarkDecodeBatch1000(b *testing.B) {
	bin := []byte(strings.Repeat(binaryPut("key-0123456789ab", strings.Repeat("v", 256)), 1000))
	op := `{"op":"put","key":"key-0123456789ab","value":"` + strings.Repeat("v", 256) + `"},`
	text := strings.Repeat(op, 1000)
	text = `{"ops":[` + text[:len(text)-1] + `]}`
	limits := Limits{Key: 4096, Value: 1 << 20, Ops: command.MaxBatchOps}
	b.Run("binary", func(b *testing.B) {
		b.SetBytes(int64(len(bin)))
		for b.Loop() {
			if _, err := DecodeBinary(bin, limits); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("json", func(b *testing.B) {
		b.SetBytes(int64(len(text)))
		body := make([]byte, len(text))
		for b.Loop() {
			copy(body, text)
			if _, err := DecodeJSON(body, limits); err != nil {
				b.Fatal(err)
			}
		}
	})
}

// appendBytesField appends a field as a string if it is valid UTF-8, otherwise as base64.
func appendBytesField(dst []byte, name string, b []byte) []byte {
	var value any = string(b)
	if !utf8.Valid(b) {
		name, value = name+"_b64", b
	}
	text, _ := json.Marshal(value)
	return fmt.Appendf(dst, "%q:%s", name, text)
}

// DecodeJSON is DecodeBatch for a body that must have no checks.
func DecodeJSON(body []byte, limits Limits) ([]command.Op, error) {
	b, err := DecodeBatch(body, limits)
	if len(b.Checks) > 0 {
		return nil, atOp(errMalformed(checkNotAllowed), b.IndexOfCheck(0))
	}
	return b.Ops, err
}
