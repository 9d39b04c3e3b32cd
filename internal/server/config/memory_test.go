package config

import "testing"

func TestMaxMemtableBytes(t *testing.T) {
	for _, c := range []struct{ memory, seal, want int64 }{
		{256 << 20, 8 << 20, 96 << 20},
		{256 << 20, 20 << 20, 120 << 20},
		{256 << 20, 1 << 62, 160 << 20},
		{16 << 30, 64 << 20, 6 << 30},
		{0, 64 << 20, 768 << 20},
	} {
		if got := (Memory{Bytes: c.memory}).MaxMemtableBytes(c.seal); got != c.want {
			t.Errorf("%d bytes of memory and seals at %d: %d, want %d", c.memory, c.seal, got, c.want)
		}
	}
}
