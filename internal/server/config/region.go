package config

import (
	"slices"
	"strings"
	"time"
)

// Regions says how a ledger with members in several regions behaves.
type Regions struct {
	Preferred   []string      // where the leader shall stand, the best first; empty for anywhere
	ReturnAfter time.Duration // how long a voter there must have kept up before it gets the lead
	FenceAfter  time.Duration // how long a leader takes writes without an answer from other regions; 0 for ever

	Compress       bool     // what goes to other regions
	BytesPerSecond int64    // to each other region; 0 is no bound
	Placement      []string // region=prefix; see Kept
}

func defaultRegions() Regions {
	return Regions{
		Compress:    true,
		ReturnAfter: 30 * time.Second,
	}
}

func regionFields(c *Regions) []field {
	return []field{
		{key: "regions.preferred", to: regionsValue{&c.Preferred},
			help: "regions in which the leader shall stand, the best first, the same on each voter; empty is anywhere"},
		{key: "regions.return_after", to: durationValue{&c.ReturnAfter, time.Second, 24 * time.Hour},
			help: "how long a voter of a better region must have kept up before it gets the lead; 20 times as long after a transfer"},
		{key: "regions.fence_after", to: optionalDuration{durationValue{&c.FenceAfter, time.Second, 20 * time.Second}},
			help: "a leader that the other regions have not answered for so long refuses writes, the same on each member; 0 is never"},
		{key: "regions.compress", to: boolValue{&c.Compress}, help: "compress what this node sends to members in other regions"},
		{key: "regions.bytes_per_second", to: sizeValue{&c.BytesPerSecond, 0, unbounded},
			help: "what this node sends to each other region, at least 256KiB; heartbeats and voters count but never wait; 0 is no limit"},
		{key: "regions.placement", to: placementValue{listValue{&c.Placement}},
			help: "region=prefix: a region that is named keeps in files only the segments with keys of its prefixes"},
	}
}

const (
	maxRegionBytes = 63 // as package raft has it
	maxRegions     = 64 // in a list: one for each member
)

// optionalDuration is a duration within its bounds, or 0.
type optionalDuration struct{ durationValue }

func (v optionalDuration) set(s string) bool {
	return v.durationValue.set(s) || durationValue{p: v.p}.set(s)
}
func (v optionalDuration) want() string { return v.durationValue.want() + ", or 0" }

// regionValue is the name of a region, or empty. Letter case makes no other region.
type regionValue struct{ p *string }

func (v regionValue) set(s string) bool {
	s = strings.ToLower(strings.TrimSpace(s))
	if len(s) > maxRegionBytes || strings.Trim(s, "abcdefghijklmnopqrstuvwxyz0123456789-_.") != "" {
		return false
	}
	*v.p = s
	return true
}
func (v regionValue) text() string { return *v.p }
func (v regionValue) want() string {
	return "a name such as eu-west, of at most 63 letters a to z, digits, dashes, dots and underscores"
}
func (v regionValue) accepts(t any) bool { return isString(t) }

// regionsValue is a list of regions, in which none stands twice.
type regionsValue struct{ p *[]string }

func (v regionsValue) set(s string) bool {
	var list []string
	if !(listValue{&list}).set(s) || len(list) > maxRegions {
		return false
	}
	for i := range list {
		if !(regionValue{&list[i]}).set(list[i]) || list[i] == "" || slices.Contains(list[:i], list[i]) {
			return false
		}
	}
	*v.p = list
	return true
}
func (v regionsValue) text() string { return strings.Join(*v.p, ",") }
func (v regionsValue) want() string {
	return `a list of regions such as "eu-west,us-east", each of them once`
}
func (v regionsValue) accepts(t any) bool { return isList(t) }
