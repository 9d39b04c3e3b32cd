package api

import (
	"fmt"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// checkConsistency verifies a consistency proof (RFC 9162 §2.1.4.2).
func checkConsistency(from, to uint64, fromRoot, toRoot e2e.Hash, proof []e2e.Hash) error {
	switch {
	case from == to && (len(proof) > 0 || fromRoot != toRoot):
		return fmt.Errorf("equal sizes with a proof or other roots")
	case from == to, from == 0 && len(proof) == 0:
		return nil
	case len(proof) == 0:
		return fmt.Errorf("the proof is empty")
	}
	if from&(from-1) == 0 {
		proof = append([]e2e.Hash{fromRoot}, proof...)
	}
	fn, sn := from-1, to-1
	for fn&1 == 1 {
		fn, sn = fn>>1, sn>>1
	}
	fr, sr := proof[0], proof[0]
	for _, c := range proof[1:] {
		if sn == 0 {
			return fmt.Errorf("the proof is too long")
		}
		if fn&1 == 1 || fn == sn {
			fr, sr = e2e.NodeHash(c, fr), e2e.NodeHash(c, sr)
			for fn&1 == 0 && fn != 0 {
				fn, sn = fn>>1, sn>>1
			}
		} else {
			sr = e2e.NodeHash(sr, c)
		}
		fn, sn = fn>>1, sn>>1
	}
	if fr != fromRoot || sr != toRoot || sn != 0 {
		return fmt.Errorf("the proof leads to other roots")
	}
	return nil
}
