package gateway

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

//go:embed openapi.yaml
var document string

const probeTimeout = 3 * time.Second

// serveStatus serves the requests that are not calls. They need no access key.
func (s *server) serveStatus(w http.ResponseWriter, r *http.Request) {
	if rejection := s.checkOrigin(r); rejection != nil {
		sendProblem(w, rejection)
		return
	}
	switch r.URL.Path {
	case "/healthz":
		sendJSON(w, http.StatusOK, map[string]bool{"alive": true})
	case "/readyz":
		s.serveReadiness(w)
	case "/metrics":
		s.metrics.handler.ServeHTTP(w, r)
	case "/openapi.yaml":
		w.Header().Set("Content-Type", "application/yaml")
		_, _ = io.WriteString(w, document) // It fails only if the caller has gone.
	default:
		sendProblem(w, newProblem(http.StatusNotFound, client.CodeNoRoute,
			"this is a gateway, which has none of a node's routes; /openapi.yaml lists its own"))
	}
}

// serveReadiness succeeds if the client may send writes, and can fetch and accept a current checkpoint.
func (s *server) serveReadiness(w http.ResponseWriter) {
	_, err, _ := s.probes.Do("", func() (any, error) {
		ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
		defer cancel()
		if err := s.client.CheckKeyName(ctx); err != nil {
			return nil, err
		}
		return s.client.SizeBefore(ctx, time.Time{})
	})
	if errors.Is(err, client.ErrKeyNameChanged) {
		s.opts.Logger.Error("not ready until restarted", "error", err)
		sendProblem(w, newProblem(http.StatusServiceUnavailable, codeRestartRequired,
			"the access key was replaced, so the gateway sends no writes; restart it; its log has the cause"))
		return
	}
	if err != nil {
		s.opts.Logger.Warn("not ready", "error", err)
		sendProblem(w, newProblem(http.StatusServiceUnavailable, classify(err).Code,
			"cannot verify a current checkpoint; the gateway's log has the cause"))
		return
	}
	sendJSON(w, http.StatusOK, map[string]bool{"ready": true})
}

// Probe returns an error unless the gateway at address is ready.
func Probe(ctx context.Context, address netip.AddrPort) error {
	ctx, cancel := context.WithTimeout(ctx, 2*probeTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address.String()+"/readyz", nil)
	if err != nil {
		return err
	}
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return fmt.Errorf("no gateway responds at %s: %v", address, err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the gateway at %s is not ready (status %d); its log has the cause", address, response.StatusCode)
	}
	return nil
}
