package manifest

import (
	"bytes"
	"fmt"
	"sort"
)

// Limits of a State, which keep a manifest within 32-bit lengths.
const (
	MaxKeyBytes  = 4096
	MaxNameBytes = 4096 // cluster ID and setting names
	// MaxObjectNameBytes and MaxObjectBytes bound an Object.
	MaxObjectNameBytes = 512
	MaxObjectBytes     = 32 << 30
	MaxOpaqueBytes     = 256 << 20
	MaxSegments        = 1 << 20
	MaxSettings        = 1 << 12
	MaxMerges          = 4 // decided but not recorded
	maxTier            = Cold
	maxSettingBytes    = 1 << 20
)

// Validate returns an error if s violates an invariant or limit.
func (s *State) Validate() error {
	// The encoding stores lengths and counts in 32 bits, which these limits keep from overflowing.
	if len(s.ClusterID) > MaxNameBytes {
		return fmt.Errorf("manifest: cluster ID of %d bytes is too long", len(s.ClusterID))
	}
	if max(len(s.Frontier), len(s.Members), len(s.Idempotency), len(s.Access)) > MaxOpaqueBytes {
		return fmt.Errorf("manifest: frontier, members, idempotency window or access keys too large (%d, %d, %d and %d bytes)",
			len(s.Frontier), len(s.Members), len(s.Idempotency), len(s.Access))
	}
	if len(s.Segments) > MaxSegments || len(s.Settings) > MaxSettings {
		return fmt.Errorf("manifest: too many segments (%d) or settings (%d)", len(s.Segments), len(s.Settings))
	}

	// The segments cover the seqs from 0 to TreeSize without a gap or an overlap, so each entry is
	// in exactly one.
	var next uint64
	for i := range s.Segments {
		g := &s.Segments[i]
		if err := g.validate(); err != nil {
			return err
		}
		if g.FirstSeq != next {
			return fmt.Errorf("manifest: segment starts at seq %d, expected %d", g.FirstSeq, next)
		}
		next = g.LastSeq + 1
	}
	if next != s.TreeSize {
		return fmt.Errorf("manifest: tree size %d does not match the segments, which hold %d entries", s.TreeSize, next)
	}

	if err := s.validateRecorded(); err != nil {
		return err
	}

	// Sorted, unique names and no empty values give each set of settings one encoding.
	for i, v := range s.Settings {
		if v.Name == "" || len(v.Name) > MaxNameBytes || v.Value == "" || len(v.Value) > maxSettingBytes {
			return fmt.Errorf("manifest: setting %.100q has an empty or oversized name or value (value of %d bytes)", v.Name, len(v.Value))
		}
		if i > 0 && s.Settings[i-1].Name >= v.Name {
			return fmt.Errorf("manifest: setting %.100q is out of order", v.Name)
		}
	}
	return nil
}

// validateRecorded checks the recorded segments and their consistency with Segments. Both lists
// result from compacting the same original segments, so if two segments overlap, one must contain
// the other.
func (s *State) validateRecorded() error {
	if len(s.Recorded) > MaxSegments || len(s.Merges) > MaxMerges {
		return fmt.Errorf("manifest: too many recorded segments (%d) or compactions (%d)", len(s.Recorded), len(s.Merges))
	}

	// The recorded segments are contiguous from seq 0 too, and end within TreeSize. Validate has
	// checked that Segments cover TreeSize, so segments below is never empty.
	var next uint64
	segments := s.Segments
	for i := range s.Recorded {
		r := &s.Recorded[i]
		if err := r.Object.Validate(); err != nil {
			return err
		}
		if r.FirstSeq != next || r.LastSeq < r.FirstSeq || r.LastSeq >= s.TreeSize {
			return fmt.Errorf("manifest: invalid recorded segment %d to %d: expected first seq %d, tree size is %d",
				r.FirstSeq, r.LastSeq, next, s.TreeSize)
		}
		next = r.LastSeq + 1

		for segments[0].LastSeq < r.FirstSeq {
			segments = segments[1:]
		}
		// The overlapping segments must all lie within r, or one must contain r.
		g, last := segments[0], segments[0]
		for i := 0; i < len(segments) && segments[i].FirstSeq <= r.LastSeq; i++ {
			last = segments[i]
		}
		within := g.FirstSeq >= r.FirstSeq && last.LastSeq <= r.LastSeq
		around := g.FirstSeq <= r.FirstSeq && g.LastSeq >= r.LastSeq
		if !within && !around {
			return fmt.Errorf("manifest: recorded segment %d to %d partially overlaps segments %d to %d",
				r.FirstSeq, r.LastSeq, g.FirstSeq, last.LastSeq)
		}
	}

	// Each pending compaction joins whole recorded segments. The compactions are in order, and
	// share no input.
	next = 0
	for _, m := range s.Merges {
		from, ok1 := findRecorded(s.Recorded, m.FirstSeq)
		to, ok2 := findRecorded(s.Recorded, m.LastSeq)
		spansSeveral := ok1 && ok2 && from < to
		isAligned := spansSeveral && s.Recorded[from].FirstSeq == m.FirstSeq && s.Recorded[to].LastSeq == m.LastSeq
		if !isAligned || m.FirstSeq < next {
			return fmt.Errorf("manifest: compaction of seqs %d to %d does not span two or more recorded segments",
				m.FirstSeq, m.LastSeq)
		}
		next = m.LastSeq + 1
	}
	return nil
}

func findRecorded(recorded []Recorded, seq uint64) (int, bool) {
	i := sort.Search(len(recorded), func(i int) bool { return recorded[i].LastSeq >= seq })
	return i, i < len(recorded)
}

func (g *Segment) validate() error {
	switch {
	case g.FirstSeq > g.LastSeq || g.LastSeq+1 == 0 || g.Entries != g.LastSeq-g.FirstSeq+1:
		return fmt.Errorf("manifest: segment has %d entries, which does not match its seqs %d to %d", g.Entries, g.FirstSeq, g.LastSeq)
	case len(g.MinKey) > MaxKeyBytes || len(g.MaxKey) > MaxKeyBytes:
		return fmt.Errorf("manifest: segment at seq %d has an oversized key range: keys of %d and %d bytes", g.FirstSeq, len(g.MinKey),
			len(g.MaxKey))
	case (len(g.MinKey) == 0) != (len(g.MaxKey) == 0) || bytes.Compare(g.MinKey, g.MaxKey) > 0:
		return fmt.Errorf("manifest: segment at seq %d has an invalid key range", g.FirstSeq)
	case g.FirstTime > g.LastTime:
		return fmt.Errorf("manifest: segment at seq %d has an invalid time range, from %d to %d", g.FirstSeq, g.FirstTime, g.LastTime)
	case g.Tier > maxTier || (g.Tier == Local) == g.Object.Exists():
		return fmt.Errorf("manifest: segment at seq %d has an invalid combination of tier %d and object %q", g.FirstSeq, g.Tier, g.Object.Name)
	}
	return g.Object.Validate()
}
