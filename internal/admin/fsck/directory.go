package fsck

import (
	"errors"
	"io/fs"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/discovery"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// checkDirectory reads the identity and the marker files, and reports files that do not belong in a
// data directory.
func (c *checker) checkDirectory() error {
	names, err := c.opts.FS.List(c.opts.Dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		switch name {
		case manifestName, identityName, lockName, installName, rebuildName, keysName, committedName, storeName, logDir, segmentDir,
			incomingDir, filterDir, extractDir, coldDir, cacheDir, keyStoreDir, discovery.StateName, signer.KeyFileName, signer.SourcesFileName:
		case identity.TailDir, identity.FormerDir, identity.AdminKeyName, identity.LocationName, identity.BackupTimeName, identity.PulseName:
		case ownership.MarkPrefix + string(ownership.Archive), ownership.MarkPrefix + string(ownership.Keys):
		case keybackup.StagedName:
			c.addNotice(KindNote, c.path(name), "start the node with its master key", "the subject keys of the backup are not in the key store yet")
		case keybackup.WithheldName:
		case identity.FailbackName:
			c.addNotice(KindIdentity, c.path(name), "start the node to finish it", "a failback was interrupted, so files may be missing")
		case bootstrap.RecordName:
			if _, err := bootstrap.ReadRecord(c.opts.FS, c.opts.Dir); err != nil {
				c.addNotice(KindIdentity, c.path(name), "remove it: the members already know each other", "the bootstrap record cannot be read: %v", err)
			}
		case damagedDir:
			c.reportQuarantined()
		default:
			c.reportStray(c.path(name))
		}
	}
	id, err := identity.Read(c.opts.FS, c.opts.Dir)
	if id != nil {
		c.identity, c.hasID = *id, true
	}
	file := c.path(identityName)
	var refused *identity.RefusedError
	switch {
	case errors.As(err, &refused) && refused.IsNewer:
		return err // this version cannot tell a newer format from corruption
	case refused != nil:
		c.addCorruption(KindIdentity, file, 0, "", "use the version that wrote it", "%s", refused.Reason)
	case err != nil:
		c.reportError(KindIdentity, file, "", "restore the file from a backup", err)
	case !c.hasID && c.isUninitialized():
		c.uninitialized = true
		c.noteUninitialized(names)
		return nil
	case !c.hasID:
		c.addCorruption(KindIdentity, file, 0, "the node's identity", "restore the file from a backup",
			"the file is missing, but the directory contains a ledger")
	}
	c.report.NodeID, c.report.ClusterID = c.identity.NodeID, c.identity.ClusterID
	if c.identity.Unfinished() {
		c.addNotice(KindNote, file, "start the node or run scribe recover again to finish it", "a recovery of this directory was interrupted")
	}
	c.readMarkers()
	return nil
}

// reportStray reports a file that does not belong in the directory.
func (c *checker) reportStray(file string) {
	if strings.HasSuffix(file, ".tmp") {
		c.addNotice(KindLeftOver, file, "nothing: the next start removes it", "a temporary file left by a process that exited")
		return
	}
	c.addNotice(KindForeign, file, "move it elsewhere unless you put it here on purpose", "it is not part of the ledger")
}

func (c *checker) reportQuarantined() {
	if names, err := c.opts.FS.List(c.path(damagedDir)); err == nil && len(names) > 0 {
		c.addNotice(KindLeftOver, c.path(damagedDir), "delete them after examining them",
			"%d files that were found corrupt or superseded and have been replaced", len(names))
	}
}

// readMarkers reads the marker files of operations that the next start must finish.
func (c *checker) readMarkers() {
	b, err := vfs.ReadFile(c.opts.FS, c.path(rebuildName), maxNoteBytes)
	switch {
	case err == nil:
		c.rebuild = true
		c.addNotice(KindNote, c.path(rebuildName), "start the node: it rebuilds its state from the other members",
			"the state cannot be trusted: %s", strings.TrimSpace(string(b)))
	case !errors.Is(err, fs.ErrNotExist):
		c.reportError(KindUnreadable, c.path(rebuildName), "", "", err)
	}
	note, ok, err := ledger.ReadInstallation(c.opts.FS, c.opts.Dir)
	if err != nil {
		c.reportError(KindManifest, c.path(installName), "", remedyDirectory, err)
	}
	if !ok || err != nil {
		return
	}
	c.installMarked = true
	encoded, err := vfs.ReadFile(c.opts.FS, c.path(incomingDir, manifestName), ledger.MaxSnapshotBytes)
	if err == nil && xxhash.Sum64(encoded) == note.Manifest {
		c.pending = note
		c.addNotice(KindNote, c.path(installName), "start the node to finish it", "a snapshot as of raft index %d is being installed",
			note.Index)
		return
	}
	c.addNotice(KindNote, c.path(installName), "start the node: it resets the log to that index", "a snapshot as of raft index %d was installed",
		note.Index)
}

// readState reads the current manifest, or the incoming one if a snapshot installation has been
// committed.
func (c *checker) readState() error {
	file := c.path(manifestName)
	if c.pending.Manifest != 0 {
		file = c.path(incomingDir, manifestName)
	}
	b, err := vfs.ReadFile(c.opts.FS, file, ledger.MaxSnapshotBytes)
	if errors.Is(err, fs.ErrNotExist) {
		// nothing was sealed yet, or compareLog finds a gap
		c.state = &manifest.State{ClusterID: c.identity.LedgerID()}
		return nil
	}
	if err != nil {
		c.reportError(KindManifest, file, "which segments the ledger has", remedyManifest, err)
		return nil
	}
	state, err := manifest.Decode(b)
	if at, ok := errors.AsType[*manifest.DecodeError](err); ok {
		c.addCorruption(KindManifest, file, at.Offset, "which segments the ledger has, and the state needed to restart", remedyManifest,
			"%s", at.Reason)
		return nil
	}
	if err != nil {
		return err
	}
	c.state = state
	c.report.Entries = state.TreeSize
	if c.hasID && state.ClusterID != c.identity.LedgerID() {
		c.addCorruption(KindManifest, file, 0, "", remedyManifest, "the manifest belongs to ledger %s, but %s says %s", state.ClusterID,
			identityName, c.identity.LedgerID())
	}
	c.checkOpaque(file)
	return nil
}

// checkOpaque decodes the parts of the manifest that manifest.Decode leaves opaque.
func (c *checker) checkOpaque(file string) {
	const lost = "the state needed to restart"
	if len(c.state.Members) > 0 {
		if _, err := raft.ParseMembership(c.state.Members); err != nil {
			c.addCorruption(KindManifest, file, 0, lost, remedyManifest, "invalid membership: %v", err)
		}
	}
	if _, err := manifest.CountKeyedWrites(c.state.Idempotency); err != nil {
		c.addCorruption(KindManifest, file, 0, lost, remedyManifest, "invalid idempotency window: %v", err)
	}
	if _, err := access.Decode(c.state.Access); err != nil {
		c.addCorruption(KindManifest, file, 0, "the access keys", remedyManifest, "invalid access key table: %v", err)
	}
	indexes, err := index.DecodeTable(c.state.Setting(index.Setting))
	if err == nil {
		err = indexes.DecodeSupplements(c.state.Setting(index.SupplementSetting))
	}
	if err != nil {
		c.addCorruption(KindManifest, file, 0, "the indexes", remedyManifest, "%v", err)
	}
	if _, err := erasure.DecodeState(c.state.Setting(erasure.Setting)); err != nil {
		c.addCorruption(KindManifest, file, 0, "the state of erasure", remedyManifest, "%v", err)
	}
	if _, err := erasure.DecodeRetention(c.state.Setting(erasure.RetentionSetting)); err != nil {
		c.addCorruption(KindManifest, file, 0, "the state of expiry", remedyManifest, "%v", err)
	}
	if _, err := accounts.DecodeTable(c.state.Setting(accounts.Setting)); err != nil {
		c.addCorruption(KindManifest, file, 0, "the account rules", remedyManifest, "%v", err)
	}
	if c.state.TreeSize == 0 {
		return
	}
	f, err := tlog.UnmarshalFrontier(c.state.Frontier)
	if err != nil {
		c.addCorruption(KindManifest, file, 0, lost, remedyManifest, "invalid ledger tree frontier: %v", err)
	} else if f.Size() != c.state.TreeSize {
		c.addCorruption(KindManifest, file, 0, lost, remedyManifest, "the manifest's frontier covers %d entries, but "+
			"its segments hold %d",
			f.Size(), c.state.TreeSize)
	}
}

// checkFiles reports files that do not belong in the segment and incoming directories.
func (c *checker) checkFiles() error {
	listed := make(map[string]bool)
	for _, s := range c.listedSegments() {
		listed[idOf(s)+segmentSuffix] = true
		if s.Object.Exists() && !c.fileExists(c.segmentFile(s)) {
			listed[idOf(s)+metaSuffix] = true
		}
	}
	names, err := c.opts.FS.List(c.path(segmentDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.reportError(KindUnreadable, c.path(segmentDir), "", "", err)
	}
	for _, name := range names {
		switch {
		case listed[name]:
		case isMeta(name):
			c.addNotice(KindLeftOver, c.path(segmentDir, name), "nothing: the next start removes it",
				"the meta tail of a segment that is not evicted")
		default:
			c.reportUnlisted(name)
		}
	}
	names, err = c.opts.FS.List(c.path(incomingDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.reportError(KindUnreadable, c.path(incomingDir), "", "", err)
	}
	for _, name := range names {
		id := strings.TrimSuffix(name, segmentSuffix)
		if _, _, err := tlog.ParseSegmentID(id); err == nil || isMeta(name) || name == manifestName || strings.HasSuffix(name, ".part") {
			continue
		}
		c.reportStray(c.path(incomingDir, name))
	}
	return nil
}

// reportUnlisted reports a file in the segment directory that the manifest does not list.
func (c *checker) reportUnlisted(name string) {
	file := c.path(segmentDir, name)
	id, isSegment := strings.CutSuffix(name, segmentSuffix)
	first, last, err := tlog.ParseSegmentID(id)
	switch {
	case !isSegment || err != nil:
		c.reportStray(file)
	case c.state == nil: // checkUnlisted has checked it
	case first >= c.state.TreeSize:
		c.addNotice(KindLeftOver, file, "nothing: the next start rebuilds it from the log if it belongs to the ledger",
			"a segment of entries %d to %d that the manifest does not list: built but not installed", first, last)
	case last < c.state.TreeSize:
		c.addNotice(KindLeftOver, file, "nothing: the listed segments hold the same entries",
			"a segment of entries %d to %d that the manifest does not list: an input or output of a compaction", first, last)
	default:
		c.addNotice(KindForeign, file, "move it elsewhere", "a segment of entries %d to %d, which is inconsistent with the segments that the manifest lists", first, last)
	}
}

// segmentFile returns the path of a listed segment's file, and metaFile that of its meta tail.
func (c *checker) segmentFile(s *manifest.Segment) string {
	return c.locateFile(idOf(s) + segmentSuffix)
}

func (c *checker) metaFile(s *manifest.Segment) string { return c.locateFile(idOf(s) + metaSuffix) }

func (c *checker) locateFile(name string) string {
	if c.pending.Manifest != 0 { // it may not have been moved yet
		if file := c.path(incomingDir, name); c.fileExists(file) {
			return file
		}
	}
	return c.path(segmentDir, name)
}

func (c *checker) listedSegments() []*manifest.Segment {
	if c.state == nil {
		return nil
	}
	out := make([]*manifest.Segment, len(c.state.Segments))
	for i := range c.state.Segments {
		out[i] = &c.state.Segments[i]
	}
	return out
}

func idOf(s *manifest.Segment) string { return tlog.SegmentID(s.FirstSeq, s.LastSeq) }
