package sim

import (
	"errors"
	"path"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// Options configures OpenStack. FS and Dir are required. OpenStack sets FS, Dir, ClusterID and
// Manual in the nested options.
type Options struct {
	FS     vfs.FS
	Dir    string
	WAL    wal.Options
	Ledger ledger.Options
	Clock  *Clock // defaults to a new Clock

	// Proposed is called for every command that enters the log, in log order, before it is written.
	Proposed func(Proposal)
	// Applied is called with the result of each applied command, at the point where a client would
	// receive its response.
	Applied func(at raft.Position, r ledger.Result)
}

// A Proposal is a command that is about to enter the log.
type Proposal struct {
	Write *ledger.Command // nil for maintenance commands
	Data  []byte          // encoded as in the log
	Time  int64           // timestamp in microseconds
}

// A Clock advances by one microsecond each time it is read.
type Clock struct{ micros int64 }

// Now advances the clock and returns its value.
func (c *Clock) Now() int64 {
	c.micros++
	return c.micros
}

// A Stack is the storage of one node together with a single-voter Raft core that drives it. Each
// method does one unit of work, and calls may be interleaved freely. An error from Persist, Apply
// or Turn would stop a node, so only Close may follow. The stack remains usable after errors from
// Flush and Trim, as a node does.
type Stack struct {
	opts   Options
	log    *wal.Log
	ledger *ledger.Ledger
	core   *raft.Core

	writes    []raft.Ready                     // not yet durable
	committed []raft.Entry                     // not yet applied
	inFlight  map[ledger.MaintenanceKey]uint64 // log indexes of pending maintenance commands
	trimmed   uint64
}

const (
	nodeID    = 1
	clusterID = "000000000000000000000000000000c1"
)

// OpenStack opens or initializes a directory and campaigns. Run then makes the stack leader and
// replays the log after the last recorded seal.
func OpenStack(o Options) (*Stack, error) {
	if o.Clock == nil {
		o.Clock = &Clock{}
	}
	s := &Stack{opts: o, inFlight: make(map[ledger.MaintenanceKey]uint64)}
	if err := s.open(); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *Stack) open() error {
	o := &s.opts
	o.WAL.FS, o.WAL.Dir = o.FS, path.Join(o.Dir, "wal")
	var err error
	if s.log, err = wal.Open(o.WAL); err != nil {
		return err
	}
	o.Ledger.FS, o.Ledger.Dir, o.Ledger.ClusterID, o.Ledger.Manual = o.FS, o.Dir, clusterID, true
	o.Ledger.Now = func() time.Time { return time.UnixMicro(0) } // used only to time flushes for metrics
	if s.ledger, err = ledger.Open(o.Ledger); err != nil {
		return err
	}
	index, term, encoded := s.ledger.SealPoint()
	members, err := raft.NewMembership(raft.Member{ID: nodeID, Role: raft.Voter})
	if err != nil {
		return err
	}
	if len(encoded) > 0 {
		members, err = raft.ParseMembership(encoded)
		if err != nil {
			return err
		}
	}
	s.ledger.SetMembers(raft.AppendMembership(nil, members))
	cluster, err := raft.ParseClusterID(clusterID)
	if err != nil {
		return err
	}
	s.core, err = raft.New(raft.Config{ID: nodeID, ClusterID: cluster}, s.log.HardState(),
		raft.Snapshot{Index: index, Term: term, Members: members}, s.log)
	if err != nil {
		return err
	}
	return s.core.Campaign()
}

// Ledger returns the applied state.
func (s *Stack) Ledger() *ledger.Ledger { return s.ledger }

// Log returns the write-ahead log.
func (s *Stack) Log() *wal.Log { return s.log }

// Write proposes a client's command.
func (s *Stack) Write(cmd *ledger.Command) (raft.Position, error) {
	data, err := command.EncodeWrite(cmd)
	if err != nil {
		return raft.Position{}, err
	}
	return s.propose(cmd, data)
}

// Seal proposes to seal the active memtable, whatever its size.
func (s *Stack) Seal() (raft.Position, error) { return s.propose(nil, ledger.SealNow()) }

// Repeat proposes a command from another stack, keeping its timestamp.
func (s *Stack) Repeat(data []byte) error {
	_, err := s.core.Propose([][]byte{data})
	return err
}

func (s *Stack) propose(cmd *ledger.Command, data []byte) (raft.Position, error) {
	now := s.opts.Clock.Now()
	command.StampTime(data, now)
	at, err := s.core.Propose([][]byte{data})
	if err == nil && s.opts.Proposed != nil {
		s.opts.Proposed(Proposal{Write: cmd, Data: data, Time: now})
	}
	return at, err
}

// ProposeMaintenance proposes the ledger's maintenance commands that are not already in flight.
func (s *Stack) ProposeMaintenance() error {
	for _, w := range s.ledger.DueCommands(time.UnixMicro(0)) {
		if _, ok := s.inFlight[w.Key]; ok {
			continue
		}
		at, err := s.propose(nil, w.Data)
		if err != nil {
			return err
		}
		s.inFlight[w.Key] = at.Index
	}
	return nil
}

// Turn queues the core's pending work and reports whether there was any.
func (s *Stack) Turn() (bool, error) {
	if !s.core.HasReady() {
		return false, nil
	}
	rd, err := s.core.Ready()
	if err != nil {
		return false, err
	}
	if rd.HardState != nil || len(rd.Entries) > 0 {
		s.writes = append(s.writes, rd)
	}
	s.committed = append(s.committed, rd.Committed...)
	return true, nil
}

// Persist makes the queued writes durable as one batch.
func (s *Stack) Persist() (bool, error) {
	if len(s.writes) == 0 {
		return false, nil
	}
	var hard *raft.HardState
	var entries []raft.Entry
	for _, rd := range s.writes {
		if rd.HardState != nil {
			hard = rd.HardState
		}
		entries = append(entries, rd.Entries...)
	}
	if err := s.log.Append(hard, entries); err != nil {
		return false, err
	}
	number := s.writes[len(s.writes)-1].Number
	s.writes = nil
	return true, s.core.Advance(raft.Progress{Persisted: number})
}

// Apply applies the oldest committed entry.
func (s *Stack) Apply() (bool, error) {
	if len(s.committed) == 0 {
		return false, nil
	}
	e := s.committed[0]
	s.committed = s.committed[1:]
	if e.Kind == raft.EntryNormal {
		r, err := s.ledger.Apply(e.Index, e.Term, e.Data)
		if err != nil {
			return false, err
		}
		if s.opts.Applied != nil {
			s.opts.Applied(raft.Position{Index: e.Index, Term: e.Term}, r)
		}
	} else if e.Kind == raft.EntryMembers {
		s.ledger.SetMembers(e.Data)
	}
	for key, at := range s.inFlight {
		if at == e.Index {
			delete(s.inFlight, key)
		}
	}
	return true, s.core.Advance(raft.Progress{Applied: e.Index})
}

// Run calls Turn, Persist and Apply until none has work left.
func (s *Stack) Run() error {
	for {
		worked := false
		for _, step := range []func() (bool, error){s.Turn, s.Persist, s.Apply} {
			did, err := step()
			if err != nil {
				return err
			}
			worked = worked || did
		}
		if !worked {
			return nil
		}
	}
}

// Flush runs one flush step.
func (s *Stack) Flush() (bool, error) { return s.ledger.FlushStep() }

// Compact runs one compaction step.
func (s *Stack) Compact() (bool, error) { return s.ledger.CompactStep() }

// Trim drops log files that the ledger no longer needs.
func (s *Stack) Trim() (bool, error) {
	index, term, encoded := s.ledger.SealPoint()
	if index == s.trimmed {
		return false, nil
	}
	members, err := raft.ParseMembership(encoded)
	if err != nil {
		return false, err
	}
	if err := s.core.Compact(raft.Snapshot{Index: index, Term: term, Members: members}); err != nil {
		return false, err
	}
	if err := s.log.Trim(index); err != nil {
		return false, err
	}
	s.trimmed = index
	return true, nil
}

// Prepare preallocates the next log file.
func (s *Stack) Prepare() error { return s.log.Prepare() }

// Settle runs all work to completion: every sealed memtable is recorded and in the manifest, and
// the log is fully trimmed.
func (s *Stack) Settle() error {
	for {
		if err := s.Run(); err != nil {
			return err
		}
		if err := s.ProposeMaintenance(); err != nil {
			return err
		}
		flushed, err := s.Flush()
		if err != nil {
			return err
		}
		compacted, err := s.Compact()
		if err != nil {
			return err
		}
		trimmed, err := s.Trim()
		if err != nil {
			return err
		}
		if !flushed && !compacted && !trimmed && !s.core.HasReady() {
			return nil
		}
	}
}

// Close closes the open files. It writes nothing except the log's closing record.
func (s *Stack) Close() error {
	var errs []error
	if s.ledger != nil {
		errs = append(errs, s.ledger.Close())
	}
	if s.log != nil {
		errs = append(errs, s.log.Close())
	}
	return errors.Join(errs...)
}
