package httpapi

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/sign"
)

// keylessProver is a node whose signed answers wait for a signing key that never comes.
type keylessProver struct{ *endlessBackend }

func (keylessProver) ProveAnswer(prove.AnswerOptions, prove.Cover) (*prove.Answer, error) {
	return nil, sign.ErrNoSigner
}

// Answers and batches stay on the fast path, where both a disconnect and a revocation end them.
func TestFastPathEndsWaitingPosts(t *testing.T) {
	question := stateproof.AnswerRequest{
		Question: &stateproof.Question{Kind: stateproof.AskKeys, Keys: []stateproof.KeyAt{{Key: "a"}}},
	}
	requests := map[string]struct{ target, media, body string }{
		"answer": {"/v1/proof/answer", stateproof.AnswerMediaType, string(question.Append(nil))},
		"batch":  {"/v1/batch?wait=checkpoint", mediaJSON, `{"ops":[{"op":"put","key":"a","value":"v"}]}`},
	}
	for name, request := range requests {
		for _, ending := range []string{"disconnect", "revocation"} {
			t.Run(name+"/"+ending, func(t *testing.T) {
				b, ring := newEndlessBackend(t, true)
				r := newTestServer(t, func(o *Options) {
					o.Backend = serving(keylessProver{b})
					o.RequestTimeout = time.Hour
				})
				conn := r.dial()
				defer conn.Close()
				fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: x\r\n%s\r\nContent-Type: %s\r\nContent-Length: %d\r\n\r\n%s",
					request.target, bearer(ring["app"]), request.media, len(request.body), request.body)
				r.eventually("the request waits", func() bool { return r.api.leases.countWatched() == 1 })

				metrics := doRequest(r.api, "GET /metrics/prometheus", "", bearer(ring["app"])).body
				if !strings.Contains(metrics, "\nscribe_http_connections_general_total 0\n") {
					t.Error("the connection has left the fast path")
				}

				if ending == "disconnect" {
					conn.Close()
				} else {
					ring.revoke(t, b.model, "app")
					if got := r.readReply(conn, "POST"); !strings.Contains(got.body, codeUnauthenticated) {
						t.Errorf("status %d: %s", got.status, got.body)
					}
				}
				r.waitIdle()
			})
		}
	}
}
