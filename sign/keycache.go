package sign

import (
	"sync"

	"golang.org/x/mod/sumdb/note"
)

// maxCachedKeys limits a KeyCache. A key's table takes up to 40 KiB.
const maxCachedKeys = 2 * MaxKeys

// A KeyCache speeds up repeated checks of signatures by the same verifier keys. It keeps the parsed
// keys, and a precomputed table for each key that is used often, in less than 1 MiB.
//
// A KeyCache never changes a result: each call trusts only the keys that it is given. The zero value
// is ready to use, and a nil *KeyCache keeps nothing. It is safe for concurrent use.
type KeyCache struct {
	mu     sync.Mutex
	parsed map[string]note.Verifier
}

// verifier is like newVerifier, but returns the same verifier for as long as it is cached.
func (kc *KeyCache) verifier(key string) (note.Verifier, error) {
	if kc == nil {
		return newVerifier(key)
	}
	kc.mu.Lock()
	defer kc.mu.Unlock()
	if v, ok := kc.parsed[key]; ok {
		return v, nil
	}
	v, err := newVerifier(key)
	if err != nil {
		return nil, err
	}
	// A full cache holds mostly retired keys, and the current ones soon get their tables again.
	if kc.parsed == nil || len(kc.parsed) == maxCachedKeys {
		kc.parsed = make(map[string]note.Verifier)
	}
	kc.parsed[key] = v
	return v, nil
}
