package httpapi

import (
	"cmp"
	"net/http"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/ledger"
)

// listedStatusBytes estimates the memory of one status in a page, with its encoding.
const listedStatusBytes = 512

type statusPage struct {
	Subjects []listedStatus `json:"subjects"`
	Next     string         `json:"next,omitempty"`
}

type listedStatus struct {
	statusJSON
	Seq  uint64 `json:"seq"`
	Time string `json:"time"`
}

// listSubjects serves GET /v1/admin/subjects: the subjects that have a status, in the order of their
// ids. The cursor is the last id. It needs no key store.
func (h subjectHandler) listSubjects(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	limit, err := q.parseLimit()
	if err != nil {
		return err
	}
	limit = min(cmp.Or(limit, defaultLimit), maxLimit)
	span := access.Span{Start: erasure.StatusKey(erasure.SubjectID{}), End: access.After(system.StatusPrefix)}
	if cursor, _, err := q.get("cursor"); err != nil {
		return err
	} else if cursor != "" {
		last, err := erasure.ParseSubjectID(cursor)
		if err != nil {
			return badRequest("the cursor belongs to a different query")
		}
		span.Start = append(erasure.StatusKey(last), 0)
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	if err := c.admitScan(); err != nil {
		return err
	}
	if err := c.usage.reserveMemory(limit * listedStatusBytes); err != nil {
		return err
	}
	page := statusPage{Subjects: []listedStatus{}}
	if err = c.read.checkAvailable(); err == nil && h.backend.Erasure().HasStatuses() {
		if c.auth.tenant() != "" {
			err = h.fillForTenant(c, &page, span.Start, limit)
		} else {
			err = page.fill(feed.Scan(h.backend, ledger.ScanOptions{AsOf: h.backend.NextSeq() - 1, Yield: c.turn.yield}, []access.Span{span}), limit)
		}
	}
	if err != nil {
		return err
	}
	return c.resp.encodeJSON(http.StatusOK, page)
}

// fill adds up to limit statuses, and closes the walk.
func (p *statusPage) fill(statuses *feed.Walk, limit int) error {
	defer statuses.Close()
	for statuses.Next() {
		if err := statuses.Load(); err != nil {
			return err
		}
		e := statuses.Entry()
		id, _ := erasure.ParseStatusKey(e.Key) // the span has no other keys
		status, err := erasure.ParseStatus(e.Value)
		if err != nil {
			return err
		}
		if id.IsLossMarker() && status == (erasure.Status{}) {
			continue
		}
		if len(p.Subjects) == limit {
			p.Next = p.Subjects[limit-1].SubjectID.String()
			break
		}
		p.Subjects = append(p.Subjects, listedStatus{statusJSON{id, status}, e.Seq, string(jsonenc.AppendTime(nil, e.Time))})
	}
	return statuses.Err()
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
		if tenant == "" && entryKeys != nil && c.auth.keys.HasTenants() && featureLevel(h.backend) >= subject.LevelTenantOfKey {
			tenant = c.auth.keys.TenantOf([]byte(entryKeys[i]))
		}
		names[i] = subject.Qualify(tenant, name)
	}
	if err := c.read.awaitConsistency(&query{}); err != nil {
		return err
	}
	erased := make([]bool, len(names))
	if h.backend.Erasure().HasStatuses() {
		keys, err := subjectKeys(h.backend)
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
