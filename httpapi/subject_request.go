package httpapi

import (
	"math"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/server/request"
)

const (
	// maxSubjectBody is large enough for the longest name, with every byte escaped.
	maxSubjectBody = 4 << 10
	// maxGeneration limits the key generation that a replayed erasure can name, so that unused
	// generations remain for later writes.
	maxGeneration = math.MaxInt32
)

// A subjectRequest is the body of a route under /v1/admin/subjects/. The name is in the body because
// proxies log URLs.
type subjectRequest struct {
	tenant string // empty for a subject of the whole ledger, or for any id
	name   string // empty if the request has the id
	id     erasure.SubjectID
	salt   erasure.Salt   // of name
	status erasure.Status // to replay

	wantsNamesakes bool
	allPrefixes    bool  // an erasure may reach the subjects of several tenants
	unknown        error // subject.ErrUnknown, if the key store that replaces a lost one does not know name

	checkedHolds map[erasure.SubjectID]bool // the holds of tenants that checkHeldValues has seen
}

// isBareName reports whether r has a name without a tenant, and so concerns that name in all tenants.
func (r *subjectRequest) isBareName() bool { return r.name != "" && r.tenant == "" }

// subjectTrailName returns the name of a subject's entries in the audit trail.
func subjectTrailName(id erasure.SubjectID) string { return "subjects/" + id.String() }

func readSubjectRequest(c *call, isReplay bool) (*subjectRequest, error) {
	body, err := readJSONBody(c, maxSubjectBody)
	if err != nil {
		return nil, err
	}
	r, identifiers, hasStatus := new(subjectRequest), 0, false
	err = request.DecodeObject(body, func(s *request.Scanner, name string) (known bool, err error) {
		switch {
		case name == "subject" && !isReplay:
			identifiers++
			if r.name, err = s.Text(); err == nil && r.name == "" {
				err = s.Errorf("the subject is empty")
			} else if err == nil {
				err = request.CheckSubject(r.name)
			}
		case name == "tenant" && !isReplay:
			r.tenant, err = scanTenant(s)
		case name == "namesakes" && strings.HasSuffix(c.req.URL.Path, "/describe"):
			r.wantsNamesakes, err = s.Boolean()
		case name == "all_prefixes" && strings.HasSuffix(c.req.URL.Path, "/erase"):
			r.allPrefixes, err = s.Boolean()
		case name == "subject_id":
			identifiers++
			r.id, err = scanSubjectID(s)
		case name == "erased_through" && isReplay:
			hasStatus = true
			r.status.Erased, err = scanGeneration(s)
		case name == "hold" && isReplay:
			r.status.Hold, err = s.Boolean()
		default:
			return false, nil
		}
		return true, err
	})
	switch {
	case err != nil:
		return nil, err
	case isReplay && (identifiers != 1 || !hasStatus):
		return nil, badRequest(`the body must have "subject_id" and "erased_through", as GET /v1/admin/subjects lists them`)
	case identifiers != 1:
		return nil, badRequest(`the body must have either "subject" or "subject_id"`)
	}
	return r, nil
}

func scanSubjectID(s *request.Scanner) (id erasure.SubjectID, err error) {
	text, err := s.Text()
	if err != nil {
		return id, err
	}
	if id, err = erasure.ParseSubjectID(text); err != nil {
		return id, s.Errorf("%v", err)
	}
	return id, nil
}

// scanTenant rejects an empty name, which would otherwise stand for the whole ledger.
func scanTenant(s *request.Scanner) (string, error) {
	name, err := s.Text()
	if err != nil {
		return "", err
	}
	if err := access.CheckTenant(name); err != nil {
		return "", s.Errorf("%v", err)
	}
	return name, nil
}

func scanGeneration(s *request.Scanner) (uint32, error) {
	n, err := s.Number("a generation")
	if err == nil && n > maxGeneration {
		err = s.Errorf("a generation must be at most %d", maxGeneration)
	}
	return uint32(n), err
}

// readJSONBody reads a body of at most limit bytes. It rejects query parameters that were meant to
// be in the body.
func readJSONBody(c *call, limit int) ([]byte, error) {
	_, err := c.req.parseQuery()
	if err == nil {
		err = checkJSONType(c.req.Header.Get("Content-Type"))
	}
	if err != nil {
		c.body.unread = true
		return nil, err
	}
	return c.body.readAll(limit, func() error { return badRequest("the request body must be at most " + strconv.Itoa(limit) + " bytes") })
}
