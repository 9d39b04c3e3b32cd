package httpapi

import (
	"math"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/server/privacy"
	"github.com/scribe-ledger/scribe/internal/server/request"
)

const (
	// maxSubjectBody is large enough for the longest name, with every byte escaped.
	maxSubjectBody = 4 << 10
	// maxGeneration limits the key generation that a replayed erasure can name, so that unused
	// generations remain for later writes.
	maxGeneration = math.MaxInt32
)

// readSubjectRequest reads the body of a route under /v1/admin/subjects/. The name is in the body because
// proxies log URLs.
func readSubjectRequest(c *call, isReplay bool) (*privacy.Target, error) {
	body, err := readJSONBody(c, maxSubjectBody)
	if err != nil {
		return nil, err
	}
	r, identifiers, hasStatus := new(privacy.Target), 0, false
	err = request.DecodeObject(body, func(s *request.Scanner, name string) (known bool, err error) {
		switch {
		case name == "subject" && !isReplay:
			identifiers++
			if r.Name, err = s.Text(); err == nil && r.Name == "" {
				err = s.Errorf("the subject is empty")
			} else if err == nil {
				err = request.CheckSubject(r.Name)
			}
		case name == "tenant" && !isReplay:
			r.Tenant, err = scanTenant(s)
		case name == "namesakes" && strings.HasSuffix(c.req.URL.Path, "/describe"):
			r.WantsNamesakes, err = s.Boolean()
		case name == "writer_prefixes" && strings.HasSuffix(c.req.URL.Path, "/describe"):
			r.WantsWriterPrefixes, err = s.Boolean()
		case name == "all_prefixes" && strings.HasSuffix(c.req.URL.Path, "/erase"):
			r.AllPrefixes, err = s.Boolean()
		case name == "scan_older" && strings.HasSuffix(c.req.URL.Path, "/erase"):
			r.ScansOlder, err = s.Boolean()
		case name == "subject_id":
			identifiers++
			r.ID, err = scanSubjectID(s)
		case name == "erased_through" && isReplay:
			hasStatus = true
			r.Status.Erased, err = scanGeneration(s)
		case name == "ledger_id" && isReplay:
			r.LedgerID, err = s.Text()
			if err == nil && r.LedgerID == "" {
				err = s.Errorf("the ledger id is empty")
			}
		case name == "hold" && isReplay:
			r.Status.Hold, err = s.Boolean()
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
	if err != nil {
		return uint32(n), err
	}
	if n > maxGeneration {
		err = s.Errorf("a generation must be at most %d", maxGeneration)
	}
	return uint32(n), err
}

// readJSONBody reads a body of at most limit bytes.
func readJSONBody(c *call, limit int) ([]byte, error) {
	if err := checkJSONType(c.req.Header.Get("Content-Type")); err != nil {
		c.body.unread = true
		return nil, err
	}
	return c.body.readAll(limit, func() error { return badRequest("the request body must be at most " + strconv.Itoa(limit) + " bytes") })
}
