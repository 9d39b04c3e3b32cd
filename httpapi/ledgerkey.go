package httpapi

import (
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/sign"
)

// keyChanges answers /checkpoint/key/changes: the signed notes by which whoever trusts an old key finds the one of today.
func (h proofHandler) getKeyChanges(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	changes, err := h.backend.KeyChanges()
	if err != nil {
		return err
	}
	c.resp.w.Header()["Cache-Control"] = c.resp.fixed.noCache
	return c.resp.encodeJSON(http.StatusOK, struct {
		Changes []string `json:"changes"`
	}{list(changes)})
}

// rotateSigningKey answers POST /v1/admin/signing/rotate.
func (h keysHandler) rotateSigningKey(c *call) error {
	body, err := c.body.readKeyBody()
	if err != nil {
		return err
	}
	r, err := decodeReplacement(body)
	if err != nil {
		return err
	}
	wait, cancel := c.req.waitContext()
	defer cancel()
	done, err := h.backend.ReplaceKey(wait, c.auth.principalName(), r)
	if err != nil {
		return signingProblem(err)
	}
	c.auth.subject = done.Key
	_, _ = c.read.awaitCheckpoint(done.Seq) // the key is the ledger's, whether its first checkpoint comes in time or not
	return c.resp.encodeJSON(http.StatusOK, struct {
		Key             string    `json:"key"`
		Seq             uint64    `json:"seq"`
		PreviousExpires time.Time `json:"previous_expires"`
	}{done.Key, done.Seq, done.PreviousUntil.UTC().Truncate(time.Second)})
}

// decodeReplacement reads the body of a rotation, which may be empty.
func decodeReplacement(body []byte) (nodeapi.KeyReplacement, error) {
	r := nodeapi.KeyReplacement{KeepOld: defaultOverlap}
	if len(body) == 0 {
		return r, nil
	}
	err := request.DecodeObject(body, func(s *request.Scanner, name string) (known bool, err error) {
		switch name {
		case "overlap":
			r.KeepOld, err = scanOverlap(s)
		case "lost":
			r.Lost, err = s.Boolean()
		case "key":
			r.Key, err = scanVerifier(s, name)
		case "replaces":
			r.Replaces, err = scanVerifier(s, name)
		default:
			return false, nil
		}
		return true, err
	})
	return r, err
}

// scanVerifier reads a public key. Any other text stays out of the message, since it may be a private key.
func scanVerifier(s *request.Scanner, name string) (string, error) {
	text, err := s.Text()
	if text = strings.TrimSpace(text); err == nil && !sign.IsVerifier(text) {
		err = s.Errorf("%s is a public key, origin+hash+base64", name)
	}
	return text, err
}

// signingProblem is the answer to a rotation that was refused.
func signingProblem(err error) error {
	var refused *nodeapi.ChangeError
	switch {
	case errors.As(err, &refused) && refused.Problem == nodeapi.Conflict:
		return &problem{status: http.StatusConflict, code: codeSigningConflict, detail: refused.Reason}
	case errors.As(err, new(*nodeapi.KeyElsewhereError)), errors.Is(err, sign.ErrNoSigner):
		return &problem{status: http.StatusConflict, code: codeSigningConflict, detail: err.Error()}
	}
	return err
}
