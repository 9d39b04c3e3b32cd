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

// trialValidity is how long a trial upload counts. Failed repairs are tried again much sooner.
const trialValidity = time.Hour

// trialUpload puts the bytes of a file under another name, reads them back, and deletes them. It does not test everything:
// the store's retention and storage class may treat the real name differently.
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
	if err == nil {
		var damage *vfs.CorruptError
		if damage, err = s.readObject(ctx, o, pace); damage != nil {
			err = fmt.Errorf("it does not come back as it went: %w", transferError(o.Name))
		}
		derr := s.store.Delete(ctx, o.Name) // if that fails a sweep deletes it
		if locked = errors.Is(derr, objstore.ErrLocked); err == nil && !locked {
			err = derr
		}
	}
	if err != nil {
		return fmt.Errorf("put its bytes under another name before it is deleted: %w", err)
	}
	s.updateDamaged(r, func(b *damagedObject) { b.trialAt, b.locked = now, b.locked || locked })
	return nil
}

// hasTrialUpload says whether the store has taken an object's bytes lately. Where a retention lock keeps each trial upload,
// one is enough.
func (s *Scrubber) hasTrialUpload(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.damagedObjects[id]
	return b != nil && (b.locked || !b.trialAt.IsZero() && s.host.Now().Sub(b.trialAt) < trialValidity)
}

// setUploading sets the name of the object that a repair is putting; empty for none. The caller holds repairMu.
func (s *Scrubber) setUploading(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.uploading = name
}

// isUploading says whether a repair is putting this object, so that a sweep must leave its upload alone. Any goroutine may
// call it.
func (s *Scrubber) isUploading(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return name != "" && s.uploading == name
}

// changingDamage is the error of an object that was read twice with different damage. With a nil first the earlier damage is
// not known.
func changingDamage(o manifest.Object, one, other *vfs.CorruptError) error {
	if one == nil {
		return fmt.Errorf("it is read again before it is deleted (%s): %w", other.Reason, transferError(o.Name))
	}
	return fmt.Errorf("it was read twice and damaged in different ways, so that happens on the way here (%s; %s): %w", one.Reason,
		other.Reason, transferError(o.Name))
}

// transferError says that bytes are damaged on the way to or from the store.
func transferError(name string) error {
	return &objstore.Error{Op: "get", Key: name, Temporary: true, Err: objstore.ErrMismatch}
}
