package node

import (
	"fmt"
	"path"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/vfs"
)

// A want of file descriptors is waited out like a full disk. Work that fails at an open is tried again later. Work that cannot be left
// half done waits where it is: the sync of a directory, the installation of a snapshot, the note of a rebuild. Writes that need a new
// log file are refused before they enter the log.

const (
	// logDescriptors is what a new log file needs: one for itself, and one for the sync of its directory.
	logDescriptors = 2

	noDescriptors = "too many open files: close idle connections, or raise the limit " +
		"(ulimit -n, LimitNOFILE, fs.file-max)"
)

// descriptors is what this node knows of its file descriptors.
type descriptors struct {
	short atomic.Bool // an open has failed, and the keeper has found none free since
	waits atomic.Bool // the directory is open; until then a shortage fails the start, which nothing could interrupt
}

// probeDescriptors returns an error when a new log file would find no file descriptors.
func (n *Node) probeDescriptors() error {
	for range logDescriptors {
		f, err := n.opts.FS.Open(path.Join(n.opts.Dir, identity.FileName))
		if vfs.IsNoDescriptor(err) {
			return err
		}
		if err == nil {
			defer f.Close()
		}
	}
	return nil
}

// noteDescriptors notes an open that found no file descriptor, or with nil that there are some.
func (n *Node) noteDescriptors(err error) {
	switch was := n.descriptors.short.Swap(err != nil); {
	case err != nil && !was:
		n.opts.Logger.Error(noDescriptors, "error", err)
	case err == nil && was:
		n.opts.Logger.Info("files can be opened again")
	}
}

// admitDescriptors refuses a batch that needs a new log file while none can be opened.
func (n *Node) admitDescriptors(size, count int) *nodeapi.Unavailable {
	if n.logNeeds(size, count) <= n.log.Rest() {
		return nil
	}
	err := n.probeDescriptors()
	if err == nil {
		return nil
	}
	n.noteDescriptors(err)
	return &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Detail: n.descriptorFault()}
}

// descriptorFault names the node, because a leader's refusal reaches clients through other members.
func (n *Node) descriptorFault() string {
	return fmt.Sprintf("node %d has %s", n.opts.NodeID, noDescriptors)
}

// awaitDescriptor is the node's vfs.Wait. It gives up when the node is closed.
func (n *Node) awaitDescriptor(err error) (again bool) {
	if !n.descriptors.waits.Load() {
		return false
	}
	n.noteDescriptors(err)
	if wait := n.opts.AwaitDescriptor; wait != nil {
		return wait(err)
	}
	select {
	case <-n.stop:
		return false
	case <-time.After(spaceRetry):
		return true
	}
}

// withDescriptors repeats work until it finds the file descriptors that it needs.
func (n *Node) withDescriptors(work func() error) error {
	return vfs.Wait(n.awaitDescriptor).Retry(work)
}

// waitingFS is the file system whose opens wait for a file descriptor.
func (n *Node) waitingFS() vfs.FS { return vfs.RetryOpens(n.opts.FS, n.awaitDescriptor) }
