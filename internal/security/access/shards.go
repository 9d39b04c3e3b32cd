package access

import (
	"hash/crc32"
	"maps"
	"strings"
)

// A shardedMap is a map that is cheap to copy. Copies share their shards, so a change of one access
// key copies a few dozen elements instead of the whole table.
type shardedMap[K comparable, V any] [256]map[K]V

// shardOf returns the shard of a name, which is the same in any letter case.
func shardOf(name string) uint8 { return uint8(crc32.ChecksumIEEE([]byte(strings.ToLower(name)))) }

// edit returns a shard for modification. isShared states that other copies of m may exist.
func (m *shardedMap[K, V]) edit(shard uint8, isShared bool) map[K]V {
	if m[shard] == nil {
		m[shard] = make(map[K]V)
	} else if isShared {
		m[shard] = maps.Clone(m[shard])
	}
	return m[shard]
}

// all yields the elements in no particular order.
func (m *shardedMap[K, V]) all(yield func(K, V) bool) {
	for _, shard := range m {
		for k, v := range shard {
			if !yield(k, v) {
				return
			}
		}
	}
}

// names yields the keys in no particular order.
func (m *shardedMap[K, V]) names(yield func(K) bool) {
	m.all(func(k K, _ V) bool { return yield(k) })
}
