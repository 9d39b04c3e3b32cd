package books

import "hash/maphash"

const (
	filterBitsPerEntry = 16
	// maxFilterBits limits a keyFilter to 32 MiB. More keys only make its false positives more frequent.
	maxFilterBits = 1 << 28
	filterProbes  = 4
)

// A keyFilter is a Bloom filter. The nil filter may have every key.
type keyFilter struct {
	seed  maphash.Seed
	words []uint64
}

// newKeyFilter returns an empty filter for the keys of a number of entries.
func newKeyFilter(entries uint64) *keyFilter {
	return &keyFilter{seed: maphash.MakeSeed(), words: make([]uint64, min(entries*filterBitsPerEntry, maxFilterBits)/64+1)}
}

// add adds a key, and reports whether the filter may have had it.
func (f *keyFilter) add(key string) (mayHaveHad bool) {
	if f == nil {
		return true
	}

	mayHaveHad = true
	hash := maphash.String(f.seed, key)
	for i := range uint64(filterProbes) {
		bit := (hash&0xffffffff + i*(hash>>32)) % uint64(64*len(f.words))
		word, mask := &f.words[bit/64], uint64(1)<<(bit%64)
		mayHaveHad = mayHaveHad && *word&mask != 0
		*word |= mask
	}
	return mayHaveHad
}
