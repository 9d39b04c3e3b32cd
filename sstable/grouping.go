package sstable

// A grouping tracks the bytes saved by storing each group's common key prefix once. It tracks all
// candidate group sizes as entries are added, so the best size and the resulting key bytes are
// always known.
type grouping struct {
	sizes [maxGroupShift - minGroupShift + 1]groupStats
}

// groupStats tracks the savings for one group size.
type groupStats struct {
	saved  int // savings of all groups but the last
	prefix int // prefix length of the last group
}

// minGroupShift is the shift of the smallest group size considered.
const minGroupShift = 2

// add records entry i. key is the length of the entry's key, and shared is the length of the prefix
// that it has in common with the previous key. Keys are sorted, so the prefixes shared by adjacent
// keys determine a group's prefix.
func (g *grouping) add(i, key, shared int) {
	for n := range g.sizes {
		s := &g.sizes[n]
		switch shift := n + minGroupShift; {
		case i&(1<<shift-1) != 0:
			s.prefix = min(s.prefix, shared)
		case i == 0:
			s.prefix = key
		default:
			s.saved += groupSavings(s.prefix, 1<<shift)
			s.prefix = key
		}
	}
}

// bestShift returns the group shift that saves the most in a block of count entries, and the bytes
// saved. The savings may be negative, because each group costs at least one byte.
func (g *grouping) bestShift(count int) (shift, saved int) {
	for n := len(g.sizes) - 1; n >= 0; n-- {
		s, of := &g.sizes[n], n+minGroupShift
		if now := s.saved + groupSavings(s.prefix, (count-1)&(1<<of-1)+1); now > saved || shift == 0 {
			shift, saved = of, now
		}
	}
	return shift, saved
}

// groupSavings returns the bytes saved by one group.
func groupSavings(prefix, entries int) int { return prefix*(entries-1) - 1 }
