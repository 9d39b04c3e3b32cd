package fsck

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/scribe-ledger/scribe/vfs"
)

// Severity is the severity of a finding.
type Severity string

const (
	// Damage is corruption: data is lost, or a node would reject it or serve it incorrectly.
	Damage Severity = "damage"
	// Unreadable means that a read failed, so the data's state is unknown.
	Unreadable Severity = "unreadable"
	// Notice is informational.
	Notice Severity = "notice"
)

// Kinds of findings. These values are stable and meant for programs.
const (
	KindIdentity       = "identity"        // IDENTITY is missing, corrupt, or another node's
	KindManifest       = "manifest"        // MANIFEST is missing, corrupt or inconsistent
	KindSegmentMissing = "segment_missing" // listed but missing
	KindSegmentSize    = "segment_size"    // the size differs from the manifest
	KindSegmentDamaged = "segment_damaged" // corrupt or inconsistent contents
	KindSegmentWrong   = "segment_wrong"   // intact, but different from the manifest
	KindSegmentRecord  = "segment_record"  // different from the ledger's own record
	KindLedgerTree     = "ledger_tree"     // ledger tree nodes or roots do not match the entries
	KindLog            = "log"             // a log file is corrupt, missing or another node's
	KindLogEntry       = "log_entry"       // a log entry holds no valid command
	KindLogGap         = "log_gap"         // the log does not continue where the manifest ends
	KindNotChecked     = "not_checked"     // skipped because of another finding
	KindForeign        = "foreign"         // a file that is not part of the ledger
	KindLeftOver       = "left_over"       // a file left by a crash or no longer needed
	KindNote           = "note"            // something that the next start will do
	KindUnreadable     = "unreadable"      // could not be read
	KindSegmentHash    = "segment_hash"    // an object with correct entries but the wrong SHA-256
	KindPointer        = "pointer"         // the pointer to the newest publication is missing or corrupt
	KindStale          = "stale"           // a pointer refers to an older publication
	// a checkpoint is missing, corrupt, or does not match the entries
	KindCheckpoint = "checkpoint"
	KindTile       = "tile" // a tile is missing or does not match the entries
	// the archive does not continue the checkpoint of the last incremental check
	KindHistory = "history"
	// a backup lacks subject keys that its values need
	KindSubjectKeys = "subject_keys"
	maxFindings     = 1000
	remedySegment   = "start the node if it is a cluster member: it replaces the file automatically; " +
		"otherwise restore the file of the same name from a backup (segments are immutable)"
	remedyLog = "restore the file from a backup of this same node; in a cluster, remove the member and " +
		"rejoin it with an empty directory; never delete the file"
	remedyManifest  = "restore the file from a backup; in a cluster, remove the member and rejoin it with an empty directory"
	remedyDirectory = "restore the whole directory from a backup; in a cluster, remove the member and rejoin " +
		"it with an empty directory"
)

// Finding is one problem or notice.
type Finding struct {
	Severity Severity `json:"severity"`
	Kind     string   `json:"kind"`
	File     string   `json:"file"` // path relative to the data directory, or object name
	Offset   int64    `json:"offset"`
	Section  string   `json:"section,omitempty"` // section of the segment file that contains the offset
	Problem  string   `json:"problem"`
	Lost     string   `json:"lost,omitempty"` // what can no longer be read; empty if no loss is known
	Do       string   `json:"do,omitempty"`
}

// Report is the result of a check.
type Report struct {
	Dir       string `json:"dir"`
	Clean     bool   `json:"clean"` // nothing is corrupt or unreadable
	Damaged   int    `json:"damage"`
	Notices   int    `json:"notices"`
	Unread    int    `json:"unreadable"`
	Omitted   int    `json:"omitted"` // findings beyond the first 1,000, which are only counted
	NodeID    uint64 `json:"node_id"`
	ClusterID string `json:"cluster_id"`
	Entries   uint64 `json:"entries"` // in segments
	// ledger root computed from those entries; empty if it could not be computed
	Root     string        `json:"root,omitempty"`
	Checked  Checked       `json:"checked"`
	Log      LogState      `json:"log"`
	Archive  *ArchiveState `json:"archive,omitempty"` // set by CheckBucket
	Findings []Finding     `json:"findings"`

	Incremental *Coverage `json:"incremental,omitempty"` // set by CheckIncrementally
}

