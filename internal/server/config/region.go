package config

import (
	"slices"
	"strings"
	"time"
)

// Regions configures a ledger with members in several regions.
type Regions struct {
	Preferred   []string      // regions for the leader, most preferred first; empty means any
	ReturnAfter time.Duration // how long a preferred voter must keep up before it is made leader
	// how long a leader accepts writes without contact from other regions; 0 means no limit
	FenceAfter time.Duration

	Compress       bool     // compress traffic to other regions
	BytesPerSecond int64    // to each other region; 0 means no limit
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
			help: "regions in which the leader should run, in order of preference; must be the same on each voter; " +
				"empty means any region"},
		{key: "regions.return_after", to: durationValue{&c.ReturnAfter, time.Second, 24 * time.Hour},
			help: "time that a voter in a more preferred region must stay caught up before it becomes leader; " +
				"a manual leadership transfer multiplies this time by 20"},
		{key: "regions.fence_after", to: optionalDuration{durationValue{&c.FenceAfter, time.Second, 20 * time.Second}},
			help: "time without a response from the other regions after which the leader rejects writes; " +
				"must be the same on each member; 0 disables fencing"},
		{key: "regions.compress", to: boolValue{&c.Compress}, help: "compress traffic to members in other regions"},
		{key: "regions.bytes_per_second", to: sizeValue{&c.BytesPerSecond, 0, unbounded},
			help: "rate limit for traffic to each remote region; at least 256KiB, or 0 for no limit; " +
				"heartbeats and traffic to voters count toward the limit but are never delayed"},
		{key: "regions.placement", to: placementValue{listValue{&c.Placement}},
			help: "key prefixes that each region stores locally; a listed region keeps only the segments that " +
				"contain keys under its prefixes"},
	}
}

const (
	maxRegionBytes = 63 // matches package raft
	maxRegions     = 64 // per list: one for each member
)

// optionalDuration is a duration within its bounds, or 0.
type optionalDuration struct{ durationValue }

func (v optionalDuration) setText(s string) bool {
	return v.durationValue.setText(s) || durationValue{p: v.p}.setText(s)
}
func (v optionalDuration) describeValid() string { return v.durationValue.describeValid() + ", or 0" }

// regionValue is a case-insensitive region name, or empty.
type regionValue struct{ p *string }

func (v regionValue) setText(s string) bool {
	s = strings.ToLower(strings.TrimSpace(s))
	if len(s) > maxRegionBytes || strings.Trim(s, "abcdefghijklmnopqrstuvwxyz0123456789-_.") != "" {
		return false
	}
	*v.p = s
	return true
}
func (v regionValue) formatText() string { return *v.p }
func (v regionValue) describeValid() string {
	return "a name such as eu-west, of at most 63 letters a to z, digits, dashes, dots and underscores"
}
func (v regionValue) acceptsType(t any) bool { return isString(t) }

// regionsValue is a list of distinct regions.
type regionsValue struct{ p *[]string }

func (v regionsValue) setText(s string) bool {
	var list []string
	if !(listValue{&list}).setText(s) || len(list) > maxRegions {
		return false
	}
	for i := range list {
		if !(regionValue{&list[i]}).setText(list[i]) || list[i] == "" || slices.Contains(list[:i], list[i]) {
			return false
		}
	}
	*v.p = list
	return true
}
func (v regionsValue) formatText() string { return strings.Join(*v.p, ",") }
func (v regionsValue) describeValid() string {
	return `a list of distinct regions such as "eu-west,us-east"`
}
func (v regionsValue) acceptsType(t any) bool { return isList(t) }
