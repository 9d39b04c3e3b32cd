package httpapi

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/request"
)

// keyRequest is what the body asks for of a key that is made or rotated.
type keyRequest struct {
	key      access.Key
	reserved string        // the prefix of the ledger's own entries, with its first key
	overlap  time.Duration // of a rotation
	hash     *access.Hash  // of a secret that the client has drawn; nil: one is to be drawn here
}

// maxKeyBody bounds the body: all prefixes that a key may have, with every byte escaped.
const maxKeyBody = 16<<10 + 6*access.MaxPrefixes*access.MaxPrefixBytes

// readKeyBody reads the JSON body of a request about a key.
func (br *bodyReader) readKeyBody() ([]byte, error) {
	if err := checkJSONType(br.req.Header.Get("Content-Type")); err != nil {
		br.unread = true
		return nil, err
	}
	return br.readAll(maxKeyBody, func() error {
		return badRequest("the body that asks for a key has at most " + strconv.Itoa(maxKeyBody) + " bytes")
	})
}

// readKeyRequest reads the body for a new key or, with made unset, for a rotation, which needs none.
func readKeyRequest(c *call, made bool) (*keyRequest, error) {
	body, err := c.body.readKeyBody()
	if err != nil {
		return nil, err
	}
	r := &keyRequest{overlap: defaultOverlap}
	if len(body) == 0 && !made {
		return r, nil
	}
	return r, r.decode(body, made)
}

// decode reads the body, as strictly as a batch is read: a prefix under a misspelled name would be left out, and open the whole ledger.
func (r *keyRequest) decode(body []byte, made bool) error {
	return request.DecodeObject(body, func(s *request.Scanner, name string) (bool, error) { return r.member(s, name, made) })
}

// member reads the value of one name, if it is known.
func (r *keyRequest) member(s *request.Scanner, name string, made bool) (known bool, err error) {
	var text string
	switch {
	case name == "secret_sha256":
		if s.Null() {
			return true, nil
		}
		if text, err = s.Text(); err == nil {
			r.hash = new(access.Hash)
			if r.hash.UnmarshalText([]byte(text)) != nil {
				err = s.Errorf("secret_sha256 has 64 hex digits")
			}
		}
	case name == "overlap" && !made:
		r.overlap, err = scanOverlap(s)
	case !made:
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
			if len(r.key.Prefixes) == access.MaxPrefixes {
				return errors.Join(err, s.Errorf("a key has at most %d prefixes", access.MaxPrefixes))
			}
			r.key.Prefixes = append(r.key.Prefixes, prefix)
			return err
		})
	case name == "expires":
		if s.Null() {
			return true, nil
		}
		if text, err = s.Text(); err == nil && text != "" {
			var valid bool
			if r.key.Expires, valid = request.ParseTime(strings.ToUpper(text)); !valid {
				err = s.Errorf("expires is an RFC 3339 time such as 2026-11-22T10:00:00Z")
			}
		}
	case name == "certificate":
		r.key.Certificate, err = s.Boolean()
	case name == "reserved_prefix":
		r.reserved, err = s.Text()
	default:
		return false, nil
	}
	return true, err
}

// scanOverlap reads how long an old key goes on beside a new one.
func scanOverlap(s *request.Scanner) (time.Duration, error) {
	text, err := s.Text()
	if err != nil {
		return 0, err
	}
	overlap, err := time.ParseDuration(text)
	if err != nil || overlap < 0 {
		return 0, s.Errorf("overlap is how long the key before goes on, such as 24h, 90m or 0s")
	}
	return overlap, nil
}
