package quota

import (
	"hash/maphash"
	"net/netip"
)

// Caller is a hash that identifies a client.
type Caller uint64

// Callers derives Caller values from names and addresses.
type Callers struct{ seed maphash.Seed }

// NewCallers returns a Callers with a random seed. Only values from the same seed are comparable.
func NewCallers() Callers { return Callers{maphash.MakeSeed()} }

// Named returns the Caller for a name.
func (c Callers) Named(name string) Caller { return Caller(maphash.String(c.seed, name)) }

// At returns the Caller for an address. It uses only the first 64 bits of an IPv6 address, because
// one host may use a whole /64 (RFC 4291 §2.5.4).
func (c Callers) At(a netip.Addr) Caller {
	b := a.As16()
	if a.Unmap().Is4() {
		return Caller(maphash.Bytes(c.seed, b[:]))
	}
	return Caller(maphash.Bytes(c.seed, b[:8]))
}
