package access

import (
	"cmp"
	"slices"
	"sort"
	"strings"
)

// maxBlockPrefixes limits the elements that one change of a prefixIndex copies.
const maxBlockPrefixes = 128

// A tenantPrefix is one prefix of a tenant's access key or record.
type tenantPrefix struct {
	prefix string
	key    *Key
}

func (p tenantPrefix) compare(q tenantPrefix) int {
	return cmp.Or(strings.Compare(p.prefix, q.prefix), strings.Compare(p.key.Name, q.key.Name))
}

// A prefixIndex is an immutable sorted list, in non-empty blocks that its revisions share.
type prefixIndex [][]tenantPrefix

// seek returns the position after the last element for which isAfter is false. The offset is 0 only if
// there is no such element. x must not be empty.
func (x prefixIndex) seek(isAfter func(tenantPrefix) bool) (block, offset int) {
	block = sort.Search(len(x)-1, func(b int) bool { return isAfter(x[b+1][0]) })
	return block, sort.Search(len(x[block]), func(i int) bool { return isAfter(x[block][i]) })
}

// with returns x with p added.
func (x prefixIndex) with(p tenantPrefix) prefixIndex {
	if len(x) == 0 {
		return prefixIndex{{p}}
	}
	b, i := x.seek(func(q tenantPrefix) bool { return q.compare(p) > 0 })
	return x.withBlock(b, slices.Concat(x[b][:i], []tenantPrefix{p}, x[b][i:]))
}

// without returns x with p, which it must contain, removed.
func (x prefixIndex) without(p tenantPrefix) prefixIndex {
	b, i := x.seek(func(q tenantPrefix) bool { return q.compare(p) > 0 })
	return x.withBlock(b, slices.Concat(x[b][:i-1], x[b][i:]))
}

func (x prefixIndex) withBlock(b int, block []tenantPrefix) prefixIndex {
	var parts prefixIndex
	if n := len(block); n > maxBlockPrefixes {
		parts = prefixIndex{block[:n/2], block[n/2:]}
	} else if n > 0 {
		parts = prefixIndex{block}
	}
	return slices.Concat(x[:b], parts, x[b+1:])
}

// findCovering returns the longest prefix of key.
func (x prefixIndex) findCovering(key string) (tenantPrefix, bool) {
	for len(x) > 0 {
		b, i := x.seek(func(q tenantPrefix) bool { return q.prefix > key })
		if i == 0 {
			break
		}
		p := x[b][i-1]
		if strings.HasPrefix(key, p.prefix) {
			return p, true
		}
		common := 0
		for key[common] == p.prefix[common] { // they differ before either ends
			common++
		}
		key = key[:common]
	}
	return tenantPrefix{}, false
}

// findOverlap returns a prefix of another tenant that covers prefix, or that prefix covers.
func (x prefixIndex) findOverlap(prefix, tenant string) (tenantPrefix, bool) {
	if p, ok := x.findCovering(prefix); len(x) == 0 || (ok && p.key.Tenant != tenant) {
		return p, ok
	}
	for b, i := x.seek(func(q tenantPrefix) bool { return q.prefix > prefix }); b < len(x); b, i = b+1, 0 {
		for _, p := range x[b][i:] {
			if isCovered := strings.HasPrefix(p.prefix, prefix); !isCovered || p.key.Tenant != tenant {
				return p, isCovered
			}
		}
	}
	return tenantPrefix{}, false
}
