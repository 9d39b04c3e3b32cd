package manifest

import (
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/scribe-ledger/scribe/merkle"
)

// nextVersion returns a copy of s with Version incremented, for the caller to modify and validate.
func (s *State) nextVersion() *State {
	c := *s
	c.Version++
	return &c
}

func (s *State) validated() (*State, error) {
	if err := s.Validate(); err != nil {
		return nil, err
	}
	return s, nil
}

// WithSegment returns s with a newly sealed segment and its seal point. seg.FirstSeq must equal
// s.TreeSize, and the index, term and timestamp must not decrease.
func (s *State) WithSegment(seg Segment, at SealPoint) (*State, error) {
	if at.AppliedIndex < s.AppliedIndex || at.AppliedTerm < s.AppliedTerm || at.LastTime < s.LastTime {
		return nil, fmt.Errorf("manifest: seal point at index %d, term %d, time %d precedes index %d, term %d, time %d",
			at.AppliedIndex, at.AppliedTerm, at.LastTime, s.AppliedIndex, s.AppliedTerm, s.LastTime)
	}
	c := s.nextVersion()
	c.Segments = append(slices.Clone(s.Segments), seg)
	c.SealPoint = at
	c.TreeSize = seg.LastSeq + 1
	return c.validated()
}

// WithMerged returns s with seg replacing the two or more segments that cover exactly its range.
func (s *State) WithMerged(seg Segment) (*State, error) {
	from, ok1 := s.segmentIndex(seg.FirstSeq)
	to, ok2 := s.segmentIndex(seg.LastSeq)
	if !ok1 || !ok2 || from >= to || s.Segments[from].FirstSeq != seg.FirstSeq || s.Segments[to].LastSeq != seg.LastSeq {
		return nil, fmt.Errorf("manifest: seqs %d to %d do not span two or more whole segments",
			seg.FirstSeq, seg.LastSeq)
	}
	c := s.nextVersion()
	c.Segments = slices.Concat(s.Segments[:from], []Segment{seg}, s.Segments[to+1:])
	return c.validated()
}

// WithObject returns s with the object of segment [first, last] set. tier is Both if this member
// also has the file, and otherwise Cold. bytes is the size of the file for tier Both, and the size
// of the object for tier Cold. root must match the segment's root.
func (s *State) WithObject(first, last uint64, root merkle.Hash, o Object, tier Tier, bytes uint64) (*State, error) {
	i, ok := s.segmentIndex(first)
	if !ok || s.Segments[i].FirstSeq != first || s.Segments[i].LastSeq != last || s.Segments[i].Root != root {
		return nil, fmt.Errorf("manifest: no segment with seqs %d to %d and root %s", first, last, root)
	}
	c := s.nextVersion()
	c.Segments = slices.Clone(s.Segments)
	c.Segments[i].Tier, c.Segments[i].Object = tier, o
	c.Segments[i].Bytes = bytes
	return c.validated()
}

// WithSetting returns s with a setting added or changed; an empty value removes it.
func (s *State) WithSetting(name, value string) (*State, error) {
	c := s.nextVersion()
	i, found := slices.BinarySearchFunc(s.Settings, name, compareName)
	c.Settings = slices.Clone(s.Settings)
	switch {
	case value == "" && !found:
	case value == "":
		c.Settings = slices.Delete(c.Settings, i, i+1)
	case found:
		c.Settings[i].Value = value
	default:
		c.Settings = slices.Insert(c.Settings, i, Setting{name, value})
	}
	return c.validated()
}

// WithMembers returns s with its membership replaced.
func (s *State) WithMembers(members []byte) (*State, error) {
	c := s.nextVersion()
	c.Members = members
	return c.validated()
}

// Segment returns the segment that contains seq.
func (s *State) Segment(seq uint64) (Segment, bool) {
	if i, ok := s.segmentIndex(seq); ok {
		return s.Segments[i], true
	}
	return Segment{}, false
}

// Setting returns a setting's value, or "" if it is not set.
func (s *State) Setting(name string) string {
	if i, ok := slices.BinarySearchFunc(s.Settings, name, compareName); ok {
		return s.Settings[i].Value
	}
	return ""
}

// segmentIndex returns the index of the segment that contains seq.
func (s *State) segmentIndex(seq uint64) (int, bool) {
	i := sort.Search(len(s.Segments), func(i int) bool { return s.Segments[i].LastSeq >= seq })
	return i, i < len(s.Segments)
}

func compareName(s Setting, name string) int { return strings.Compare(s.Name, name) }
