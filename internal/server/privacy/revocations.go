package privacy

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// The ledger keeps every version of its access keys, so the list of revocations needs no record of its own.

const (
	// maxRevocationWork limits the entries that one page of revocations reads, plus the prefixes that it lists.
	maxRevocationWork = 2000
	// revocationCursorPrefix starts no subject's id.
	revocationCursorPrefix = "keys."
	revocationCursorFormat = revocationCursorPrefix + "%d.%t.%s"
)

// A RevocationPage is a part of the saved list that follows the subjects.
type RevocationPage struct {
	Revocations []access.Revocation
	AccessKeys  []string // the names of those that are valid, which a restored ledger may lack
	Next        string
}

// A revocationCursor identifies the last entry that a page has covered.
type revocationCursor struct {
	seq       uint64
	hasDelete bool   // see access.KeyHistory
	name      string // in the key table; empty before the first page
}

// IsRevocationCursor reports whether cursor is a RevocationPage.Next.
func IsRevocationCursor(cursor string) bool { return strings.HasPrefix(cursor, revocationCursorPrefix) }

// A revocationLister fills one RevocationPage.
type revocationLister struct {
	*Service
	table *access.Table
	now   time.Time // in the cluster
	stop  time.Time
	work  int
	page  RevocationPage
}

// ListRevocations returns the revoked and rotated secrets and the closed tenants that follow a cursor, which
// is empty for the first page. It stops after a quarter of the request's time. The ledger must be protected.
func (s *Service) ListRevocations(cursor string, now time.Time) (*RevocationPage, error) {
	var from revocationCursor
	if cursor != "" {
		_, err := fmt.Sscanf(cursor, revocationCursorFormat, &from.seq, &from.hasDelete, &from.name)
		if err != nil {
			return nil, &RejectedError{Reason: InvalidCursor, Detail: "the cursor belongs to a different query"}
		}
	}

	ctx, cancel := s.Caller.WaitContext()
	defer cancel()
	deadline, _ := ctx.Deadline()
	l := &revocationLister{Service: s, table: s.Caller.Table(), now: now, stop: time.Now().Add(time.Until(deadline) / 4)}
	l.page.Revocations = []access.Revocation{}

	folder := string(l.table.EntryKey(""))
	span := access.Span{Start: l.table.EntryKey(from.name), End: access.After(folder)}
	newest := feed.Scan(s.Ledger, ledger.ScanOptions{AsOf: s.Ledger.NextSeq() - 1, AllDeletes: true}, []access.Span{span})
	defer newest.Close()
	for l.page.Next == "" && newest.Next() {
		if err := newest.Load(); err != nil {
			return nil, err
		}
		name := strings.TrimPrefix(string(newest.Entry().Key), folder)
		if err := l.addName(name, newest.Entry(), from); err != nil {
			return nil, err
		}
	}
	return &l.page, newest.Err()
}

// addName adds what the entries of one name in the key table record, unless an earlier page has it.
func (l *revocationLister) addName(name string, newest *ledger.Entry, from revocationCursor) error {
	isResumed := name == from.name
	if tenant := access.ParseTenantRecord(string(newest.Key), newest.Value); tenant != nil {
		if !isResumed {
			l.addTenant(tenant, newest)
			l.endPageIfFull(revocationCursor{name: name})
		}
		return l.Turn.Yield()
	}

	var history access.KeyHistory
	first := newest.Seq
	if isResumed {
		history.HasDelete, first = from.hasDelete, from.seq
	} else if k, ok := access.ParseKey(newest.Value); ok && !k.HasExpired(l.now) {
		l.page.AccessKeys = append(l.page.AccessKeys, name)
	}
	return l.walkKeyHistory(newest.Key, first, &history, func(seq uint64, found []access.Revocation) bool {
		if isResumed && seq == first {
			// The previous page has covered this entry. It is read again for the comparison with the next.
			return true
		}
		l.page.Revocations = append(l.page.Revocations, found...)
		l.endPageIfFull(revocationCursor{seq: seq, hasDelete: history.HasDelete, name: name})
		return l.page.Next == ""
	})
}

func (l *revocationLister) addTenant(t *access.Tenant, record *ledger.Entry) {
	if !t.IsClosed {
		return
	}
	prefixes := t.Prefixes[:min(len(t.Prefixes), access.MaxPrefixes)]
	l.work += len(prefixes)
	l.page.Revocations = append(l.page.Revocations,
		access.Revocation{Tenant: t.Name, Prefixes: prefixes, Seq: record.Seq, Time: time.UnixMicro(record.Time).UTC()})
}

// endPageIfFull counts the entry at c, and makes it the page's last if a limit is reached.
func (l *revocationLister) endPageIfFull(c revocationCursor) {
	l.work++
	if l.work >= maxRevocationWork || time.Now().After(l.stop) {
		l.page.Next = fmt.Sprintf(revocationCursorFormat, c.seq, c.hasDelete, c.name)
	}
}

// walkKeyHistory passes the entries of an access key to history, from the seq first to the oldest. It calls
// visit with each result, until visit returns false.
func (s *Service) walkKeyHistory(key []byte, first uint64, history *access.KeyHistory, visit func(uint64, []access.Revocation) bool) error {
	versions := feed.History(s.Ledger, key, first+1, true)
	defer versions.Close()
	for versions.Next() {
		if err := versions.Load(); err != nil {
			return err
		}
		e := versions.Entry()
		value := e.Value
		if e.Op == tlog.OpDelete {
			value = nil
		}
		if !visit(e.Seq, history.Add(e.Seq, time.UnixMicro(e.Time).UTC(), value)) {
			return nil
		}
		if err := s.Turn.Yield(); err != nil {
			return err
		}
	}
	return versions.Err()
}

