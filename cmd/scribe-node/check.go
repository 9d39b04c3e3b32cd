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

// checkConfig finds what a start would refuse beyond config.Load. It writes nothing, takes no port and asks nobody, so it may run
// beside the node.
func checkConfig(c config.Config) error { return cmp.Or(checkPaths(c), checkFiles(c), checkJoin(c)) }

// checkPaths looks at the places that the node writes to.
func checkPaths(c config.Config) error {
	if c.Archive.ReadOnly {
		c.Node.DataDir = "" // a reader does without
	}
	for _, p := range []struct {
		key, name, kind string
		is              func(fs.FileMode) bool
	}{
		{"node.data_dir", c.Node.DataDir, "directory", fs.FileMode.IsDir},
		{"log.file", c.Log.File, "file", func(m fs.FileMode) bool { return !m.IsDir() }},
		{"access.audit_file", c.Access.AuditFile, "regular file", fs.FileMode.IsRegular},
	} {
		if p.name == "" {
			continue
		}
		err := writable(p.name)
		if info, serr := os.Stat(p.name); serr == nil && !p.is(info.Mode()) {
			err = fmt.Errorf("%s is no %s", p.name, p.kind)
		}
		if err != nil {
			return &config.Error{Source: "configuration", Key: p.key, Problem: fmt.Sprintf("cannot be written: %v; name a %s that can", err, p.kind)}
		}
	}
	return nil
}

// writable says why name can be neither written nor made.
func writable(name string) error {
	err := unix.Access(name, unix.W_OK)
	if parent := filepath.Dir(name); errors.Is(err, fs.ErrNotExist) && parent != name {
		return writable(parent)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// checkJoin makes the client that a start would join with.
func checkJoin(c config.Config) error {
	if c.Cluster.Join == "" {
		return nil
	}
	if others, err := joinContacts(c); err != nil || len(others) > 0 || c.Seeks() {
		return err
	}
	if cluster, err := identity.ClusterOf(vfs.NewOS(), c.Node.DataDir); err == nil && cluster == "" {
		return joinsItself()
	}
	return nil
}

func joinsItself() error {
	return &config.Error{Source: "configuration", Key: "cluster.join", Problem: "names this node itself; name a member of the cluster to join"}
}

// warnOfWeakSync tells when acknowledged writes may not outlast a power cut.
func (p *process) warnOfWeakSync() {
	if dir := p.config.Node.DataDir; !vfs.NewOS().SyncReachesDisk(dir) {
		p.logs.Warn("this file system has no F_FULLFSYNC, so a power cut may lose acknowledged writes; put node.data_dir on a local disk",
			"dir", dir)
	}
}
