package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"mime"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

const (
	// maxChangeBody is the maximum body size of a membership change.
	maxChangeBody = 16 << 10
	// maxAddr is the maximum length of an address. A host name has at most 253 bytes (RFC 1035
	// §2.3.4).
	maxAddr = 260
	// localApplyWait is how long to wait for this node to apply a committed change, so that the
	// member list in the response reflects it.
	localApplyWait = time.Second
)

// addMember serves POST /cluster/join.
func (h clusterHandler) addMember(c *call) error {
	m, err := readChange(c, changeJoin)
	switch {
	case err != nil:
		return err
	case m.NodeID == 0 && m.Instance == 0:
		return missingNodeID()
	case !isDialable(m.RaftAddr):
		return badRequest(`"raft_addr" must be the host:port at which other members reach the node, such as 10.0.0.4:9001`)
	case m.HTTPAddr != "" && !isDialable(m.HTTPAddr):
		return badRequest(`"http_addr" must be host:port, such as 10.0.0.4:8001`)
	}
	return h.applyChange(c, changeJoin, m, func(ctx context.Context) (uint64, error) {
		joined, err := h.backend.Member.Cluster.Join(ctx, m.JoinRequest)
		return cmp.Or(m.NodeID, joined.NodeID), err
	})
}

// removeMember serves POST /cluster/leave.
func (h clusterHandler) removeMember(c *call) error {
	return h.changeByID(c, changeLeave, h.backend.Member.Cluster.Leave)
}

// promoteMember serves POST /cluster/promote.
func (h clusterHandler) promoteMember(c *call) error {
	return h.changeByID(c, "promote", h.backend.Member.Cluster.Promote)
}

// demoteMember serves POST /cluster/demote.
func (h clusterHandler) demoteMember(c *call) error {
	return h.changeByID(c, "demote", h.backend.Member.Cluster.Demote)
}

// transferLeadership serves POST /cluster/transfer. Without a node_id, any voter can become the
// leader.
func (h clusterHandler) transferLeadership(c *call) error {
	return h.changeByID(c, changeTransfer, h.backend.Member.Cluster.Transfer)
}

func (h clusterHandler) changeByID(c *call, what string, do func(context.Context, uint64) error) error {
	m, err := readChange(c, what)
	switch {
	case err != nil:
		return err
	case m.NodeID == 0 && what != changeTransfer:
		return missingNodeID()
	case m.acceptsSplitBrain:
		do = h.backend.Member.Cluster.SplitLeave
	case m.force:
		do = h.backend.Member.Cluster.ForceLeave
	}
	return h.applyChange(c, what, m, func(ctx context.Context) (uint64, error) { return m.NodeID, do(ctx, m.NodeID) })
}

// The names of the changes that need special handling.
const (
	changeJoin     = "join"
	changeLeave    = "leave"
	changeTransfer = "transfer" // the only change that leaves the membership as it is
)

// changeRequest is the body of a membership change.
type changeRequest struct {
	nodeapi.JoinRequest      // only a join uses more than NodeID
	force               bool // leave only: also remove the last holder of the signing key
	acceptsSplitBrain   bool // leave only: like force, and also remove a member that may have failed over
}

func missingNodeID() *problem {
	return badRequest(`the request body must name a node, as in {"node_id":4}; IDs start at 1`)
}

// readChange reads the body of a membership change.
func readChange(c *call, what string) (changeRequest, error) {
	if err := checkJSONType(c.req.Header.Get("Content-Type")); err != nil {
		c.body.unread = true
		return changeRequest{}, err
	}
	body, err := c.body.readAll(maxChangeBody, func() error {
		return badRequest("the body of a membership change must be at most " + strconv.Itoa(maxChangeBody) + " bytes")
	})
	if err != nil {
		return changeRequest{}, err
	}
	return decodeChange(body, what)
}

// decodeChange parses {"node_id":4,…} as strictly as a batch, because a mistake could remove the
// wrong member.
func decodeChange(body []byte, what string) (m changeRequest, err error) {
	join := what == changeJoin
	err = request.DecodeObject(body, func(s *request.Scanner, name string) (known bool, err error) {
		switch {
		case name == "node_id":
			m.NodeID, err = s.Number("a node id")
		case what == changeLeave && name == "force":
			m.force, err = s.Boolean()
		case what == changeLeave && name == "accept_split_brain":
			m.acceptsSplitBrain, err = s.Boolean()
		case join && name == "raft_addr":
			m.RaftAddr, err = s.Text()
		case join && name == "http_addr":
			m.HTTPAddr, err = s.Text()
		case join && name == "region":
			m.Region, err = s.Text()
		case join && name == "learner":
			m.Learner, err = s.Boolean()
		case join && name == "instance":
			m.Instance, err = readInstance(s)
		default:
			return false, nil
		}
		return true, err
	})
	return m, err
}

