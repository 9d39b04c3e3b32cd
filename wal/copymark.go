package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/scribe-ledger/scribe/vfs"
)

// The copy mark is a text file that keeps a supervisor from restarting the node in a copy that has
// replaced its log. It is written by path, and the original can return to that path at any moment.
// The mark therefore quotes the end of the original's last durable batch, and applies only to a log
// that has the same owner and lacks those bytes.
const (
	copyMarkName     = "REPLACED"
	maxCopyMarkBytes = 4096

	// copyMarkFormat is the first line: cluster, node, log file, offset, and the bytes there.
	copyMarkFormat = "%s %d %s %d %x\n"
	copyMarkGuide  = "docs/runbook.md#a-copy-has-replaced-the-data-directory"
)

// markCopy durably marks the directory at the log's path as a copy that lacks the last batch of f.
// A failure is only logged, because the log must be poisoned regardless.
func (l *Log) markCopy(f *logFile) {
	// A second caller waits here, so that it cannot end the process before the mark is durable.
	l.markCopyOnce.Do(func() {
		if err := l.writeCopyMark(f); err != nil {
			l.opts.Logger.Error("failed to mark the copy, so a restart will not reject it; "+replacedAdvice,
				"dir", l.opts.Dir, "error", err)
		}
	})
}

func (l *Log) writeCopyMark(f *logFile) error {
	at, own, err := l.readLastBatchEnd(f)
	if err != nil {
		return err
	}

	text := fmt.Appendf(nil, copyMarkFormat, l.owner.Cluster, l.owner.Node, logName(f.hdr.id), at, own)
	text = fmt.Appendf(text, "This copy replaced the log of a running node, and lacks its last writes. See %s\n", copyMarkGuide)
	return vfs.WriteFileAtomic(l.opts.FS, l.opts.Dir, copyMarkName, text)
}

// checkCopyMark returns an error unless the directory's mark was meant for another directory.
func (l *Log) checkCopyMark() error {
	name := path.Join(l.opts.Dir, copyMarkName)
	text, err := vfs.ReadFile(l.opts.FS, name, maxCopyMarkBytes)
	if err != nil {
		return fmt.Errorf("wal: read the mark of a copy: %w", err)
	}
	rejection := fmt.Errorf("wal: the log in %s is a copy that replaced the original while the node was running, and lacks "+
		"writes that the node may have acknowledged; move the original back. If the original is lost, replace this member. "+
		"If no other member has the ledger, stop the service, delete %s, and run scribe recover --from-copy (%s)",
		l.opts.Dir, name, copyMarkGuide)

	var (
		cluster, file string
		node          uint64
		at            int64
		quoted        []byte
	)
	if _, err := fmt.Sscanf(string(text), copyMarkFormat, &cluster, &node, &file, &at, &quoted); err != nil {
		// Without the quotation, nothing shows that this is the original.
		return rejection
	}

	isOtherOwner := cluster != l.opts.Owner.Cluster.String() || node != l.opts.Owner.Node
	if isOtherOwner && !l.opts.Adopt {
		// Another member's log is no copy. If Options.Owner is merely wrong, checkOwner rejects it.
		return nil
	}

	isOriginal, err := l.hasBytesAt(path.Join(l.opts.Dir, file), at, quoted)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("wal: compare the log with %s: %w", name, err)
	}
	if !isOriginal {
		return rejection
	}
	return nil
}

// removeCopyMark removes a mark that checkCopyMark has accepted. If the mark stayed, it would reject
// the original once the quoted file is trimmed.
func (l *Log) removeCopyMark() error {
	if err := l.opts.FS.Remove(path.Join(l.opts.Dir, copyMarkName)); err != nil {
		return fmt.Errorf("wal: remove the mark of a copy: %w", err)
	}
	if err := l.opts.FS.SyncDir(l.opts.Dir); err != nil {
		return fmt.Errorf("wal: sync %s: %w", l.opts.Dir, err)
	}
	return nil
}
