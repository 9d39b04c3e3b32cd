package objstore

// doorkeeper is the cache's admission filter: a range is admitted on its second request. It
// consists of two fixed-size Bloom filters. The older filter is discarded when the newer one holds
// doorkeeperKeys keys, so the doorkeeper remembers the last 32,000 to 64,000 keys. The false
// positive rate is about 1%, and a false positive costs one unnecessary write. It is not safe for
// concurrent use.
type doorkeeper struct {
	newer, older [doorkeeperWords]uint64
	count        int // keys in newer
}

const (
	doorkeeperKeys  = 32 << 10
	doorkeeperWords = 8 << 10 // 16 bits per key, 64 KiB per filter
	doorkeeperBits  = 3       // bits set per key
)

// testAndAdd adds hash and reports whether it was already present.
func (d *doorkeeper) testAndAdd(hash uint64) bool {
	inNewer, inOlder := true, true
	for i := range uint64(doorkeeperBits) {
		bit := (hash + i*(hash>>32|1)) % (doorkeeperWords * 64)
		word, mask := bit/64, uint64(1)<<(bit%64)
		inNewer = inNewer && d.newer[word]&mask != 0
		inOlder = inOlder && d.older[word]&mask != 0
		d.newer[word] |= mask
	}
	if !inNewer {
		d.count++
		if d.count > doorkeeperKeys {
			d.older, d.newer, d.count = d.newer, [doorkeeperWords]uint64{}, 0
		}
	}
	return inNewer || inOlder
}
