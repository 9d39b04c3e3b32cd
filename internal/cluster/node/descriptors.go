package node

import (
	"fmt"
	"path"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// logDescriptors is the number of descriptors that a new log file needs: one for the file and
	// one to sync its directory.
	logDescriptors = 2

	tooManyOpenFiles = "too many open files: close idle connections, or raise the limit " +
		"(ulimit -n, LimitNOFILE, fs.file-max)"
)

// descriptorMonitor tracks whether the process has run out of file descriptors. It is safe for
// concurrent use.
//
// The node treats this condition like a full disk. Work that fails to open a file is retried later.
// Work that cannot be left incomplete blocks until a descriptor is available: syncing a directory,
// installing a snapshot and writing the rebuild marker. Writes that need a new log file are
// rejected before they enter the log.
type descriptorMonitor struct {
	opts      *Options
	lifecycle *lifecycle

	exhausted atomic.Bool // an open has failed, and no later probe has succeeded
	// Set once Open is done; a wait during Open could not be interrupted, so Open fails instead.
	canWait atomic.Bool
}

// probe returns an error if there are not enough file descriptors for a new log file.
func (d *descriptorMonitor) probe() error {
	for range logDescriptors {
		f, err := d.opts.FS.Open(path.Join(d.opts.Dir, identity.FileName))
		if vfs.IsNoDescriptor(err) {
			return err
		}
		if err == nil {
			defer f.Close()
		}
	}
	return nil
}

// record records the result of an attempt to open a file. A non-nil err indicates a lack of
// descriptors, and nil indicates that descriptors are available.
func (d *descriptorMonitor) record(err error) {
	switch was := d.exhausted.Swap(err != nil); {
	case err != nil && !was:
		d.opts.Logger.Error(tooManyOpenFiles, "error", err)
	case err == nil && was:
		d.opts.Logger.Info("files can be opened again")
	}
}

// describeFault returns the message for exhausted descriptors. It names the node, because a
// leader's rejection reaches clients through other members.
func (d *descriptorMonitor) describeFault() string {
	return fmt.Sprintf("node %d has %s", d.opts.NodeID, tooManyOpenFiles)
}

// wait is the node's vfs.Wait. It gives up when the node is closed.
func (d *descriptorMonitor) wait(err error) (again bool) {
	if !d.canWait.Load() {
		return false
	}
	d.record(err)
	if wait := d.opts.AwaitDescriptor; wait != nil {
		return wait(err)
	}
	select {
	case <-d.lifecycle.stop:
		return false
	case <-time.After(spaceRetry):
		return true
	}
}

// retry repeats work until it no longer fails for lack of file descriptors.
func (d *descriptorMonitor) retry(work func() error) error {
	return vfs.Wait(d.wait).Retry(work)
}

// waitingFS returns a file system whose open calls wait for a file descriptor.
func (d *descriptorMonitor) waitingFS() vfs.FS { return vfs.RetryOpens(d.opts.FS, d.wait) }
