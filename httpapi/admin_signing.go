package httpapi

import (
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/runbook"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/sign"
)

// getKeyChanges serves /checkpoint/key/changes. It returns the signed notes that lead from an old
// verifier key to the current one.
func (h proofHandler) getKeyChanges(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	changes, err := h.backend.Tree.KeyChanges()
	if err != nil {
		return err
	}
	c.resp.w.Header()["Cache-Control"] = c.resp.fixed.noCache
	return c.resp.encodeJSON(http.StatusOK, struct {
		Changes []string `json:"changes"`
		// Archive tells a client that its key may be newer than anything that this server knows.
		Archive bool `json:"archive,omitempty"`
	}{emptyIfNil(changes), h.backend.isArchive()})
}

// rotateSigningKey serves POST /v1/admin/signing/rotate.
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
	done, err := h.backend.Member.Keys.ReplaceKey(wait, c.auth.principalName(), r)
	if err != nil {
		return signingProblem(err)
	}
	c.auth.subject = done.Key
	_, _ = c.read.awaitCheckpoint(done.Seq) // the rotation is valid even if its first checkpoint is late
	return c.resp.encodeJSON(http.StatusOK, struct {
		Key             string    `json:"key"`
		Seq             uint64    `json:"seq"`
		PreviousExpires time.Time `json:"previous_expires"`
	}{done.Key, done.Seq, done.PreviousUntil.UTC().Truncate(time.Second)})
}

// decodeReplacement parses the optional body of a signing key rotation.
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

// scanVerifier parses a verifier key. Invalid input is not echoed in the error, because it may be a
// private key.
func scanVerifier(s *request.Scanner, name string) (string, error) {
	text, err := s.Text()
	if text = strings.TrimSpace(text); err == nil && !sign.IsVerifier(text) {
		err = s.Errorf("%s must be a public key of the form origin+hash+base64", name)
	}
	return text, err
}

// signingProblem converts the error from a rejected rotation to a problem.
func signingProblem(err error) error {
	var rejected *nodeapi.ChangeError
	switch {
	case errors.As(err, &rejected) && rejected.Problem == nodeapi.Conflict:
		return &problem{status: http.StatusConflict, code: codeSigningConflict, detail: rejected.Reason}
	case errors.As(err, new(*nodeapi.KeyElsewhereError)), errors.Is(err, sign.ErrNoSigner):
		return &problem{status: http.StatusConflict, code: codeSigningConflict, detail: err.Error()}
	}
	return err
}

// signingJSON is the signing status in /health and /metrics.
type signingJSON struct {
	Origin    string        `json:"origin"`
	HasKey    bool          `json:"has_key"`   // this node has one of the ledger's private signing keys
	Signed    uint64        `json:"signed"`    // size of the latest signed checkpoint
	Published uint64        `json:"published"` // size of the checkpoint that GET /checkpoint returns
	Problem   string        `json:"problem,omitempty"`
	Runbook   string        `json:"runbook,omitempty"`
	Witnesses []witnessJSON `json:"witnesses,omitempty"`
	Holders   holdersJSON   `json:"holders,omitzero"`
}

// holdersJSON is a nodeapi.KeyHolders.
type holdersJSON struct {
	Voters  int    `json:"voters"`
	Quorum  int    `json:"quorum"`
	Problem string `json:"problem,omitempty"`
}

type witnessJSON struct {
	Name       string `json:"name"`
	Cosigned   uint64 `json:"cosigned"`
	CosignedAt string `json:"cosigned_at,omitempty"`
	Problem    string `json:"problem,omitempty"`
	Runbook    string `json:"runbook,omitempty"`
}

// signingOf converts the node's signing status to JSON. It returns nil if there is no status yet. A
// signing or witness problem does not affect the node's ability to serve.
func signingOf(s nodeapi.SigningStatus) *signingJSON {
	if s.Origin == "" && s.Problem == "" {
		return nil
	}
	out := &signingJSON{Origin: s.Origin, HasKey: s.HasKey, Signed: s.Signed, Published: s.Shown, Problem: s.Problem,
		Runbook: runbook.NotSigned.LinkFor(s.Problem), Holders: holdersJSON(s.Holders)}
	for _, w := range s.Witnesses {
		one := witnessJSON{Name: w.Name, Cosigned: w.Cosigned, Problem: w.Problem, Runbook: runbook.NotSigned.LinkFor(w.Problem)}
		if !w.CosignedAt.IsZero() {
			one.CosignedAt = w.CosignedAt.UTC().Format(time.RFC3339)
		}
		out.Witnesses = append(out.Witnesses, one)
	}
	return out
}
