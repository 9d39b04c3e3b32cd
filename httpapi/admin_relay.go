package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/diag"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// The relay lets a caller read another member's diagnostics through the node that it trusts with
// its credentials. That node authorizes the request, and passes on only the request target, without
// the credentials. A response travels between members as:
//
//	status u16 · body

// relayTimeout limits the wait for a member, in addition to the duration of a CPU profile.
const relayTimeout = 5 * time.Second

// addRelayedRoutes creates the routes that ServeRelayed uses for a GET route, if it has any. They
// are not in the router, so clients cannot reach them.
func (a *API) addRelayedRoutes(of routeSpec) {
	for path := range of.relayedTypes {
		rt := a.newRoute(http.MethodGet, routeSpec{pattern: of.pattern, class: of.class, handler: of.handler,
			needs: anyOf(access.Nothing), params: of.params, probe: true, relayedTypes: of.relayedTypes,
			whileClosed: of.whileClosed})
		rt.relayed = true
		a.relayedRoutes[path] = rt
	}
}

// relayRequest serves GET /cluster/relay/<node id>/<path>.
func (a *API) relayRequest(c *call) error {
	member, path, _ := strings.Cut(c.req.rawKey, "/")
	path = "/" + path
	id, err := strconv.ParseUint(member, 10, 64)
	rt := a.relayedRoutes[path]
	if err != nil || rt == nil {
		return badRequest("expected a node id and the path of a status, metrics or debug route, as in /cluster/relay/2/health")
	}
	mediaType := rt.relayedTypes[path]
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	seconds, given, err := q.getUint("seconds")
	if err != nil {
		return err
	}
	switch {
	case path == "/health" && isKeyProbeRequested(c):
		path += "?probe_keys=1"
	case given:
		path += "?seconds=" + strconv.FormatUint(seconds, 10)
	}
	ctx, cancel := context.WithTimeout(c.req.Context(), relayTimeout+time.Duration(min(seconds, diag.MaxCPUSeconds))*time.Second)
	defer cancel()
	status, body, err := a.queryMember(ctx, c.backend, id, path)
	if err != nil {
		return err
	}
	c.resp.head.add("Content-Type", mediaType)
	c.resp.head.add("Cache-Control", "no-store")
	c.resp.send(status, body)
	return nil
}

// A Relay returns the body of a member's response to a GET of a status or metrics route.
type Relay = func(ctx context.Context, member uint64, path string) ([]byte, error)

// getDiagnosis serves GET /cluster/diagnosis.
func (a *API) getDiagnosis(c *call) error {
	if a.opt.Diagnose == nil {
		return noRoute()
	}
	relay := func(ctx context.Context, member uint64, path string) ([]byte, error) {
		_, body, err := a.queryMember(ctx, c.backend, member, path)
		return body, err
	}
	return c.resp.encodeJSON(http.StatusOK, a.opt.Diagnose(c.req.Context(), relay, c.backend.Status.Status().NodeID))
}

// queryMember returns the response of a member, which may be this node, to a relayed request.
func (a *API) queryMember(ctx context.Context, b *Backend, id uint64, target string) (status int, body []byte, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(a.closing, cancel)()
	var result []byte
	if id == b.Status.Status().NodeID {
		result = a.ServeRelayed(ctx, target)
	} else if b.Member != nil {
		if result, err = b.Member.Cluster.QueryMember(ctx, id, target); err != nil {
			return 0, nil, err
		}
	}
	if len(result) >= 2 {
		status = int(binary.BigEndian.Uint16(result))
	}
	path, _, _ := strings.Cut(target, "?")
	if status != http.StatusOK && (status != http.StatusServiceUnavailable || path != "/health") {
		return 0, nil, &nodeapi.Unavailable{Reason: nodeapi.NotReady,
			Detail: "node " + strconv.FormatUint(id, 10) + " did not serve the relayed request"}
	}
	return status, result[2:], nil
}

// ServeRelayed serves a request that another member has authorized, and returns the encoded
// response. It returns nil if target cannot be relayed. It must be called only for members.
func (a *API) ServeRelayed(ctx context.Context, target string) (result []byte) {
	path, _, _ := strings.Cut(target, "?")
	rt := a.relayedRoutes[path]
	if rt == nil {
		return nil
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://localhost"+target, http.NoBody)
	if err != nil {
		return nil
	}
	r.RequestURI = target
	defer func() { // as an HTTP server does; serve aborts a response with a panic
		if recover() != nil {
			result = nil
		}
	}()
	w := &bufferedResponse{header: http.Header{}}
	a.serve(rt, path[strings.LastIndexByte(path, '/')+1:], w, r)
	return append(binary.BigEndian.AppendUint16(nil, uint16(cmp.Or(w.status, http.StatusOK))), w.Bytes()...)
}

// bufferedResponse is an http.ResponseWriter that keeps the response in memory.
type bufferedResponse struct {
	bytes.Buffer
	header http.Header
	status int
}

func (b *bufferedResponse) Header() http.Header    { return b.header }
func (b *bufferedResponse) WriteHeader(status int) { b.status = status }

// getDebugPart serves GET /v1/admin/debug/{part}. It does not need a leader.
func (h adminHandler) getDebugPart(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	seconds, given, err := q.getUint("seconds")
	if err != nil || (given && (seconds < 1 || seconds > diag.MaxCPUSeconds)) {
		return badRequest(fmt.Sprintf("seconds must be a number from 1 to %d", diag.MaxCPUSeconds))
	}
	c.req.liftHeaderDeadline()
	ctx, cancel := context.WithCancel(c.req.Context())
	defer cancel()
	defer context.AfterFunc(h.closing, cancel)()
	body, mediaType, err := h.opt.Debug.Part(ctx, c.req.rawKey, time.Duration(max(seconds, 1))*time.Second)
	switch {
	case errors.Is(err, diag.ErrNoPart):
		return badRequest(err.Error())
	case errors.Is(err, diag.ErrBusy):
		return &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Detail: err.Error()}
	case err != nil:
		return err
	}
	c.resp.head.add("Content-Type", mediaType)
	c.resp.send(http.StatusOK, body)
	return nil
}
