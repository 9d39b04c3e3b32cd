package httpapi

import (
	"net/http"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/request"
)

// maxAskedSubjects limits the names in one request to /v1/subjects/erased. Each can take a request to
// the archive.
const maxAskedSubjects = maxKeysPerTimeout

// findErasedSubjects serves POST /v1/subjects/erased. It tells a writer no more than a write for each
// name and the receipt of its id would.
func (h subjectHandler) findErasedSubjects(c *call) error {
	const escapedBytes = 6 // of one byte in JSON
	body, err := readJSONBody(c, (maxAskedSubjects+1)*(escapedBytes*erasure.MaxNameBytes+16))
	if err != nil {
		return err
	}
	var names []string
	if err := request.DecodeObject(body, func(s *request.Scanner, field string) (known bool, _ error) {
		if field != "subjects" {
			return false, nil
		}
		return true, s.Array(func(int) error {
			name, err := s.Text()
			if names = append(names, subject.Qualify(c.auth.tenant(), name)); err != nil {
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
		if erased, err = keys.FindErased(wait, names); err != nil {
			return err
		}
	}
	return c.resp.encodeJSON(http.StatusOK, map[string][]bool{"erased": erased})
}
