package books

import (
	"hash/maphash"
	"iter"
)

const (
	filterBitsPerEntry = 16
	// maxFilterBits limits a keyFilter to 32 MiB. More keys only make its false positives more frequent.
	maxFilterBits = 1 << 28
	filterProbes  = 4
)

// A keyFilter is a Bloom filter.
type keyFilter struct {
	seed  maphash.Seed
	words []uint64
}

// newKeyFilter returns an empty filter for the keys of a number of entries.
func newKeyFilter(entries uint64) *keyFilter {
	return &keyFilter{seed: maphash.MakeSeed(), words: make([]uint64, min(entries*filterBitsPerEntry, maxFilterBits)/64+1)}
}

// probes iterates over the bits of a key, as a word and a mask.
func (f *keyFilter) probes(key string) iter.Seq2[*uint64, uint64] {
	return func(yield func(*uint64, uint64) bool) {
		hash := maphash.String(f.seed, key)
		for i := range uint64(filterProbes) {
			bit := (hash&0xffffffff + i*(hash>>32)) % uint64(64*len(f.words))
			if !yield(&f.words[bit/64], 1<<(bit%64)) {
				return
			}
		}
	}
}

func (f *keyFilter) add(key string) {
	for word, mask := range f.probes(key) {
		*word |= mask
	}
}

// lacks reports whether key was certainly never added.
func (f *keyFilter) lacks(key string) bool {
	for word, mask := range f.probes(key) {
		if *word&mask == 0 {
			return true
		}
	}
	return false
}
