package wire_test

import (
	"bytes"
	"encoding/binary"
	"math"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/internal/base/wire"
)

// field is a field type with its encoder and decoder.
type field struct {
	name   string
	append func(dst []byte, v uint64) []byte
	read   func(d *wire.Decoder) uint64
	mask   uint64 // the bits that the field can hold
}

var (
	be, le = binary.BigEndian, binary.LittleEndian

	fields = []field{
		{"u8", func(b []byte, v uint64) []byte { return append(b, byte(v)) },
			func(d *wire.Decoder) uint64 { return uint64(d.U8()) }, math.MaxUint8},
		{"bool", func(b []byte, v uint64) []byte { return append(b, byte(v)) },
			func(d *wire.Decoder) uint64 {
				if d.Bool() {
					return 1
				}
				return 0
			}, 1},
		{"be16", func(b []byte, v uint64) []byte { return be.AppendUint16(b, uint16(v)) },
			func(d *wire.Decoder) uint64 { return uint64(d.BE16()) }, math.MaxUint16},
		{"be32", func(b []byte, v uint64) []byte { return be.AppendUint32(b, uint32(v)) },
			func(d *wire.Decoder) uint64 { return uint64(d.BE32()) }, math.MaxUint32},
		{"be64", be.AppendUint64, (*wire.Decoder).BE64, math.MaxUint64},
		{"le16", func(b []byte, v uint64) []byte { return le.AppendUint16(b, uint16(v)) },
			func(d *wire.Decoder) uint64 { return uint64(d.LE16()) }, math.MaxUint16},
		{"le32", func(b []byte, v uint64) []byte { return le.AppendUint32(b, uint32(v)) },
			func(d *wire.Decoder) uint64 { return uint64(d.LE32()) }, math.MaxUint32},
		{"le64", le.AppendUint64, (*wire.Decoder).LE64, math.MaxUint64},
		{"uvarint", binary.AppendUvarint, (*wire.Decoder).Uvarint, math.MaxUint64},
		{"varint", func(b []byte, v uint64) []byte { return binary.AppendVarint(b, int64(v)) },
			func(d *wire.Decoder) uint64 { return uint64(d.Varint()) }, math.MaxUint64},
	}
)

// TestRoundTrip checks that encoded fields decode correctly. Truncated input must yield the
// complete fields, then zeros, and the offset of the first incomplete field.
func TestRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var encoded []byte
		kinds := rapid.SliceOfN(rapid.IntRange(0, len(fields)-1), 1, 20).Draw(t, "kinds")
		values, ends := make([]uint64, len(kinds)), make([]int, len(kinds))
		for i, k := range kinds {
			values[i] = rapid.Uint64().Draw(t, "value") & fields[k].mask
			encoded = fields[k].append(encoded, values[i])
			ends[i] = len(encoded)
		}
		cut := rapid.IntRange(0, len(encoded)).Draw(t, "cut")
		d := wire.NewDecoder(encoded[:cut])
		whole := 0 // end of the last complete field
		for i, k := range kinds {
			want := values[i]
			if ends[i] > cut {
				want = 0
			} else {
				whole = ends[i]
			}
			if got := fields[k].read(&d); got != want {
				t.Fatalf("field %d, a %s, is %d, want %d", i, fields[k].name, got, want)
			}
		}
		if d.Failed() != (cut < len(encoded)) || d.Done() != (cut == len(encoded)) || d.Offset() != whole || d.Left() != 0 {
			t.Fatalf("cut at %d of %d: failed %t, done %t, at %d, %d left", cut, len(encoded), d.Failed(), d.Done(),
				d.Offset(), d.Left())
		}
	})
}

