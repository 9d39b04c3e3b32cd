package httpapi

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/internal/server/privacy"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/ledger"
)

const (
	// listedStatusBytes estimates the memory of one status in a page, with its encoding.
	listedStatusBytes = 512
	// maxSearchedSubjects limits the subjects that a tenant's list searches for together.
	maxSearchedSubjects = 1 << 14
	// searchedSubjectBytes estimates the memory of one of those subjects.
	searchedSubjectBytes = 192
)

// A statusPage is a page of the list that a replay repeats. The revocations follow the last subject.
type statusPage struct {
	LedgerID string `json:"ledger_id,omitempty"` // lets a replay recognize the list of another ledger
	// Cursor repeats that of the request in a whole list, so that a replay notices a missing page.
	Cursor *string `json:"cursor,omitempty"`
	Next   string  `json:"next,omitempty"`
	// IsPartial indicates that the list leaves out erasures, so that its replay must end no restriction.
	IsPartial bool `json:"partial,omitempty"`

	Subjects    []listedStatus      `json:"subjects"`
	Revocations []access.Revocation `json:"revocations,omitzero"` // not nil on the last page of a protected ledger
	AccessKeys  []string            `json:"access_keys,omitempty"`

	// Only the first page of a whole list has these.
	Retentions []privacy.SavedRetention `json:"retentions,omitempty"`
	Awaited    *awaitedReplay           `json:"awaits_replay,omitempty"`

	onlyHeld bool
}

// An awaitedReplay describes a ledger that has gone back in time, and whose own list may lack decisions.
type awaitedReplay struct {
	Marks []string `json:"marks"` // of the checklist, which a complete replay makes
	Size  uint64   `json:"size"`  // the entries from before the restore or recovery
}

type listedStatus struct {
	privacy.Status
	Seq    uint64 `json:"seq"`
	Time   string `json:"time"`
	Tenant string `json:"tenant,omitempty"` // of a hold
	Marker string `json:"marker,omitempty"` // the kind, if the status belongs to no subject
}

// markerName names the kinds of marker that a replay needs. It returns "" for a subject.
func markerName(id erasure.SubjectID) string {
	switch {
	case id == erasure.PeriodMarker:
		return "periods"
	case id.IsHoldMarker():
		return "tenant"
	}
	return ""
}

