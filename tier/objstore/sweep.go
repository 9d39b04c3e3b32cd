package objstore

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// ErrSwept means that a reader of an archive needs an object that a newer publication has superseded,
// and that has been deleted since. The store works, and the archive is intact. Package archive
// decides when that is the case.
var ErrSwept = errors.New("the read was overtaken by a newer publication of the archive")

// SweepOptions configures Sweep. Zero values select the defaults.
type SweepOptions struct {
	// Keep reports whether a segment object may still be needed, because the ledger state or a
	// published manifest references it or this process is uploading it. It is called just before
	// the object would be deleted. It is required.
	Keep func(name string) bool
	// Instead is called for an object for which Keep returned false. It returns the object that
	// superseded that one, or "" if there is none. The old object is deleted only when its
	// replacement is also older than Age, which gives the old object's readers that long to switch.
	// Instead is optional.
	Instead func(name string) string
	// Known returns how long a replacement object has been known to be recorded, since the object's
	// own timestamp may be from the start of its upload. If nil, only the timestamp is used.
	Known func(name string) time.Duration
	// Held reports whether a segment object that is otherwise due for deletion must be kept for
	// now. It is the last check before the deletion. It is optional.
	Held func(o Object) bool
	// HeldManifest is like Held, for a manifest.
	HeldManifest func(o Object) bool
	// Published is the size of the published tree. The caller must have read that size from the
	// archive, and must own the archive. Manifests of smaller trees may be deleted. If Published is
	// 0, no manifest is deleted.
	Published uint64
	// Uploading reports whether this process is uploading key. While Uploading returns true, no
	// upload of that key is aborted, regardless of age. It is optional.
	Uploading func(key string) bool
	// Age is the minimum age, by the store's clock, of anything deleted. It must exceed the time
	// from an object's creation until Keep knows about it. The default is 1 h.
	Age time.Duration
	// Pages limits the list requests per call, each of up to MaxListed entries. The default is 16.
	Pages int
	// StoreTime, if set, is a time that the store's clock has passed. Sweep then measures ages from
	// it, and writes no object to read that clock.
	StoreTime time.Time
	// Nonce names the object used to read the store's clock. The default is random.
	Nonce func() uint64
	// Now is the local clock, used only to measure elapsed time. The default is the system clock.
	Now func() time.Time
}

// SweepCursor is the position of a sweep. The zero value starts a sweep, and after Done the next
// call starts another. It need not be persisted, since restarting a sweep only costs extra
// listings.
type SweepCursor struct {
	stage       int
	after       string // last key listed
	afterUpload Upload
	clock       clockReading
}

// clockReading pairs a reading of the store's clock with the local time. If the store does not
// allow deleting the clock object, the reading is reused for clockReadingTTL.
type clockReading struct{ store, local time.Time }

const clockReadingTTL = 24 * time.Hour

// SweepResult summarizes one call to Sweep.
type SweepResult struct {
	Listed  int // objects and uploads
	Deleted int // objects, excluding tiles
	Bytes   int64
	Locked  int // unneeded objects, excluding tiles, that are under retention; this is normal
	Foreign int // objects under segments/ with non-segment names, which are left alone
	Aborted int // uploads
	Failed  int // objects and uploads skipped because of store errors
	Done    bool
}

// Sweep stages.
const (
	sweepSegments = iota
	sweepManifests
	sweepScratch
	sweepUploads
	sweepDone
)

// Sweep garbage-collects unneeded segment objects, superseded manifests, preflight scratch objects
// and abandoned uploads. It resumes from the cursor and processes at most opts.Pages pages. Items
// that fail are skipped until the next sweep, and the first such error is returned at the end.
// After StoreFails consecutive temporary errors it returns immediately, with the cursor past the
// failed items. Only the uploading node may sweep.
func Sweep(ctx context.Context, store Store, opts SweepOptions, at *SweepCursor) (SweepResult, error) {
	opts.Age = cmp.Or(opts.Age, time.Hour)
	opts.Pages = cmp.Or(opts.Pages, 16)
	if opts.Nonce == nil {
		opts.Nonce = rand.Uint64
	}
	if opts.Now == nil {
		opts.Now = time.Now
	}
	s := sweep{store: store, opts: opts, at: at, aged: make(map[string]bool)}
	if at.stage == sweepDone {
		*at = SweepCursor{clock: at.clock}
	}
	now, err := s.storeTime(ctx)
	if err != nil {
		return s.result, fmt.Errorf("read the store's clock: %w", err)
	}
	s.cutoff = now.Add(-opts.Age)
	for page := 0; page < opts.Pages && at.stage != sweepDone && err == nil; page++ {
		switch at.stage {
		case sweepSegments:
			err = s.sweepObjectPage(ctx, SegmentPrefix, s.isGarbageSegment)
		case sweepManifests:
			err = s.sweepManifestPage(ctx)
		case sweepScratch:
			err = s.sweepObjectPage(ctx, ScratchPrefix, isProbe)
		case sweepUploads:
			err = s.sweepUploadPage(ctx)
		}
	}
	s.result.Done = at.stage == sweepDone
	return s.result, cmp.Or(err, s.firstErr)
}

type sweep struct {
	store    Store
	opts     SweepOptions
	at       *SweepCursor
	cutoff   time.Time       // anything older may be deleted
	aged     map[string]bool // whether each replacement object is older than Age
	firstErr error           // first error among the skipped items
	failures int             // consecutive temporary errors
	result   SweepResult
}