// TestFailureSticks checks that nothing is read after a failure, even a field that would fit.
func TestFailureSticks(t *testing.T) {
	for name, fail := range map[string]func(*wire.Decoder){
		"a field too long":       func(d *wire.Decoder) { d.BE32() },
		"too many bytes":         func(d *wire.Decoder) { d.Take(math.MaxUint64) },
		"too many items":         func(d *wire.Decoder) { d.Count(3, 1) },
		"no bool":                func(d *wire.Decoder) { d.Bool() },
		"reported by the caller": (*wire.Decoder).Fail,
		"a varint cut short":     func(d *wire.Decoder) { d.Uvarint() },
		"a copy that is long":    func(d *wire.Decoder) { d.Copy(make([]byte, 3)) },
	} {
		d := wire.NewDecoder([]byte{1, 0x80, 0x80})
		if d.U8() != 1 || d.Failed() {
			t.Fatal("the first byte does not fit")
		}
		fail(&d)
		if v := d.U8(); v != 0 || !d.Failed() || d.Done() || d.Offset() != 1 || d.Left() != 0 {
			t.Errorf("%s: then %d, failed %t, done %t, at %d, %d left", name, v, d.Failed(), d.Done(), d.Offset(), d.Left())
		}
		if len(d.Take(0)) != 0 || d.Take(1) != nil || d.Count(1, 1) != 0 {
			t.Errorf("%s: then there are bytes", name)
		}
	}
}

// TestCount checks that a count is accepted only if its items fit, without overflow.
func TestCount(t *testing.T) {
	for _, c := range []struct {
		n    uint64
		size int
		want int
	}{{0, 8, 0}, {2, 8, 2}, {3, 8, 0}, {20, 1, 20}, {21, 1, 0}, {1 << 61, 8, 0}, {math.MaxUint64, 1, 0}} {
		d := wire.NewDecoder(make([]byte, 20))
		if got := d.Count(c.n, c.size); got != c.want || d.Failed() != (uint64(c.want) != c.n) {
			t.Errorf("%d items of %d bytes in 20: %d, failed %t", c.n, c.size, got, d.Failed())
		}
	}
}

// TestTakeLimitsCapacity checks that appending to a result of Take does not overwrite unread input.
func TestTakeLimitsCapacity(t *testing.T) {
	b := []byte{1, 2, 3}
	d := wire.NewDecoder(b)
	_ = append(d.Take(1), 9)
	if !bytes.Equal(b, []byte{1, 2, 3}) {
		t.Errorf("an append wrote into the bytes that are decoded: %v", b)
	}
}

// FuzzDecoder reads arbitrary input as arbitrary fields. Each byte of plan selects a field type or
// a number of bytes to take. Results must match the input, and nothing may be read after a failure.
func FuzzDecoder(f *testing.F) {
	f.Add([]byte{4, 8, 12, 0}, []byte("some bytes that are longer"))
	f.Fuzz(func(t *testing.T, plan, data []byte) {
		d := wire.NewDecoder(data)
		for _, k := range plan {
			at, failed, left := d.Offset(), d.Failed(), d.Left()
			var name string
			var value uint64
			var written []byte // the result, re-encoded
			if int(k) < len(fields) {
				name, value = fields[k].name, fields[k].read(&d)
				written = fields[k].append(nil, value)
			} else {
				name, written = "bytes", d.Take(uint64(int(k)-len(fields)))
			}
			varies := name == "uvarint" || name == "varint" // may be non-minimally encoded
			n := d.Offset() - at
			switch {
			case d.Failed() && (value != 0 || n != 0 || d.Left() != 0):
				t.Fatalf("%s at %d does not fit: read %d, %d bytes, %d left", name, at, value, n, d.Left())
			case d.Failed():
				if !failed && !varies && name != "bool" && name != "bytes" && len(written) <= left {
					t.Fatalf("%s at %d does not fit into %d bytes", name, at, left)
				}
			case failed:
				t.Fatalf("%s at %d fits after a failure", name, at)
			case n > left || d.Left() != left-n:
				t.Fatalf("%s at %d has %d of %d bytes, and leaves %d", name, at, n, left, d.Left())
			case !bytes.Equal(written, data[at:at+n]) && !(varies && n > len(written)):
				t.Fatalf("%s at %d is %x, not %x", name, at, written, data[at:at+n])
			}
		}
	})
}
