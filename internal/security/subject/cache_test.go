package subject

import (
	"encoding/binary"
	"strings"
	"testing"
)

func TestCacheOfKeysIsBounded(t *testing.T) {
	const nameBytes = 255
	const capacity = cacheBytes / (subjectOverhead + keyOverhead + nameBytes)
	c, name := newCache(), strings.Repeat("n", nameBytes)
	for i := range uint32(capacity + 1000) {
		key := &Key{Name: name}
		binary.BigEndian.PutUint32(key.ID.Subject[:], i)
		c.add(key)
	}
	c.subjects.CleanUp()
	if n := c.subjects.EstimatedSize(); n > capacity || n < capacity/2 {
		t.Errorf("the cache holds %d subjects, want nearly %d", n, capacity)
	}
}