// readInstance parses a nonzero number from a string of hex digits.
func readInstance(s *request.Scanner) (uint64, error) {
	text, err := s.Text()
	if err != nil {
		return 0, err
	}
	n, err := strconv.ParseUint(text, 16, 64)
	if err != nil || n == 0 {
		return 0, s.Errorf("instance must be a string of up to 16 hex digits, and must not be 0")
	}
	return n, nil
}

// checkJSONType accepts application/json, no content type, and the content type that curl sends by
// default.
func checkJSONType(contentType string) error {
	if contentType == "" {
		return nil
	}
	media, _, err := mime.ParseMediaType(contentType)
	if err == nil && (media == "application/json" || media == "application/x-www-form-urlencoded") {
		return nil
	}
	return &problem{status: http.StatusUnsupportedMediaType, code: codeMediaType,
		detail: "the Content-Type must be application/json"}
}

// isDialable reports whether addr is a valid host:port.
func isDialable(addr string) bool {
	host, port, err := net.SplitHostPort(addr)
	if err != nil || host == "" || len(addr) > maxAddr || strings.ContainsAny(host, " \t\r\n/\\@?#\x00") {
		return false
	}
	n, err := strconv.ParseUint(port, 10, 16)
	return err == nil && n > 0
}

// applyChange makes a change and responds with this node's view of the members afterwards.
func (h clusterHandler) applyChange(c *call, what string, m changeRequest,
	do func(context.Context) (id uint64, err error)) error {
	c.auth.setSubjectNode(m.NodeID)
	wait, cancel := c.req.waitContext()
	defer cancel()
	if err := h.recordChange(wait, c, what, m); err != nil {
		return err
	}
	id, err := do(wait)
	if err != nil {
		return err
	}
	c.auth.setSubjectNode(id)
	b := h.backend
	if s := b.Status.Status(); id != s.NodeID {
		// The change is committed, but this node may not have applied it yet. A timeout here is not
		// an error.
		ctx, cancel := context.WithTimeout(c.req.Context(), localApplyWait)
		defer cancel()
		if err := b.Replica.Barrier(ctx); errors.Is(err, context.Canceled) {
			return err
		}
	}
	s := b.Status.Status()
	return c.resp.encodeJSON(http.StatusOK, struct {
		NodeID    uint64       `json:"node_id,omitempty"`
		ClusterID string       `json:"cluster_id"`
		LedgerID  string       `json:"ledger_id"`
		Leader    uint64       `json:"leader"`
		Members   []memberJSON `json:"members"`
	}{id, s.ClusterID, s.LedgerID, s.Leader, membersJSON(s.Members)})
}

func (az *authorization) setSubjectNode(id uint64) {
	if id != 0 {
		az.subject = "node " + strconv.FormatUint(id, 10)
	}
}

// recordChange adds a membership change to the audit trail of a protected ledger. It is called
// before the change is made, so that no change goes unrecorded.
func (h clusterHandler) recordChange(ctx context.Context, c *call, what string, m changeRequest) error {
	if c.auth.principal == nil || what == changeTransfer {
		return nil
	}
	value, err := json.Marshal(struct {
		Asked     string `json:"asked"` // the change may still be rejected
		NodeID    uint64 `json:"node_id"`
		RaftAddr  string `json:"raft_addr,omitempty"`
		HTTPAddr  string `json:"http_addr,omitempty"`
		Learner   bool   `json:"learner,omitempty"`
		Force     bool   `json:"force,omitempty"`
		RequestID string `json:"request_id"`
	}{what, m.NodeID, m.RaftAddr, m.HTTPAddr, m.Learner, m.force, access.Redact(string(c.req.id))})
	if err != nil {
		return err
	}
	return h.backend.Member.Writes.Record(ctx, c.auth.principal.Name, "members/"+strconv.FormatUint(m.NodeID, 10), value)
}
