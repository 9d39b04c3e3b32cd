package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/vfs"
)

// checkConfig runs the startup checks that config.Load does not run. It writes no files, binds no
// ports and at most resolves their names, so it is safe to run next to a live node.
func checkConfig(c config.Config) error {
	return cmp.Or(checkPaths(c), checkReadLogIsSeparate(c), checkFiles(c), checkKeyStore(c), checkJoin(c),
		checkNewLedger(c), checkLastCheckpointDir(c), checkLocalLimit(c), checkPorts(c))
}

// createsEmptyLedger reports whether the node is certain to bootstrap a ledger without entries.
func createsEmptyLedger(c config.Config) bool {
	getsLedgerElsewhere := c.Archive.ReadOnly || c.Archive.RestoreFrom != "" || c.Cluster.Join != "" || c.Seeks()
	if getsLedgerElsewhere {
		return false
	}
	cluster, err := identity.ClusterOf(vfs.NewOS(), c.Node.DataDir)
	return err == nil && cluster == "" // opening the node explains an error
}

// checkNewLedger rejects the settings which show that the operator expects an existing ledger, if the node
// would create an empty one instead. A later start accepts them, because they have done their work by then.
func checkNewLedger(c config.Config) error {
	var key, remedy string
	switch {
	case c.Cluster.Learner:
		key, remedy = "cluster.learner", "set cluster.join"
	case c.Archive.RestoreKeysFrom != "":
		key, remedy = "archive.restore_keys_from", "set archive.restore_from"
	case c.Signing.LastCheckpoint != "":
		key, remedy = "signing.last_checkpoint", "set archive.restore_from or correct node.data_dir"
	}
	if key == "" || !createsEmptyLedger(c) {
		return nil
	}
	return &config.Error{Source: "configuration", Key: key,
		Problem: "has no effect, because this node would create a new, empty ledger; " + remedy + ", or remove this setting"}
}

// checkLastCheckpointDir returns an error if the node could not record that it has used
// signing.last_checkpoint.
func checkLastCheckpointDir(c config.Config) error {
	if c.Signing.LastCheckpoint == "" {
		return nil
	}
	if err := checkWritable(filepath.Dir(c.Signing.LastCheckpoint)); err != nil {
		return &config.Error{Source: "configuration", Key: "signing.last_checkpoint", Problem: fmt.Sprintf(
			"cannot record the checkpoint's use beside the file, which keeps a later restore from signing a fork: %v; "+
				"move the file to a writable directory, or remove this setting if the ledger has started with it before", err)}
	}
	return nil
}

// checkPaths checks that the paths the node writes to are writable.
func checkPaths(c config.Config) error {
	if c.Archive.ReadOnly {
		c.Node.DataDir = "" // a reader needs no data directory
	}
	for _, p := range []struct {
		key, name, kind string
		is              func(fs.FileMode) bool
	}{
		{"node.data_dir", c.Node.DataDir, "directory", fs.FileMode.IsDir},
		{"log.file", c.Log.File, "file", func(m fs.FileMode) bool { return !m.IsDir() }},
		{"access.audit_file", c.Access.AuditFile, "regular file", fs.FileMode.IsRegular},
		{"access.read_log_file", c.Access.ReadLogFile, "regular file", fs.FileMode.IsRegular},
	} {
		if p.name == "" {
			continue
		}
		err := checkWritable(p.name)
		if info, serr := os.Stat(p.name); serr == nil && !p.is(info.Mode()) {
			err = fmt.Errorf("%s is not a %s", p.name, p.kind)
		}
		if err != nil {
			return &config.Error{Source: "configuration", Key: p.key, Problem: fmt.Sprintf("cannot be written: %v; specify a writable %s", err, p.kind)}
		}
	}
	return nil
}

// checkWritable returns an error if name can be neither written nor created.
func checkWritable(name string) error {
	err := unix.Access(name, unix.W_OK)
	if parent := filepath.Dir(name); errors.Is(err, fs.ErrNotExist) && parent != name {
		return checkWritable(parent)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// checkJoin validates the join settings by building the clients that startup would use.
func checkJoin(c config.Config) error {
	if c.Cluster.Join == "" {
		return nil
	}
	if others, err := joinContacts(c); err != nil || len(others) > 0 || c.Seeks() {
		return err
	}
	if cluster, err := identity.ClusterOf(vfs.NewOS(), c.Node.DataDir); err == nil && cluster == "" {
		return selfJoinError()
	}
	return nil
}

func selfJoinError() error {
	return &config.Error{Source: "configuration", Key: "cluster.join", Problem: "names this node itself; specify a member of the cluster to join"}
}

// warnOfWeakSync logs a warning if acknowledged writes may not survive power loss.
func (p *process) warnOfWeakSync() {
	if dir := p.config.Node.DataDir; !vfs.NewOS().SyncReachesDisk(dir) {
		p.logs.Warn("file system does not support F_FULLFSYNC, so power loss may lose acknowledged writes; "+
			"put node.data_dir on a local disk",
			"dir", dir)
	}
}
