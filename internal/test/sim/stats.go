package sim

import (
	"fmt"
	"strings"
	"time"
)

// Stats holds the counters of one or more runs.
type Stats struct {
	Simulated   time.Duration
	Events      uint64
	Frames      uint64 // message, request and bulk frames sent
	Faults      [classes]uint64
	Operations  [opUncertain + 1]uint64 // by outcome
	Reached     [mechanisms]uint64
	Unknown     uint64 // attempts without a response
	Rejected    uint64 // attempts that were definitely rejected
	NoSpace     uint64 // rejections for lack of disk space
	Waits       uint64 // steps that found no space for the log or a snapshot
	Elections   uint64 // nodes that became leader
	Terms       uint64 // terms with a leader
	Entries     uint64 // Raft entries applied
	Starts      uint64 // process starts
	Failures    uint64 // process exits caused by an injected fault
	Installs    uint64 // snapshots installed by running nodes
	Rebuilds    uint64 // rebuilds of corrupt nodes
	Segments    uint64 // segments on one node at the end
	Compactions uint64 // recorded compactions
	Absorbed    uint64 // records that replace in-memory trees
	Checked     uint64 // operations checked by porcupine
	KeyChanges  uint64 // acknowledged access key changes
	Signed      uint64 // distinct checkpoints served
	QuorumLost  uint64 // clusters that ended without a majority of their initial members

	// Object store counters.
	Requests    uint64 // requests that reached the store
	Evictions   uint64 // local files evicted
	ColdReads   uint64 // client reads that accessed the store
	Unavailable uint64 // reads and conditional writes that failed because of the store
	Published   uint64 // states published
	Swept       uint64 // unreferenced objects deleted
	Repairs     uint64 // objects deleted to be uploaded again
	Restored    uint64 // entries restored from the archive at the end
}

// Add adds the counters of another run.
func (s *Stats) Add(o Stats) {
	s.Simulated += o.Simulated
	for i := range s.Faults {
		s.Faults[i] += o.Faults[i]
	}
	for i := range s.Operations {
		s.Operations[i] += o.Operations[i]
	}
	for i := range s.Reached {
		s.Reached[i] += o.Reached[i]
	}
	for _, x := range [...]struct {
		to  *uint64
		add uint64
	}{
		{&s.Events, o.Events}, {&s.Frames, o.Frames}, {&s.Unknown, o.Unknown}, {&s.Rejected, o.Rejected},
		{&s.NoSpace, o.NoSpace}, {&s.Waits, o.Waits},
		{&s.Elections, o.Elections}, {&s.Terms, o.Terms}, {&s.Entries, o.Entries}, {&s.Starts, o.Starts},
		{&s.Failures, o.Failures}, {&s.Rebuilds, o.Rebuilds}, {&s.Installs, o.Installs}, {&s.Segments, o.Segments}, {&s.Compactions, o.Compactions}, {&s.Absorbed, o.Absorbed}, {&s.Checked, o.Checked}, {&s.QuorumLost, o.QuorumLost}, {&s.KeyChanges, o.KeyChanges}, {&s.Signed, o.Signed},
		{&s.Requests, o.Requests}, {&s.Evictions, o.Evictions}, {&s.ColdReads, o.ColdReads}, {&s.Unavailable, o.Unavailable},
		{&s.Published, o.Published}, {&s.Swept, o.Swept}, {&s.Repairs, o.Repairs}, {&s.Restored, o.Restored},
	} {
		*x.to += x.add
	}
}

// TotalFaults returns the number of injected faults of all classes.
func (s *Stats) TotalFaults() (n uint64) {
	for _, f := range s.Faults {
		n += f
	}
	return n
}

// Unreached returns the mechanisms that a suite of so many seeds should have reached, but has not.
func (s *Stats) Unreached(seeds int) (unreached []Mechanism) {
	for m := range mechanisms {
		if seeds >= FullSuiteSeeds && s.Reached[m] == 0 {
			unreached = append(unreached, m)
		}
	}
	return unreached
}

// String returns a multi-line report.
func (s *Stats) String() string {
	var b strings.Builder
	seconds := max(s.Simulated.Seconds(), 1e-9)
	fmt.Fprintf(&b, "%.0f simulated seconds, %d events, %d frames\n", seconds, s.Events, s.Frames)
	fmt.Fprintf(&b, "%d faults, %.0f a second:", s.TotalFaults(), float64(s.TotalFaults())/seconds)
	for c := range classes {
		if s.Faults[c] > 0 {
			fmt.Fprintf(&b, " %d %s,", s.Faults[c], c)
		}
	}
	ops := s.Operations
	fmt.Fprintf(&b, "\n"+
		"%d operations succeeded, %d failed a condition, %d rejected, %d of unknown outcome; %d "+
		"attempts rejected, %d of them for lack of disk space, %d without a response\n", ops[opDone], ops[opNotMet], ops[opNotDone], ops[opUncertain], s.Rejected,
		s.NoSpace, s.Unknown)
	if s.NoSpace+s.Waits > 0 {
		fmt.Fprintf(&b, "%d steps without space for the log or a snapshot\n", s.Waits)
	}
	fmt.Fprintf(&b, "%d elections, %d terms with a leader, %d entries, %d starts, %d of them after a "+
		"failure, %d snapshots installed, %d states rebuilt, %d segments, %d compactions, %d "+
		"operations checked for linearizability", s.Elections, s.Terms, s.Entries, s.Starts,
		s.Failures, s.Installs, s.Rebuilds, s.Segments, s.Compactions, s.Checked)
	if s.Signed > 0 {
		fmt.Fprintf(&b, ", %d signed checkpoints", s.Signed)
	}
	if s.KeyChanges > 0 {
		fmt.Fprintf(&b, ", %d access key changes", s.KeyChanges)
	}
	if s.QuorumLost > 0 {
		fmt.Fprintf(&b, "\n%d clusters lost a majority of their initial members", s.QuorumLost)
	}
	if s.Requests > 0 {
		fmt.Fprintf(&b, "\n"+
			"%d object store requests, %d files evicted, %d cold reads, %d calls failed because of "+
			"the store, %d states published, %d objects swept, %d repaired, %d entries restored", s.Requests, s.Evictions, s.ColdReads,
			s.Unavailable, s.Published, s.Swept, s.Repairs, s.Restored)
	}
	b.WriteString("\nreached:")
	for m := range mechanisms {
		fmt.Fprintf(&b, " %d %s,", s.Reached[m], m)
	}
	return strings.TrimSuffix(b.String(), ",")
}
