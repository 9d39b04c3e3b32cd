package privacy

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/retention"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
)

const (
	// A batch of keys doubles from minExpiryBatch to maxExpiryBatch, as long as it takes less than
	// expiryBatchTime. On a slow cluster, a batch thus stays short, and delays others only briefly.
	minExpiryBatch  = 4
	maxExpiryBatch  = 64
	expiryBatchTime = 500 * time.Millisecond
	// maxExpiryKeys limits the keys that one request examines for one tenant.
	maxExpiryKeys = 10_000
)

// A tenantExpiry is what one request has done and found in one tenant.
type tenantExpiry struct {
	Tenant      string              `json:"tenant"`
	Months      int                 `json:"months"`
	Expired     int                 `json:"expired"`
	TenantHold  bool                `json:"tenant_hold,omitempty"`
	Held        []erasure.SubjectID `json:"held"`
	Others      []erasure.SubjectID `json:"other_subjects"`
	Unencrypted uint64              `json:"unencrypted"`
	Preview     *expiryPreview      `json:"preview,omitempty"`
	Remains     *Remains            `json:"remains"`
	LateDays    int                 `json:"late_days,omitempty"`

	due retention.Due // what the request has worked on
}

type expiryPreview struct {
	DueValues    uint64 `json:"due_values"`
	DueCurrent   uint64 `json:"due_current"`
	LaterValues  uint64 `json:"later_values"`
	LaterCurrent uint64 `json:"later_current"`
}

// An expiryWalk finds the keys to destroy in a tenant's entries.
type expiryWalk struct {
	*expiryRun
	tenant *access.Tenant
	due    retention.Due
	cursor *expiryCursor
	out    *tenantExpiry

	seen      map[erasure.KeyID]*keyUse
	batch     []erasure.KeyID // the keys of seen whose fate is not known yet
	batchSize int

	isCalledOff bool // the period has stopped being due
}

// A keyUse describes one encryption key. Only a dry run counts its values.
type keyUse struct {
	fate            subject.Fate
	isErased        bool // before the walk
	values, current uint64
}

// advance handles the entries from the cursor to the seq end, or at least one of them.
func (w *expiryWalk) advance(ctx context.Context, end uint64) (isDone bool, _ error) {
	w.seen = make(map[erasure.KeyID]*keyUse)
	w.batchSize = minExpiryBatch
	next, err := w.walkTenant(tenantWalk{
		tenant: w.tenant,
		from:   w.cursor.Next,
		end:    end,
		stop:   w.stop,
		isEnough: func(keys int) bool {
			return w.isCalledOff || w.Thresholds.IsReached("privacy.maxExpiryKeys", keys, maxExpiryKeys)
		},
		visitUnencrypted: func(*ledger.Entry) { w.out.Unencrypted++ },
		visitEncrypted: func(e *ledger.Entry, key erasure.KeyID, isNewKey bool) error {
			if err := w.visit(e, key, isNewKey); err != nil {
				return err
			}
			if len(w.batch) < w.batchSize {
				return nil
			}
			return w.flush(ctx)
		},
	})
	if err != nil {
		return false, err
	}
	if err := w.flush(ctx); err != nil {
		return false, err
	}
	w.cursor.Next = next
	w.summarize()
	return next == end, nil
}

// visit counts an encrypted value, and adds its key to the batch if that key is new.
func (w *expiryWalk) visit(e *ledger.Entry, key erasure.KeyID, isNewKey bool) error {
	use := w.seen[key]
	if isNewKey {
		status, err := w.Ledger.SubjectStatus(key.Subject)
		if err != nil {
			return err
		}
		use = &keyUse{isErased: status.IsErased(key)}
		w.seen[key] = use
		if !use.isErased {
			w.batch = append(w.batch, key)
		}
	}
	if !w.isDryRun || use.isErased {
		return nil
	}
	use.values++
	newest, err := w.Ledger.Peek(e.Key, ledger.Selector{})
	if errors.As(err, new(*ledger.NotFoundError)) {
		return nil // The key was deleted.
	}
	if err == nil && newest.Seq == e.Seq {
		use.current++
	}
	return err
}

// flush decides the fates of the batch, and destroys the keys that are due.
func (w *expiryWalk) flush(ctx context.Context) error {
	w.Turn.End() // Other scans need not wait for the key store.
	began := time.Now()
	candidates, err := w.Keys.ExamineKeys(ctx, w.tenant.Name, w.batch)
	if err != nil {
		return err
	}
	if !w.isDryRun {
		expiry := subject.Expiry{Tenant: w.tenant.Name, Through: w.due.Cut.Period, IsDue: w.isStillDue}
		for _, candidate := range candidates {
			if candidate.Fate == subject.Expires && w.isDue(candidate.Key) {
				expiry.Candidates = append(expiry.Candidates, candidate)
			}
		}
		expired, err := w.Keys.Expire(ctx, expiry)
		if err != nil {
			return err
		}
		w.out.Expired += expired
	}
	for _, candidate := range candidates {
		w.seen[candidate.Key].fate = candidate.Fate
	}
	w.batch = w.batch[:0]
	if time.Since(began) < expiryBatchTime {
		w.batchSize = min(2*w.batchSize, maxExpiryBatch)
	}
	return nil
}

func (w *expiryWalk) isDue(key erasure.KeyID) bool {
	return w.due.Covers(erasure.PeriodOf(key.Generation))
}

// isStillDue reports whether the period remains due. An admin can lengthen or remove the retention
// during the walk, which then expires nothing more.
func (w *expiryWalk) isStillDue() (bool, error) {
	table, err := w.AccessKeys.Access()
	if err != nil {
		return false, err
	}
	isDue := w.Schedule().FindDue(table.Retention(w.tenant.Name)).Covers(w.due.Cut.Period)
	if !isDue {
		w.isCalledOff = true
	}
	return isDue, nil
}

// summarize reports the keys that the walk has seen.
func (w *expiryWalk) summarize() {
	for _, key := range slices.SortedFunc(maps.Keys(w.seen), erasure.KeyID.Compare) {
		use := w.seen[key]
		switch {
		case use.fate == subject.Unreadable:
			// Nothing remains to expire or to report.
		case use.fate == subject.Foreign:
			w.out.Others = append(w.out.Others, key.Subject)
		case use.fate == subject.Unknown:
			// The key may come back from a backup, and must expire then.
			w.out.Others = append(w.out.Others, key.Subject)
			w.cursor.HasLeftKeys = true
		case use.fate == subject.Expires && w.isDue(key):
			w.out.Preview.addDue(use)
		default:
			// The key is held, or is of a later period. A due entry has such a key if a restored
			// ledger found it in the key store, and no later period's walk would see that entry.
			w.out.Preview.addLater(use)
			w.cursor.HasLeftKeys = true
			if w.isDue(key) && !w.out.TenantHold {
				w.out.Held = append(w.out.Held, key.Subject)
			}
		}
	}
	w.out.Held = slices.Compact(w.out.Held)
	w.out.Others = slices.Compact(w.out.Others)
}

// addDue and addLater count the values of a key. p is nil unless this is a dry run.
func (p *expiryPreview) addDue(use *keyUse) {
	if p != nil {
		p.DueValues += use.values
		p.DueCurrent += use.current
	}
}

func (p *expiryPreview) addLater(use *keyUse) {
	if p != nil {
		p.LaterValues += use.values
		p.LaterCurrent += use.current
	}
}