// ReplayRevocation repeats a revocation from before a restore. It never grants access, and erases nothing.
// The caller must have passed a barrier, and the ledger must be protected.
func (s *Service) ReplayRevocation(r *access.Revocation) (access.Replayed, error) {
	table, err := s.AccessKeys.Access()
	if err != nil {
		return access.Replayed{}, err
	}
	if r.Tenant != "" {
		outcome, err := s.replayClosing(table, r)
		return access.Replayed{Name: r.Tenant, Outcome: outcome}, err
	}

	holder := table.FindHolder(r)
	if holder == nil {
		return access.Replayed{Name: r.Key, Outcome: access.Unchanged}, nil
	}
	wasGrantedAgain, err := s.hasRevoked(table, r)
	if err != nil || wasGrantedAgain {
		return access.Replayed{Name: holder.Name, Outcome: access.Unchanged}, err
	}
	outcome, err := s.withdraw(holder.Name, r)
	return access.Replayed{Name: holder.Name, Outcome: outcome}, err
}

// hasRevoked reports whether this ledger has itself removed the credential of r, by r or later. If the
// credential is in the table nevertheless, an admin has added it again in spite of r.
func (s *Service) hasRevoked(table *access.Table, r *access.Revocation) (isFound bool, _ error) {
	repeats := func(own access.Revocation) bool { return own.Target() == r.Target() && !own.IsBefore(r) }
	isNewest := true
	err := s.walkKeyHistory(table.EntryKey(r.Key), s.Ledger.NextSeq()-1, new(access.KeyHistory), func(_ uint64, own []access.Revocation) bool {
		// The newest entry still has the secrets that it yields.
		isFound = !isNewest && slices.ContainsFunc(own, repeats)
		isNewest = false
		return !isFound
	})
	return isFound, err
}

// withdraw ends the credential of r, which the access key with the given name has.
func (s *Service) withdraw(name string, r *access.Revocation) (outcome access.Outcome, _ error) {
	s.Turn.End() // Other scans need not wait for the write.
	err := s.Caller.ChangeKeys(func(table *access.Table) (access.Change, error) {
		change, err := table.Withdraw(r)
		switch {
		case errors.Is(err, access.ErrLastAdmin):
			outcome = access.LastAdmin
			return access.Change{}, ErrAlreadyApplied
		case err != nil:
			return access.Change{}, err
		case change == nil:
			outcome = describeKey(table.Key(name), access.Unchanged)
			return access.Change{}, ErrAlreadyApplied
		}

		// The end of an overlap counts too, because this ledger lacks the secret that was to follow.
		next := table.After(change)
		if s.Caller.IsAuthorized(table, r.Expires) && !s.Caller.IsAuthorized(next, r.Expires) {
			outcome = access.OwnKey
			return access.Change{}, ErrAlreadyApplied
		}
		outcome = access.Revoked
		if r.IsRotation() {
			outcome = describeKey(next.Key(name), access.Revoked)
		}
		return *change, nil
	})
	return outcome, err
}

// describeKey returns access.NeedsSecret if that applies to k, which may be nil, and otherwise the given outcome.
func describeKey(k *access.Key, otherwise access.Outcome) access.Outcome {
	if k != nil && !k.HasLastingSecret() {
		return access.NeedsSecret
	}
	return otherwise
}

// replayClosing closes the tenant of r. The erasures of the original closing are in the saved list too.
func (s *Service) replayClosing(table *access.Table, r *access.Revocation) (access.Outcome, error) {
	tenant := table.Tenant(r.Tenant)
	switch {
	case tenant == nil:
		return s.recordClosedTenant(r)
	case tenant.IsClosed && len(tenant.Keys) == 0:
		return access.Unchanged, nil
	case !tenant.IsClosed:
		// A closing is permanent, so it must not hit a new customer who has got the name since the restore.
		isSame, err := s.hadTenant(table, r.Tenant, r.Time)
		if err != nil || !isSame {
			return access.OtherTenant, err
		}
	}

	s.Turn.End() // Other scans need not wait for the write.
	_, err := s.revokeTenant(r.Tenant)
	return access.Closed, err
}

// recordClosedTenant closes a tenant that was created after the backup.
func (s *Service) recordClosedTenant(r *access.Revocation) (outcome access.Outcome, _ error) {
	s.Turn.End() // Other scans need not wait for the write.
	err := s.Caller.ChangeKeys(func(table *access.Table) (access.Change, error) {
		change, err := table.RecordClosedTenant(r)
		if table.Tenant(r.Tenant) != nil || errors.Is(err, access.ErrTenantConflict) {
			outcome = access.OtherTenant
			return access.Change{}, ErrAlreadyApplied
		}
		outcome = access.Closed
		return change, err
	})
	return outcome, err
}

// hadTenant reports whether the ledger had the tenant at a past time, by its record or by an access key.
func (s *Service) hadTenant(table *access.Table, name string, at time.Time) (bool, error) {
	size, err := s.Ledger.SeqAtTime(at.UnixMicro())
	if err != nil || size == 0 {
		return false, err
	}

	folder := table.EntryKey("")
	spans := []access.Span{{Start: folder, End: access.After(string(folder))}}
	entries := feed.Scan(s.Ledger, ledger.ScanOptions{AsOf: size - 1}, spans)
	defer entries.Close()
	for entries.Next() {
		if err := entries.Load(); err != nil {
			return false, err
		}
		if access.TenantOfEntry(entries.Entry().Value) == name {
			return true, nil
		}
		if err := s.Turn.Yield(); err != nil {
			return false, err
		}
	}
	return false, entries.Err()
}
