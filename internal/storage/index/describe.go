package index

import (
	"encoding/binary"
	"fmt"
	"math"
	"strings"
	"time"
)

// Values decodes the tuple of a row that ParseRow has accepted, for people to read. A tuple of a
// supplement can have fewer values than d has fields.
func (d *Definition) Values(r *Row) []string {
	values, t := []string{}, r.Tuple
	for _, f := range d.Fields {
		if r.Supplement.Exists && startsWithSymbol(t) {
			break
		}
		n := f.Type.encodedBytes(t)
		values, t = append(values, f.Type.decode(t[:n])), t[n:]
	}
	return values
}

func (t Type) decode(b []byte) string {
	switch t {
	case Text:
		text, _ := parseText(b)
		return string(text)
	case Time:
		return time.UnixMicro(int64(binary.BigEndian.Uint64(b) ^ 1<<63)).UTC().Format(time.RFC3339Nano)
	}
	if b[0] == zero {
		return "0"
	}
	sign, body := "", []byte(string(b[1:len(b)-1]))
	for i := 0; b[0] == negative && i < len(body); i++ {
		sign, body[i] = "-", ^body[i]
	}
	const maxPlain = 20 // digits before the decimal point
	switch point, digits := int(binary.BigEndian.Uint16(body))+math.MinInt16, string(body[2:]); {
	case point < 0 || point > maxPlain:
		return fmt.Sprintf("%s0.%se%d", sign, digits, point)
	case point == 0:
		return sign + "0." + digits
	case point < len(digits):
		return sign + digits[:point] + "." + digits[point:]
	default:
		return sign + digits + strings.Repeat("0", point-len(digits))
	}
}
