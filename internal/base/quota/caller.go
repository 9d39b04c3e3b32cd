package quota

import (
	"hash/maphash"
	"net/netip"
)

// Caller is a hash of who takes something.
type Caller uint64

// Callers tells callers apart.
type Callers struct{ seed maphash.Seed }

// NewCallers draws a seed. Only callers of the same seed can be compared.
func NewCallers() Callers { return Callers{maphash.MakeSeed()} }

// Named is who has a name.
func (c Callers) Named(name string) Caller { return Caller(maphash.String(c.seed, name)) }

// At is who stands at an address. Of IPv6 the first 64 bits count: a single host may use all addresses behind them (RFC 4291 §2.5.4).
func (c Callers) At(a netip.Addr) Caller {
	b := a.As16()
	if a.Unmap().Is4() {
		return Caller(maphash.Bytes(c.seed, b[:]))
	}
	return Caller(maphash.Bytes(c.seed, b[:8]))
}
