package inspect

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
)

// identityJSON says whose a data directory is.
type identityJSON struct {
	Kind      string   `json:"kind"` // identity
	Dir       string   `json:"dir"`
	NodeID    uint64   `json:"node_id"`
	ClusterID string   `json:"cluster_id"`
	LedgerID  string   `json:"ledger_id,omitempty"` // where the cluster was restored or recovered: of the data
	Former    []string `json:"former_clusters,omitempty"`
	Instance  string   `json:"instance"`
	Founders  []string `json:"founders"`
}

// founderJSON says how far a directory is that has no identity yet.
type founderJSON struct {
	Kind      string `json:"kind"` // founder
	Dir       string `json:"dir"`
	Instance  string `json:"instance"`
	ClusterID string `json:"cluster_id,omitempty"` // that the founders have agreed on
}

// founder shows the record of a founding that is not over.
func (in *inspection) founder(dir string) error {
	r, err := bootstrap.ReadRecord(in.FS, dir)
	switch {
	case err != nil:
		return in.corrupt(err)
	case in.JSON && r != nil:
		return in.print(founderJSON{"founder", dir, fmt.Sprintf("%016x", r.Instance), r.Cluster})
	case in.JSON:
		return nil
	case r == nil:
		in.row("identity", "is not there")
	case r.Agreed == nil:
		in.row("founder", "instance %016x; the founders have not agreed on a cluster yet", r.Instance)
	default:
		in.row("founder", "instance %016x; the founders have agreed on cluster %s, which has not begun here", r.Instance, r.Cluster)
	}
	return in.out.Err
}

// directoryJSON describes a data directory; its identity, manifest and log follow as documents of their own.
type directoryJSON struct {
	Kind  string   `json:"kind"` // directory
	Dir   string   `json:"dir"`
	InUse bool     `json:"in_use"`
	Names []string `json:"names"`
}

// directory shows the parts of a data directory one after the other.
func (in *inspection) directory(dir string) error {
	names, err := in.FS.List(dir)
	if err != nil {
		return err
	}
	used, err := in.locked(dir)
	if err != nil {
		return err
	}
	if in.JSON {
		err = in.print(directoryJSON{Kind: "directory", Dir: dir, InUse: used, Names: list(names)})
	} else {
		in.row("directory", "%s", humanize.Key(dir))
		if used {
			in.row("in use", "by a node: this is the state of the moment")
		}
	}
	if err != nil {
		return err
	}
	if err := in.identity(dir); err != nil {
		return err
	}
	for _, part := range []struct {
		name string
		show func(string) error
	}{
		{"MANIFEST", in.manifest},
		{"wal", func(dir string) error { return in.log(dir, "") }},
	} {
		if !in.JSON {
			in.out.Printf("\n")
		}
		err := part.show(path.Join(dir, part.name))
		switch {
		case errors.Is(err, fs.ErrNotExist):
			if !in.JSON {
				in.row(part.name, "is not there")
			}
		case errors.Is(err, errLimit):
		case err != nil:
			return err
		}
	}
	if !in.Entries && !in.Blocks {
		return nil
	}
	return in.allSegments(path.Join(dir, "segments"))
}

// allSegments shows every segment file of a directory, listed in the manifest or not.
func (in *inspection) allSegments(dir string) error {
	names, err := in.FS.List(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if path.Ext(name) != ".seg" {
			continue
		}
		if !in.JSON {
			in.out.Printf("\n")
		}
		in.listed = 0
		if err := in.segment(path.Join(dir, name)); err != nil && !errors.Is(err, errLimit) {
			return err
		}
	}
	return nil
}

func (in *inspection) identity(dir string) error {
	id, err := identity.Read(in.FS, dir)
	if err != nil {
		return in.corrupt(err)
	}
	if id == nil {
		return in.founder(dir)
	}
	doc := identityJSON{Kind: "identity", Dir: dir, NodeID: id.NodeID, ClusterID: id.ClusterID,
		Instance: fmt.Sprintf("%016x", uint64(id.Instance)), Founders: []string{}, Former: id.Former()}
	if id.LedgerID() != id.ClusterID {
		doc.LedgerID = id.LedgerID()
	}
	for _, f := range id.Founders() {
		doc.Founders = append(doc.Founders, fmt.Sprintf("%d=%s", f.NodeID, f.RaftAddr))
	}
	if in.JSON {
		return in.print(doc)
	}
	in.row("identity", "node %d of cluster %s, instance %s", doc.NodeID, doc.ClusterID, doc.Instance)
	switch {
	case len(doc.Former) > 0:
		in.row("ledger", "%s: the cluster was recovered out of %s", humanize.Key(doc.LedgerID), doc.Former[len(doc.Former)-1])
	case doc.LedgerID != "":
		in.row("ledger", "%s: the cluster was restored from its archive", humanize.Key(doc.LedgerID))
	}
	for _, f := range doc.Founders {
		in.row("founder", "%s", humanize.Key(f))
	}
	return in.out.Err
}
