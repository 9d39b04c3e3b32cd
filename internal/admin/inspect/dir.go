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

// identityJSON describes a data directory's identity.
type identityJSON struct {
	Kind      string   `json:"kind"` // identity
	Dir       string   `json:"dir"`
	NodeID    uint64   `json:"node_id"`
	ClusterID string   `json:"cluster_id"`
	LedgerID  string   `json:"ledger_id,omitempty"` // set if the cluster was restored or recovered
	Former    []string `json:"former_clusters,omitempty"`
	Instance  string   `json:"instance"`
	Founders  []string `json:"founders"`
}

// bootstrapJSON describes the bootstrap progress of a directory that has no identity yet.
type bootstrapJSON struct {
	Kind      string `json:"kind"` // founder
	Dir       string `json:"dir"`
	Instance  string `json:"instance"`
	ClusterID string `json:"cluster_id,omitempty"` // agreed by the initial members
}

// showBootstrap prints the record of an unfinished bootstrap.
func (in *inspection) showBootstrap(dir string) error {
	r, err := bootstrap.ReadRecord(in.FS, dir)
	switch {
	case err != nil:
		return in.reportIfCorrupt(err)
	case in.JSON && r != nil:
		return in.printJSON(bootstrapJSON{"founder", dir, fmt.Sprintf("%016x", r.Instance), r.Cluster})
	case in.JSON:
		return nil
	case r == nil:
		in.printRow("identity", "is not there")
	case r.Agreed == nil:
		in.printRow("founder", "instance %016x; the initial members have not agreed on a cluster yet", r.Instance)
	default:
		in.printRow("founder", "instance %016x; the initial members have agreed on cluster %s, which has not started on this node", r.Instance, r.Cluster)
	}
	return in.out.Err
}

// directoryJSON describes a data directory. Its identity, manifest and log follow as separate
// documents.
type directoryJSON struct {
	Kind  string   `json:"kind"` // directory
	Dir   string   `json:"dir"`
	InUse bool     `json:"in_use"`
	Names []string `json:"names"`
}

// showDirectory prints each part of a data directory.
func (in *inspection) showDirectory(dir string) error {
	names, err := in.FS.List(dir)
	if err != nil {
		return err
	}
	used, err := in.isLocked(dir)
	if err != nil {
		return err
	}
	if in.JSON {
		err = in.printJSON(directoryJSON{Kind: "directory", Dir: dir, InUse: used, Names: nonNilList(names)})
	} else {
		in.printRow("directory", "%s", humanize.Key(dir))
		if used {
			in.printRow("in use", "by a node, so the contents may change")
		}
	}
	if err != nil {
		return err
	}
	if err := in.showIdentity(dir); err != nil {
		return err
	}
	for _, part := range []struct {
		name string
		show func(string) error
	}{
		{"MANIFEST", in.showManifest},
		{"wal", func(dir string) error { return in.showLog(dir, "") }},
	} {
		if !in.JSON {
			in.out.Printf("\n")
		}
		err := part.show(path.Join(dir, part.name))
		switch {
		case errors.Is(err, fs.ErrNotExist):
			if !in.JSON {
				in.printRow(part.name, "is not there")
			}
		case errors.Is(err, errLimit):
		case err != nil:
			return err
		}
	}
	if !in.Entries && !in.Blocks {
		return nil
	}
	return in.showAllSegments(path.Join(dir, "segments"))
}

// showAllSegments prints every segment file in a directory, whether or not the manifest lists it.
func (in *inspection) showAllSegments(dir string) error {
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
		if err := in.showSegment(path.Join(dir, name)); err != nil && !errors.Is(err, errLimit) {
			return err
		}
	}
	return nil
}

func (in *inspection) showIdentity(dir string) error {
	id, err := identity.Read(in.FS, dir)
	if err != nil {
		return in.reportIfCorrupt(err)
	}
	if id == nil {
		return in.showBootstrap(dir)
	}
	doc := identityJSON{Kind: "identity", Dir: dir, NodeID: id.NodeID, ClusterID: id.ClusterID,
		Instance: fmt.Sprintf("%016x", uint64(id.Instance)), Founders: []string{}, Former: id.Former()}
	if id.LedgerID() != id.ClusterID {
		doc.LedgerID = id.LedgerID()
	}
	for _, f := range id.InitialMembers() {
		doc.Founders = append(doc.Founders, fmt.Sprintf("%d=%s", f.NodeID, f.RaftAddr))
	}
	if in.JSON {
		return in.printJSON(doc)
	}
	in.printRow("identity", "node %d of cluster %s, instance %s", doc.NodeID, doc.ClusterID, doc.Instance)
	switch {
	case len(doc.Former) > 0:
		in.printRow("ledger", "%s: the cluster was recovered from %s", humanize.Key(doc.LedgerID), doc.Former[len(doc.Former)-1])
	case doc.LedgerID != "":
		in.printRow("ledger", "%s: the cluster was restored from its archive", humanize.Key(doc.LedgerID))
	}
	for _, f := range doc.Founders {
		in.printRow("founder", "%s", humanize.Key(f))
	}
	return in.out.Err
}