// recordOutcome records the result for one object or upload. It returns an error, which ends the
// call, if the store itself appears to be failing.
func (s *sweep) recordOutcome(ctx context.Context, err error) error {
	if err == nil {
		s.failures = 0
		return nil
	}
	if ctx.Err() != nil {
		return err
	}
	s.result.Failed++
	s.firstErr = cmp.Or(s.firstErr, err)
	after, again := Temporary(err)
	if again {
		s.failures++
	}
	if after > 0 || s.failures >= StoreFails {
		return err
	}
	return nil
}

// storeTime reads the store's clock from a temporary object, so that ages do not depend on node
// clocks.
func (s *sweep) storeTime(ctx context.Context) (time.Time, error) {
	if !s.opts.StoreTime.IsZero() {
		return s.opts.StoreTime, nil
	}
	if c := s.at.clock; !c.store.IsZero() {
		if passed := s.opts.Now().Sub(c.local); 0 <= passed && passed < clockReadingTTL {
			return c.store.Add(passed), nil
		}
		s.at.clock = clockReading{}
	}
	nonce := s.opts.Nonce()
	var b [8]byte
	for i := range b {
		b[i] = byte(nonce >> (8 * i))
	}
	name := ScratchPrefix + "clock-" + hex.EncodeToString(b[:])
	if _, err := s.store.Put(ctx, name, BytesBody([]byte("clock\n")), PutOptions{}); err != nil {
		return time.Time{}, err
	}
	o, err := s.store.Head(ctx, name)
	if err != nil {
		return time.Time{}, err
	}
	err = s.store.Delete(ctx, name)
	if errors.Is(err, ErrLocked) { // the bucket has a default retention
		s.at.clock, err = clockReading{o.Modified, s.opts.Now()}, nil
	}
	return o.Modified, err
}

// isProbe reports whether an object under ScratchPrefix is the ledger's. An archive can fill a bucket,
// in which people use that common name for their own data.
func isProbe(_ context.Context, name string) (bool, error) { return probeName.MatchString(name), nil }

// sweepObjectPage sweeps one page of the objects under prefix, advancing the cursor after each
// object.
func (s *sweep) sweepObjectPage(ctx context.Context, prefix string,
	unneeded func(ctx context.Context, name string) (bool, error)) error {
	page, err := s.store.List(ctx, prefix, s.at.after, 0)
	if err != nil {
		return err
	}
	for _, o := range page.Objects {
		s.result.Listed++
		s.at.after = o.Key
		if !o.Modified.Before(s.cutoff) || !strings.HasPrefix(o.Key, prefix) {
			continue
		}
		garbage, err := unneeded(ctx, o.Key)
		if err == nil && garbage && !s.isHeld(o) {
			err = s.deleteObject(ctx, o)
		}
		if err = s.recordOutcome(ctx, err); err != nil {
			return err
		}
	}
	s.at.after = page.Next
	if page.Next == "" {
		s.at.stage++
	}
	return nil
}

func (s *sweep) isHeld(o Object) bool {
	return s.at.stage == sweepSegments && s.opts.Held != nil && s.opts.Held(o)
}

// deleteObject deletes an object unless it is under retention.
func (s *sweep) deleteObject(ctx context.Context, o Object) error {
	err := s.store.Delete(ctx, o.Key)
	switch {
	case errors.Is(err, ErrLocked):
		s.result.Locked++
		return nil
	case err == nil:
		s.result.Deleted++
		s.result.Bytes += o.Size
	}
	return err
}

func (s *sweep) isGarbageSegment(ctx context.Context, name string) (bool, error) {
	if _, err := ParseSegmentName(name); err != nil {
		s.result.Foreign++
		return false, nil
	}
	if s.opts.Keep(name) {
		return false, nil
	}
	instead := ""
	if s.opts.Instead != nil {
		instead = s.opts.Instead(name)
	}
	if instead == "" {
		return true, nil
	}
	aged, cached := s.aged[instead]
	if cached {
		return aged, nil
	}
	switch o, err := s.store.Head(ctx, instead); {
	case err == nil:
		aged = o.Modified.Before(s.cutoff)
		if s.opts.Known != nil && s.opts.Known(instead) < s.opts.Age {
			aged = false
		}
	case !errors.Is(err, ErrNotFound): // if the replacement is missing, keep the only copy
		return false, err
	}
	s.aged[instead] = aged
	return aged, nil
}

// sweepUploadPage sweeps one page of uploads across all prefixes.
func (s *sweep) sweepUploadPage(ctx context.Context) error {
	page, err := s.store.Uploads(ctx, "", s.at.afterUpload, 0)
	if err != nil {
		return err
	}
	for _, u := range page.Uploads {
		s.result.Listed++
		s.at.afterUpload = u
		if !u.Started.Before(s.cutoff) || (s.opts.Uploading != nil && s.opts.Uploading(u.Key)) {
			continue
		}
		err := s.store.AbortUpload(ctx, u)
		if err == nil {
			s.result.Aborted++
		}
		if err = s.recordOutcome(ctx, err); err != nil {
			return err
		}
	}
	if !page.More || len(page.Uploads) == 0 {
		s.at.stage++
	}
	return nil
}
