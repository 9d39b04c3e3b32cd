package model

import (
	"fmt"
	"maps"
	"slices"
)

// An oracle has the versions of each key, oldest first. It knows nothing of rows, markers, segments
// or subject keys.
type oracle map[string][]*version

// A version is a put or a delete. Clones of an oracle share it, so an erasure reaches them all.
type version struct {
	document
	key, subject            string
	seq                     uint64 // the last seq of its write
	isDelete, isErased      bool
	isInherited, wasEvicted bool // only for counting situations
}

// A result is what a read shows of a version.
type result struct {
	key, value, subject string
	isDelete, isErased  bool
}

func (r result) String() string {
	return fmt.Sprintf("\n\t%.12s=%.90s subject=%q delete=%t erased=%t", r.key, r.value, r.subject, r.isDelete, r.isErased)
}

func (v *version) result() result {
	if v.isErased {
		return result{key: v.key, isErased: true}
	}
	return result{key: v.key, value: v.text, subject: v.subject, isDelete: v.isDelete}
}

func resultsOf(versions []*version) (results []result) {
	for _, v := range versions {
		results = append(results, v.result())
	}
	return results
}

func (o oracle) clone() oracle {
	c := oracle{}
	for key, versions := range o {
		c[key] = slices.Clone(versions)
	}
	return c
}

// all returns every version, ordered by key and then by age.
func (o oracle) all() (versions []*version) {
	for _, key := range slices.Sorted(maps.Keys(o)) {
		versions = append(versions, o[key]...)
	}
	return versions
}

// current returns the key's newest version, or nil if that is no put.
func (o oracle) current(key string) *version {
	if n := len(o[key]); n > 0 && !o[key][n-1].isDelete {
		return o[key][n-1]
	}
	return nil
}

// lastPut returns the key's newest put, even if the key was deleted since, or nil.
func (o oracle) lastPut(key string) *version {
	for _, v := range slices.Backward(o[key]) {
		if !v.isDelete {
			return v
		}
	}
	return nil
}

// asOf returns the oracle as it was after the entry seq, or o if seq is nil.
func (o oracle) asOf(seq *uint64) oracle {
	if seq == nil {
		return o
	}
	past := oracle{}
	for key, versions := range o {
		past[key] = filter(versions, func(v *version) bool { return v.seq <= *seq })
	}
	return past
}

// live returns the current version of each key, in key order.
func (o oracle) live() []*version {
	return filter(o.all(), func(v *version) bool { return v == o.current(v.key) })
}

func filter[T any](list []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), func(v T) bool { return !keep(v) })
}
