package node

import (
	"errors"
	"path"
	"strings"
	"sync"

	"github.com/scribe-ledger/scribe/internal/cluster/catchup"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/vfs"
)

// segmentRepairer schedules the repair of corrupt segment files. It is safe for concurrent use.
//
// A read that hits corruption returns an error, and the node keeps running while the copier fetches
// the whole file from another member. The state is still trusted. Only corruption that is found
// while applying an entry fails the node, which then rebuilds at its next start.
type segmentRepairer struct {
	opts *Options

	mu     sync.Mutex
	copier *catchup.Copier // guarded by mu; nil until setCopier is called
	// Guarded by mu; problems by segment ID, found before there was a copier.
	early map[string]string
}

// reportCorruption schedules a repair if err reports a corrupt segment file.
func (r *segmentRepairer) reportCorruption(err error) {
	var corrupt *vfs.CorruptError
	if !errors.As(err, &corrupt) || path.Base(path.Dir(corrupt.File)) != identity.SegmentDir {
		return
	}
	r.opts.Logger.Error("found a corrupt segment", "error", err)
	id, problem := strings.TrimSuffix(path.Base(corrupt.File), path.Ext(corrupt.File)), nodeapi.Line(corrupt.Error())
	r.mu.Lock()
	c := r.copier
	if c == nil {
		if r.early == nil {
			r.early = make(map[string]string)
		}
		r.early[id] = problem
	}
	r.mu.Unlock()
	if c != nil {
		c.Repair(id, problem)
	}
}

// setCopier makes c repair the segments that have been reported so far, and all later ones.
func (r *segmentRepairer) setCopier(c *catchup.Copier) {
	r.mu.Lock()
	r.copier = c
	found := r.early
	r.early = nil
	r.mu.Unlock()
	for id, problem := range found {
		c.Repair(id, problem)
	}
}