// ArchiveState summarizes a bucket's contents.
type ArchiveState struct {
	Objects        int    `json:"objects"`
	Origin         string `json:"origin,omitempty"`
	Version        uint64 `json:"version"`            // publication version; 0 if unknown
	Manifest       string `json:"manifest,omitempty"` // the reference manifest
	Manifests      int    `json:"manifests"`          // number read
	Checkpoints    int    `json:"checkpoints"`
	CheckpointSize uint64 `json:"checkpoint_size"` // of the newest checkpoint
	CheckpointRoot string `json:"checkpoint_root,omitempty"`
}

// Checked counts the items that were checked.
type Checked struct {
	Segments   int    `json:"segments"`
	LogFiles   int    `json:"log_files"`
	Entries    uint64 `json:"entries"` // segment entries read and rehashed
	LogEntries uint64 `json:"log_entries"`
	Tiles      int    `json:"tiles,omitempty"` // only for a bucket
	Bytes      int64  `json:"bytes"`
}

// LogState summarizes the log.
type LogState struct {
	First  uint64 `json:"first"`
	Last   uint64 `json:"last"`
	Term   uint64 `json:"term"`
	Commit uint64 `json:"commit"`
	Tail   string `json:"tail"` // clean, old bytes or torn; none of these is corruption
}

// lockReport acquires c.guard, if there is one, and returns a function that releases it.
func (c *checker) lockReport() (release func()) {
	if c.guard == nil {
		return func() {}
	}
	c.guard.Lock()
	return c.guard.Unlock
}

func (c *checker) addFinding(f Finding) {
	f.File = c.relativePath(f.File)
	if c.revise != nil {
		revised, isKept := c.revise(f)
		if !isKept {
			return
		}
		f = revised
	}

	defer c.lockReport()()
	r := c.report
	switch f.Severity {
	case Damage:
		r.Damaged++
	case Unreadable:
		r.Unread++
	default:
		r.Notices++
	}
	if len(r.Findings) == maxFindings {
		r.Omitted++
		return
	}
	f.Problem = strings.ReplaceAll(f.Problem, c.opts.Dir+"/", "")
	r.Findings = append(r.Findings, f)
}

func (c *checker) addCorruption(kind, file string, offset int64, lost, do, problem string, args ...any) {
	f := Finding{Severity: Damage, Kind: kind, File: file, Offset: offset, Problem: fmt.Sprintf(problem, args...), Lost: lost, Do: do}
	// test kind first: other goroutines report tiles and must not read c.part
	if kind == KindSegmentDamaged && c.part != nil {
		f.Section = c.part(offset)
	}
	c.addFinding(f)
}

func (c *checker) addNotice(kind, file, do, problem string, args ...any) {
	c.addFinding(Finding{Severity: Notice, Kind: kind, File: file, Problem: fmt.Sprintf(problem, args...), Do: do})
}

// reportError reports an error from reading file, as corruption of the given kind or as unreadable.
func (c *checker) reportError(kind, file, lost, do string, err error) {
	if corrupt, ok := errors.AsType[*vfs.CorruptError](err); ok {
		c.addCorruption(kind, file, corrupt.Offset, lost, do, "%s", corrupt.Reason)
		return
	}
	c.addFinding(Finding{Severity: Unreadable, Kind: KindUnreadable, File: file, Problem: err.Error(),
		Do: "check the permissions and the kernel log for disk errors, then run the check again"})
}

func (c *checker) relativePath(file string) string {
	if rest, ok := strings.CutPrefix(file, c.opts.Dir+"/"); ok {
		return rest
	}
	return file
}

func (c *checker) path(parts ...string) string {
	return path.Join(append([]string{c.opts.Dir}, parts...)...)
}
