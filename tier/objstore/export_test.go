package objstore

// CacheTable returns the table of a cache file with n records of 100 bytes.
func CacheTable(n int) []byte {
	var places []cacheLocation
	for i := range n {
		places = append(places, cacheLocation{cacheID{off: int64(i) * 100, n: 100}, uint32(i * (cacheRecordLen + 100))})
	}
	return appendCacheTable(nil, places, uint32(CacheTableAt(n)))
}

// CacheTableAt returns the position of CacheTable(n).
func CacheTableAt(n int) int { return n * (cacheRecordLen + 100) }

// ParseCacheTable returns the number of records in a table.
func ParseCacheTable(b []byte, at uint32) (int, bool) {
	places, ok := parseCacheTable(b, at)
	return len(places), ok
}
