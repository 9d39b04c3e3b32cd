package node

import (
	"cmp"
	"errors"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/scribe-ledger/scribe/internal/cluster/catchup"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/vfs"
)

// A read that meets damage in a segment's file answers so, and the node has the file repaired while it goes on: the whole
// file comes from another member. The state is not in doubt: only Apply, which must look into segments too, ends the node,
// to be rebuilt at the next start.

// earlyDamage holds the segments that a merge found damaged before the node was open.
type earlyDamage struct {
	mu    sync.Mutex // guards found, and Node.copier until that is set
	found map[string]string
}

// segmentDamaged has a damaged file repaired. For any goroutine.
func (n *Node) segmentDamaged(err error) {
	var corrupt *vfs.CorruptError
	if !errors.As(err, &corrupt) || path.Base(path.Dir(corrupt.File)) != identity.SegmentDir {
		return
	}
	n.opts.Logger.Error("a segment is damaged", "error", err)
	id, problem := strings.TrimSuffix(path.Base(corrupt.File), path.Ext(corrupt.File)), nodeapi.Line(corrupt.Error())
	e := &n.early
	e.mu.Lock()
	c := n.copier
	if c == nil {
		if e.found == nil {
			e.found = make(map[string]string)
		}
		e.found[id] = problem
	}
	e.mu.Unlock()
	if c != nil {
		c.Repair(id, problem)
	}
}

// setCopier has c repair what is found damaged from now on, and what was found before.
func (n *Node) setCopier(c *catchup.Copier) {
	n.early.mu.Lock()
	n.copier = c
	found := n.early.found
	n.early.found = nil
	n.early.mu.Unlock()
	for id, problem := range found {
		c.Repair(id, problem)
	}
}

// maxDamaged is how many Status tells of.
const maxDamaged = 100

// damagedNow lists what is bad of the segments, by segment. Objects are known to the leader alone.
func (n *Node) damagedNow() []nodeapi.Damage {
	var out []nodeapi.Damage
	if c := n.copier; c != nil {
		for id, problem := range c.Damaged() {
			out = append(out, nodeapi.Damage{Segment: id, What: "file", Problem: problem})
		}
	}
	out = n.tier.Damaged(out)
	slices.SortFunc(out, func(a, b nodeapi.Damage) int {
		return cmp.Or(strings.Compare(a.Segment, b.Segment), strings.Compare(a.What, b.What))
	})
	return out[:min(len(out), maxDamaged)]
}
