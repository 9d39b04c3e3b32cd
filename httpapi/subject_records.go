package httpapi

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/server/privacy"
	"github.com/scribe-ledger/scribe/ledger"
)

// listRecords serves POST /v1/subjects/records: the versions that are encrypted for one person, in
// seq order. The cursor is that of /v1/entries.
func (h subjectHandler) listRecords(c *call) error {
	r, err := readSubjectRequest(c, false)
	if err != nil {
		return err
	}
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	p, err := parsePage(c, &q, "keys_only")
	if err != nil {
		return err
	}
	at, err := q.getResumePoint(0)
	if err != nil {
		return err
	}
	isIndexedOnly, err := q.getBool("indexed_only")
	if err != nil {
		return err
	}
	wantsPlaintextKeys, err := q.getBool("plaintext_keys")
	if err != nil {
		return err
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	if err := cmp.Or(c.read.checkAvailable(), c.read.checkResumePoint(at)); err != nil {
		return err
	}
	ids, err := h.identifyPerson(c, r, at == nil)
	if err != nil {
		return err
	}
	var searchedFrom uint64
	if h.backend.Lookups != nil && isIndexedOnly {
		searchedFrom, err = h.backend.Lookups.SubjectsIndexedFrom()
		if err != nil {
			return err
		}
	}
	from := searchedFrom
	if at != nil {
		from = at.Size
	} else if searchedFrom > 0 {
		c.resp.head.addUint("X-Scribe-Searched-From", searchedFrom)
	}
	isRecord := func(e *ledger.Entry) bool {
		envelope, ok := erasure.ParseEnvelope(e.ContentType)
		i := slices.Index(ids, [16]byte(envelope.Key.Subject))
		return ok && (i == 0 || (i > 0 && c.auth.keys.TenantOf(e.Key) == r.Tenant))
	}
	f := &listFilter{isSelected: func(e *ledger.Entry) (bool, error) { return isRecord(e), nil }}
	p.positions, p.isSparse = true, true
	p.next = func(_ []byte, lastSeq uint64) string { return strconv.FormatUint(lastSeq+1, 10) }
	walk := feed.OfSubjects(h.backend.Reads, ids, f.selectKeys(c), from, h.backend.Reads.NextSeq(), !p.values)
	records := &filteredWalk{Walk: walk, c: c, reader: h.backend.Reads, filter: f, order: oldestFirst}
	if wantsPlaintextKeys {
		search := plaintextSearch{records: records, isRecord: isRecord, from: searchedFrom, isOverdue: c.startPageTimer()}
		f.isSelected = search.isSelected
		p.addHeaders = search.addCountHeader
	}
	return sendList(c, records, p, func() error { return nil })
}

// identifyPerson returns the subject of r. For a tenant's name, the subject of that name without a tenant
// follows, whose values under the tenant's prefixes belong to the same person.
func (h subjectHandler) identifyPerson(c *call, r *privacy.Target, isFirstPage bool) ([][16]byte, error) {
	own := c.auth.tenant()
	switch {
	case own != "" && r.Tenant != "" && r.Tenant != own:
		return nil, forbidden("your access key can list only the subjects of the tenant " + own)
	case r.Name == "":
		return [][16]byte{r.ID}, nil
	case own == "" && c.auth.principal != nil && !c.auth.principal.May(access.Administer):
		return nil, forbidden("finding a subject by name requires the admin role or a tenant's access key; give the subject's id")
	}
	r.Tenant = cmp.Or(own, r.Tenant)
	keys, err := c.gatedSubjectKeys()
	if err != nil || h.backend.Reads.Erasure().Revision == 0 { // No value has a subject yet.
		return [][16]byte{{}}, err
	}
	wait, cancel := c.req.waitContext()
	defer cancel()
	if r.ID, err = keys.ComputeID(wait, subject.Qualify(r.Tenant, r.Name)); err != nil {
		return nil, err
	}
	if r.Tenant != "" && c.auth.keys.Tenant(r.Tenant) == nil { // a typing error, unless it predates the records
		if _, err := keys.Describe(wait, r.ID); errors.Is(err, subject.ErrUnknown) {
			return nil, keyProblem(access.ErrNoTenant)
		}
	}
	if r.Tenant != "" {
		shared, err := keys.ComputeID(wait, r.Name)
		return [][16]byte{r.ID, shared}, err
	}
	if !isFirstPage {
		return [][16]byte{r.ID}, nil
	}
	found := newPrivacyService(c).FindNamesakes(wait, r, false)
	var tenants []string
	for _, n := range found.Subjects {
		if n.Tenant != "" {
			tenants = append(tenants, n.Tenant)
		}
	}
	if len(tenants) > 0 {
		return nil, &problem{status: http.StatusConflict, code: codeSubjectAmbiguous, detail: "these tenants have a subject of this name: " +
			strings.Join(tenants, ", ") + "; name a tenant, or give the id " + r.ID.String() + " for the subject without a tenant"}
	}
	return [][16]byte{r.ID}, found.Failure
}
