package tier

import (
	"context"
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// In a versioned bucket, a lifecycle expiration or a plain delete hides an object behind a delete marker,
// even under Object Lock. The node only names the marker. It may lack the permission to remove it, and
// the rule that added the marker would add another.

// findMarkers returns the delete markers that explain why an object is missing, if there are any.
func (s *Scrubber) findMarkers(ctx context.Context, o manifest.Object, corruption *vfs.CorruptError) objstore.Markers {
	if s.daemon == nil || corruption.Reason != objstore.ReasonMissing {
		return objstore.Markers{}
	}
	finder, ok := s.daemon.unguarded.(objstore.MarkerFinder)
	if !ok {
		return objstore.Markers{}
	}
	markers, err := finder.FindMarkers(ctx, o.Name, int64(o.Bytes))
	if err != nil {
		s.log.Warn("cannot check whether a delete marker hides a missing object", "object", o.Name, "error", err)
	}
	return markers
}

// noteMarkers records the markers of an object, and reports whether they still hide it. They do not if the
// object was uploaded again.
func (s *Scrubber) noteMarkers(id string, markers objstore.Markers) (isHidden bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.corruptObjects[id]
	if b == nil {
		return false
	}
	b.markers = markers
	return markers.Command != ""
}

// describeMarkers explains a missing object and gives the remedy.
func describeMarkers(m objstore.Markers) string {
	return fmt.Sprintf("a delete marker (version id %s) hides the stored version; remove only the marker: %s",
		strings.Join(m.VersionIDs, ", "), m.Command)
}
