package httpapi

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/request"
)

// keyRequest is the body of a request to create or rotate an access key.
type keyRequest struct {
	key      access.Key
	reserved string        // reserved prefix, which is set along with the first access key
	overlap  time.Duration // rotation only
	hash     *access.Hash  // hash of a client-generated secret; nil if the server generates one

	mayExtendTenant bool // an existing tenant may gain the key's prefixes
	partialPrefix   bool // the caller confirms the prefixes
}

// maxKeyBody is large enough for the maximum number of prefixes, with every byte escaped.
const maxKeyBody = 16<<10 + 6*access.MaxPrefixes*access.MaxPrefixBytes

// readKeyBody reads the JSON body of a request about an access key or the signing key.
func (br *bodyReader) readKeyBody() ([]byte, error) {
	if err := checkJSONType(br.req.Header.Get("Content-Type")); err != nil {
		br.unread = true
		return nil, err
	}
	return br.readAll(maxKeyBody, func() error {
		return badRequest("the body of a key request must be at most " + strconv.Itoa(maxKeyBody) + " bytes")
	})
}

// readKeyRequest reads a request to create an access key or, if create is false, to rotate one. The
// body of a rotation is optional.
func readKeyRequest(c *call, create bool) (*keyRequest, error) {
	body, err := c.body.readKeyBody()
	if err != nil {
		return nil, err
	}
	r := &keyRequest{overlap: defaultOverlap, mayExtendTenant: true}
	if len(body) == 0 && !create {
		return r, nil
	}
	return r, r.decode(body, create)
}

// decode parses the body as strictly as a batch. If a misspelled prefixes field were ignored, the
// access key would cover the whole ledger.
func (r *keyRequest) decode(body []byte, create bool) error {
	return request.DecodeObject(body, func(s *request.Scanner, name string) (bool, error) { return r.decodeField(s, name, create) })
}

// decodeField parses the value of the named field and reports whether the field is known.
func (r *keyRequest) decodeField(s *request.Scanner, name string, create bool) (known bool, err error) {
	var text string
	switch {
	case name == "secret_sha256":
		if s.Null() {
			return true, nil
		}
		if text, err = s.Text(); err == nil {
			r.hash = new(access.Hash)
			if r.hash.UnmarshalText([]byte(text)) != nil {
				err = s.Errorf("secret_sha256 must be 64 hex digits")
			}
		}
	case name == "overlap" && !create:
		r.overlap, err = scanOverlap(s)
	case !create:
		return false, nil
	case name == "name":
		r.key.Name, err = s.Text()
	case name == "role":
		if text, err = s.Text(); err == nil {
			if r.key.Role, err = access.ParseRole(text); err != nil {
				err = s.Errorf("%s", err.Error())
			}
		}
	case name == "prefixes":
		if s.Null() {
			return true, nil
		}
		err = s.Array(func(int) error {
			prefix, err := s.Text()
			if err != nil {
				return err
			}
			return r.addPrefix(prefix)
		})
	case name == "partial_prefix":
		r.partialPrefix, err = s.Boolean()
	case name == "expires":
		if s.Null() {
			return true, nil
		}
		if text, err = s.Text(); err == nil && text != "" {
			var valid bool
			if r.key.Expires, valid = request.ParseTime(strings.ToUpper(text)); !valid {
				err = s.Errorf("expires must be an RFC 3339 time such as 2026-11-22T10:00:00Z")
			}
		}
	case name == "certificate":
		r.key.Certificate, err = s.Boolean()
	case name == "neighbor_proofs":
		r.key.NeighborProofs, err = s.Boolean()
	case name == "tenant":
		r.key.Tenant, err = scanTenant(s)
	case name == "append_only":
		r.key.AppendOnly, err = s.Boolean()
	case name == "allow_adds":
		r.key.AllowAdds, err = s.Boolean()
	case name == "manage_subjects":
		r.key.ManageSubjects, err = s.Boolean()
	case name == "open_tenants":
		r.key.OpenTenants, err = s.Boolean()
	case name == "extend_tenant":
		r.mayExtendTenant, err = s.Boolean()
	case name == "reserved_prefix":
		r.reserved, err = s.Text()
	default:
		return false, nil
	}
	return true, err
}

// addPrefix adds a prefix to the requested access key or tenant.
func (r *keyRequest) addPrefix(prefix string) error {
	if len(r.key.Prefixes) == access.MaxPrefixes {
		return badRequest(fmt.Sprintf("a tenant or an access key can be given at most %d prefixes", access.MaxPrefixes))
	}

	r.key.Prefixes = append(r.key.Prefixes, prefix)
	return nil
}

// scanOverlap parses how long an old key stays valid after a rotation.
func scanOverlap(s *request.Scanner) (time.Duration, error) {
	text, err := s.Text()
	if err != nil {
		return 0, err
	}
	overlap, err := time.ParseDuration(text)
	if err != nil || overlap < 0 {
		return 0, s.Errorf("overlap must be a duration for which the previous key stays valid, such as 24h, 90m or 0s")
	}
	return overlap, nil
}