// listSubjects serves GET /v1/admin/subjects: the subjects that have a status, in the order of their
// ids, and then the revocations. Among the subjects, the cursor is the last id. It needs no key store.
func (h subjectHandler) listSubjects(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	limit, err := q.parseLimit()
	if err != nil {
		return err
	}
	onlyHeld, err := q.getBool("held")
	if err != nil {
		return err
	}
	limit = min(cmp.Or(limit, defaultLimit), maxLimit)
	cursor, _, err := q.get("cursor")
	if err != nil {
		return err
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	if err := c.admitScan(); err != nil {
		return err
	}
	if err := c.read.checkAvailable(); err != nil {
		return err
	}

	page := statusPage{LedgerID: h.backend.Status.Status().LedgerID, Subjects: []listedStatus{},
		IsPartial: onlyHeld || c.auth.tenant() != "", onlyHeld: onlyHeld}
	if !page.IsPartial {
		page.Cursor = &cursor
	}

	// Only the roles that can take a backup, which has the hashes of all secrets, get the revocations.
	hasRevocations := !page.IsPartial && c.auth.keys.Protected()
	revocationCursor := ""
	if hasRevocations && privacy.IsRevocationCursor(cursor) {
		revocationCursor = cursor
	} else if err := page.addSubjects(c, cursor, limit); err != nil {
		return err
	}
	if hasRevocations && page.Next == "" {
		if err := page.addRevocations(c, revocationCursor); err != nil {
			return err
		}
	}
	if cursor == "" && !page.IsPartial {
		if err := page.addHeader(c); err != nil {
			return err
		}
	}

	c.turn.end()
	h.nameHeldTenants(c, page.Subjects)
	return c.resp.encodeJSON(http.StatusOK, page)
}

// addSubjects adds up to limit statuses that follow a cursor.
func (p *statusPage) addSubjects(c *call, cursor string, limit int) error {
	span := access.Span{Start: erasure.StatusKey(erasure.SubjectID{}), End: access.After(system.StatusPrefix)}
	if cursor != "" {
		last, err := erasure.ParseSubjectID(cursor)
		if err != nil {
			return badRequest("the cursor belongs to a different query")
		}
		span.Start = append(erasure.StatusKey(last), 0)
	}
	if err := c.usage.reserveMemory(limit * listedStatusBytes); err != nil {
		return err
	}

	reads := c.backend.Reads
	if !reads.Erasure().HasStatuses() {
		return nil
	}
	statuses := feed.Scan(reads, ledger.ScanOptions{AsOf: reads.NextSeq() - 1, Yield: c.turn.yield}, []access.Span{span})
	if c.auth.tenant() != "" {
		return p.fillForTenant(c, statuses, limit)
	}
	return p.fill(statuses, limit)
}

func (p *statusPage) addRevocations(c *call, cursor string) error {
	part, err := newPrivacyService(c).ListRevocations(cursor, c.auth.clusterTime())
	if err != nil {
		return err
	}
	p.Revocations, p.AccessKeys, p.Next = part.Revocations, part.AccessKeys, part.Next
	return c.usage.reserveMemory((len(p.Revocations) + len(p.AccessKeys)) * listedStatusBytes)
}

// addHeader adds the fields of the first page.
func (p *statusPage) addHeader(c *call) (err error) {
	p.Retentions, err = newPrivacyService(c).ListRetentions()
	if err != nil {
		return err
	}

	var marks []string
	// An embedded ledger that an earlier version has restored withholds values without a checklist.
	if keys := c.backend.Subjects; keys != nil && keys.WithholdsValues() {
		marks = append(marks, checklist.ErasuresDone)
	}
	if steps := c.backend.Status.Status().Checklist; steps != nil && slices.Contains(steps.Remaining, checklist.AccessStep) {
		marks = append(marks, checklist.AccessDone)
	}
	if marks == nil {
		return nil
	}
	size, err := findFirstSeqAfterRestore(c.backend)
	p.Awaited = &awaitedReplay{Marks: marks, Size: size}
	return err
}

// fill adds up to limit statuses, and closes the walk.
func (p *statusPage) fill(statuses *feed.Walk, limit int) error {
	defer statuses.Close()
	for p.Next == "" && statuses.Next() {
		if err := statuses.Load(); err != nil {
			return err
		}
		if err := p.add(statuses.Entry(), limit); err != nil {
			return err
		}
	}
	return statuses.Err()
}

// fillForTenant is like fill, but adds only the subjects that c may see. It searches for groups of
// subjects. The first group fills the page if all of its subjects are the tenant's. Later groups are
// larger, because each search scans the segments that have no subject index again.
func (p *statusPage) fillForTenant(c *call, statuses *feed.Walk, limit int) error {
	const growth = 4
	defer statuses.Close()
	search := newPrivacyService(c).SearchCallerKeys()
	reserved := 0 // subjects
	for size := limit + 1; p.Next == ""; size = min(size*growth, maxSearchedSubjects) {
		ids, err := p.readSubjectIDs(c, statuses, size)
		if err != nil || len(ids) == 0 {
			return err
		}
		if len(ids) > reserved {
			if err := c.usage.reserveMemory((len(ids) - reserved) * searchedSubjectBytes); err != nil {
				return err
			}
			reserved = len(ids)
		}
		if err := p.addFound(ids, limit, search); err != nil {
			return err
		}
	}
	return nil
}

// readSubjectIDs returns the subjects of the next statuses, at most size of them.
func (p *statusPage) readSubjectIDs(c *call, statuses *feed.Walk, size int) (ids []erasure.SubjectID, _ error) {
	for len(ids) < size && statuses.Next() {
		if p.onlyHeld {
			// Most statuses are those of expiries, which then need no search.
			if err := statuses.Load(); err != nil {
				return nil, err
			}
			if status, err := erasure.ParseStatus(statuses.Entry().Value); err == nil && !status.Hold {
				continue
			}
		}
		id, _ := erasure.ParseStatusKey(statuses.Entry().Key) // the span has no other keys
		ids = append(ids, id)
		if c.thresholds().IsReached("httpapi.maxSearchedSubjects", len(ids), maxSearchedSubjects) {
			break
		}
	}
	return ids, statuses.Err()
}

// addFound adds the statuses of those subjects among ids that search finds, until the page is full.
func (p *statusPage) addFound(ids []erasure.SubjectID, limit int, search *privacy.Search) error {
	found, err := search.Find(ids)
	if err != nil {
		return err
	}
	for _, id := range ids {
		if !found[id] || p.Next != "" {
			continue
		}
		e, err := search.Ledger.Get(erasure.StatusKey(id), ledger.Selector{})
		if err != nil {
			return err
		}
		if err := p.add(e, limit); err != nil {
			return err
		}
		if err := search.Turn.Yield(); err != nil {
			return err
		}
	}
	return nil
}

// add adds the status entry e. If the page already has limit statuses, it sets the cursor instead.
func (p *statusPage) add(e *ledger.Entry, limit int) error {
	id, _ := erasure.ParseStatusKey(e.Key)
	status, err := erasure.ParseStatus(e.Value)
	if err != nil {
		return err
	}
	switch {
	case (id.IsLossMarker() || id.IsRetentionMarker()) && status == (erasure.Status{}):
		// The entry belongs to no subject, and has nothing to replay.
	case p.onlyHeld && !status.Hold:
	case len(p.Subjects) == limit:
		p.Next = p.Subjects[limit-1].SubjectID.String()
	default:
		p.Subjects = append(p.Subjects, listedStatus{Status: privacy.NewStatus(id, status), Seq: e.Seq,
			Time: string(jsonenc.AppendTime(nil, e.Time)), Marker: markerName(id)})
	}
	return nil
}

// maxAskedSubjects limits the names in one request to /v1/subjects/erased. Each can take a request to
// the archive.
const maxAskedSubjects = maxKeysPerTimeout

// findErasedSubjects serves POST /v1/subjects/erased. It tells a writer no more than a write for each
// name and the receipt of its id would.
func (h subjectHandler) findErasedSubjects(c *call) error {
	const escapedBytes = 6 // of one byte in JSON
	body, err := readJSONBody(c, (maxAskedSubjects+1)*(escapedBytes*(erasure.MaxNameBytes+access.MaxPrefixBytes)+32))
	if err != nil {
		return err
	}
	var names, entryKeys []string
	if err := request.DecodeObject(body, func(s *request.Scanner, field string) (known bool, _ error) {
		if field == "keys" {
			return true, s.Array(func(int) error {
				key, err := s.Text()
				entryKeys = append(entryKeys, key)
				return cmp.Or(err, c.auth.checkKey([]byte(key)))
			})
		} else if field != "subjects" {
			return false, nil
		}
		return true, s.Array(func(int) error {
			name, err := s.Text()
			names = append(names, name)
			if err != nil {
				return err
			}
			return request.CheckSubject(name)
		})
	}); err != nil {
		return err
	}
	if len(names) == 0 || len(names) > maxAskedSubjects {
		return badRequest(`"subjects" must have 1 to ` + strconv.Itoa(maxAskedSubjects) + " names")
	}
	if entryKeys != nil && len(entryKeys) != len(names) {
		return badRequest(`"keys" must have one key for each subject`)
	}
	for i, name := range names {
		tenant := c.auth.tenant()
		if tenant == "" && entryKeys != nil && c.auth.keys.HasTenants() {
			tenant = c.auth.keys.TenantOf([]byte(entryKeys[i]))
		}
		names[i] = subject.Qualify(tenant, name)
	}
	if err := c.read.awaitConsistency(&query{}); err != nil {
		return err
	}
	erased := make([]bool, len(names))
	if h.backend.Reads.Erasure().HasStatuses() {
		keys, err := c.gatedSubjectKeys()
		if err != nil {
			return err
		}
		wait, cancel := c.req.waitContext()
		defer cancel()
		if erased, err = keys.FindErased(wait, names, c.auth.tenant() == ""); err != nil {
			return err
		}
	}
	return c.resp.encodeJSON(http.StatusOK, map[string][]bool{"erased": erased})
}

// nameHeldTenants gives the holds on a page their tenants, as far as those are known. The audit trail
// has most of them. The key store is asked only briefly, because the list must work without it.
func (h subjectHandler) nameHeldTenants(c *call, page []listedStatus) {
	if !c.auth.keys.HasTenants() {
		return
	}
	ctx, cancel := c.req.shortWaitContext()
	defer cancel()
	service := newPrivacyService(c)
	heldTenants := privacy.FindHeldTenants(c.auth.keys, h.backend.Reads.Erasure())
	for i := range page {
		item := &page[i]
		switch {
		case !item.Hold:
			// A lookup for every erased or expired person would make the list slow.
		case item.SubjectID.IsRetentionMarker():
			item.Tenant = heldTenants[item.SubjectID]
		case ctx.Err() == nil:
			tenant := service.FindTenantOf(ctx, item.SubjectID)
			if caller := c.auth.tenant(); caller == "" || caller == tenant {
				item.Tenant = tenant
			}
		}
	}
}
