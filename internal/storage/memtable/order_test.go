package memtable

import (
	"bytes"
	"cmp"
	"strings"
	"testing"
)

// TestKeysWithLeadingOnes checks the order of keys whose heads omit their first bytes.
func TestKeysWithLeadingOnes(t *testing.T) {
	var o keyOrder
	var data arena
	o.init()
	var keys [][]byte
	for _, run := range []int{0, 1, 2, 12, 15, 16, 17, 254, 255, 256, 300} {
		for _, rest := range []string{"", "\x00", "\x00\x00", "\xfe", "\xfe\xff", "0123456789abcd", "0123456789abcde", "0123456789abcdf"} {
			keys = append(keys, []byte(strings.Repeat("\xff", run)+rest))
		}
	}
	for _, a := range keys[1:] {
		var n node
		n.hi[0], n.lo[0], n.key[0] = headOf(a).hi, headOf(a).lo, o.newKey(a, &data)
		for _, b := range keys {
			if got := o.compareSlot(&n, 0, new(headOf(b)), &data); cmp.Compare(got, 0) != bytes.Compare(a, b) {
				t.Fatalf("%q compared with %q is %d", a, b, got)
			}
		}
	}
}
