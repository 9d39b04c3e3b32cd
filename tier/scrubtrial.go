package tier

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"time"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// trialValidity is how long a trial upload remains valid. Failed repairs are retried much sooner.
const trialValidity = time.Hour

// trialUpload uploads a file under a scratch name, reads it back and deletes it. This is not a
// complete test, because retention and storage class may differ for the real name.
func (s *Scrubber) trialUpload(ctx context.Context, file io.ReaderAt, r manifest.Recorded, pace pacer) error {
	now := s.host.Now()
	o := r.Object
	o.Name = fmt.Sprintf("%smend-%x-%x-%s", objstore.ScratchPrefix, s.host.NodeID, now.UnixNano(), path.Base(o.Name))
	s.setUploading(o.Name)
	defer s.setUploading("")
	body := objstore.Body{Bytes: file, Size: int64(o.Bytes), SHA256: o.SHA256}
	err := s.daemon.retry.Do(ctx, func(ctx context.Context) error {
		_, _, err := objstore.PutSame(ctx, s.store, o.Name, body, objstore.PutOptions{})
		return err
	})
	locked := false
	if err != nil {
		return fmt.Errorf("trial upload before deleting the object: %w", err)
	}
	var corruption *vfs.CorruptError
	corruption, err = s.readObject(ctx, o, pace)
	if corruption != nil {
		err = fmt.Errorf("the data read back differs from what was uploaded: %w", transferError(o.Name))
	}
	derr := s.store.Delete(ctx, o.Name) // on failure a sweep deletes it
	if locked = errors.Is(derr, objstore.ErrLocked); err == nil && !locked {
		err = derr
	}
	if err != nil {
		return fmt.Errorf("trial upload before deleting the object: %w", err)
	}
	s.updateCorrupt(r, func(b *corruptObject) { b.trialAt, b.locked = now, b.locked || locked })
	return nil
}

// hasTrialUpload reports whether a recent trial upload of the object succeeded. If a retention
// policy prevents deleting trial uploads, one success stays valid indefinitely.
func (s *Scrubber) hasTrialUpload(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.corruptObjects[id]
	return b != nil && (b.locked || (!b.trialAt.IsZero() && s.host.Now().Sub(b.trialAt) < trialValidity))
}

// setUploading sets the name of the object that a repair is uploading, or "". The caller must hold
// repairMu.
func (s *Scrubber) setUploading(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.uploading = name
}

// isUploading reports whether a repair is uploading this object, in which case a sweep must not
// abort the upload. It is safe for concurrent use.
func (s *Scrubber) isUploading(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return name != "" && s.uploading == name
}

// varyingCorruptionError returns the error for an object whose two reads showed different
// corruption. The parameter one is the earlier result, or nil if that is unknown.
func varyingCorruptionError(o manifest.Object, one, other *vfs.CorruptError) error {
	if one == nil {
		return fmt.Errorf("the object will be reread before it is deleted (%s): %w", other.Reason, transferError(o.Name))
	}
	return fmt.Errorf("two reads showed different corruption, so the data is being corrupted in transit (%s; %s): %w", one.Reason,
		other.Reason, transferError(o.Name))
}

// transferError returns the error for corruption in transit.
func transferError(name string) error {
	return &objstore.Error{Op: "get", Key: name, Temporary: true, Err: objstore.ErrMismatch}
}
