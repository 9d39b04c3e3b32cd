package fsck

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/wal"
)

// commands holds the segment records and root checks from the log's committed entries.
type commands struct {
	all      []loggedCommand // candidates, which may still be truncated, by ascending index
	recorded []tlog.Descriptor
	checks   []ledgerRoot
}

// loggedCommand is a segment record, a root check, or a command that cannot be decoded.
type loggedCommand struct {
	index  uint64
	file   string
	offset int64
	desc   *tlog.Descriptor
	check  *ledger.RootCheck
	bad    error
}

// checkLog reads the log.
func (c *checker) checkLog() error {
	dir := c.path(logDir)
	o := wal.InspectOptions{FS: c.opts.FS, Dir: dir, Progress: c.advanceProgress, Visit: c.visitRecord}
	if owner, err := c.identity.LogOwner(); err == nil && c.hasID {
		o.Owner = &owner
	}
	const lost = "every entry that was not in segments yet, and the votes and entries that this node promised the others"
	in, err := wal.Inspect(o)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		c.addCorruption(KindLog, dir, 0, lost, remedyLog, "the log's directory is missing")
		return nil
	case c.ctx.Err() != nil:
		return c.ctx.Err()
	case err != nil:
		c.reportError(KindLog, dir, lost, remedyLog, err)
		return nil
	}
	c.log = in
	for _, name := range in.Foreign {
		c.reportStray(c.path(logDir, name))
	}
	for i := range in.Faults {
		f := &in.Faults[i]
		if f.Err != nil {
			c.reportError(KindLog, f.File, "", remedyLog, f.Err)
			continue
		}
		lost := ""
		if f.FirstLost > 0 {
			lost = fmt.Sprintf("the log's entries %d to %d", f.FirstLost, f.LastLost)
		}
		c.addCorruption(KindLog, f.File, f.Offset, lost, remedyLog, "%s", f.Reason)
	}
	if len(in.Files) == 0 && len(in.Faults) == 0 {
		c.addCorruption(KindLog, dir, 0, lost, remedyLog, "the log has no files")
	}
	r := c.report
	r.Checked.LogFiles = len(in.Files)
	for _, f := range in.Files {
		r.Checked.LogEntries += f.Entries
	}
	r.Log = LogState{First: in.First, Last: in.Last, Term: in.Hard.Term, Commit: in.Hard.Commit, Tail: in.Tail.String()}
	c.collectCommitted()
	return nil
}

// visitRecord processes one log record.
func (c *checker) visitRecord(r *wal.Record) error {
	if err := c.ctx.Err(); err != nil || r.Type != "entry" || r.Torn {
		return err
	}
	all := c.commands.all
	for len(all) > 0 && all[len(all)-1].index >= r.Index { // the entry overwrites them (Raft §5.3)
		all = all[:len(all)-1]
	}
	cmd := loggedCommand{index: r.Index, file: r.File, offset: r.Offset}
	switch r.Kind {
	case raft.EntryNormal:
		var info command.Info
		info, cmd.bad = command.Describe(r.Data)
		if cmd.bad == nil {
			cmd.desc, cmd.check = info.Recorded, info.Check
		}
	case raft.EntryMembers:
		_, cmd.bad = raft.ParseMembership(r.Data)
	case raft.EntryNoop:
	default:
		cmd.bad = fmt.Errorf("entry of kind %d", r.Kind)
	}
	if (cmd.desc != nil || cmd.check != nil || cmd.bad != nil) && len(all) < maxCommands {
		all = append(all, cmd)
	}
	c.commands.all = all
	return nil
}

// maxCommands limits the number of commands kept. A 64 GiB log has a few thousand.
const maxCommands = 1 << 20

// collectCommitted reports undecodable commands and keeps the committed ones.
func (c *checker) collectCommitted() {
	for _, cmd := range c.commands.all {
		switch {
		case cmd.bad != nil:
			c.addCorruption(KindLogEntry, cmd.file, cmd.offset, fmt.Sprintf("the log's entry %d", cmd.index), remedyLog,
				"entry %d has a valid checksum but no valid command: %v", cmd.index, cmd.bad)
		case cmd.index > c.log.Hard.Commit:
		case cmd.desc != nil:
			c.commands.recorded = append(c.commands.recorded, *cmd.desc)
		default:
			c.commands.checks = append(c.commands.checks, ledgerRoot{size: cmd.check.Size, index: cmd.index, root: cmd.check.Root})
		}
	}
	c.commands.all = nil
}

// compareLog checks the log against the manifest. Replay must be able to start right after the
// manifest's Raft index.
func (c *checker) compareLog() error {
	in, state := c.log, c.state
	if in == nil || state == nil || len(in.Files) == 0 || c.rebuild {
		return nil
	}
	file, applied := c.path(manifestName), state.AppliedIndex
	gone := func(from, to uint64) string { return fmt.Sprintf("the log's entries %d to %d", from, to) }
	switch term, held := in.Term(applied); {
	case c.installMarked: // the next start resets the log to the snapshot, whatever it holds
	case in.First > applied+1 && applied == 0:
		c.addCorruption(KindLogGap, file, 0, "which segments the ledger has, and "+gone(1, in.First-1), remedyManifest,
			"the file is missing, and the log begins at entry %d", in.First)
	case in.First > applied+1:
		c.addCorruption(KindLogGap, file, 0, gone(applied+1, in.First-1), "restore a newer manifest, with its segments",
			"the manifest is older than the log: it ends at raft index %d, but the log begins at %d", applied, in.First)
	case in.Last < applied && len(in.Faults) == 0:
		c.addCorruption(KindLogGap, c.path(logDir), 0, "the votes and entries that this node has since promised to the other members", remedyLog,
			"the log ends at entry %d, but the manifest is at %d: the newest log files are missing", in.Last, applied)
	case held && term != state.AppliedTerm:
		c.addCorruption(KindLogGap, file, 0, "", remedyDirectory,
			"the manifest is at entry %d of term %d, but that entry has term %d in the log: they do not belong together", applied,
			state.AppliedTerm, term)
	}
	return nil
}
