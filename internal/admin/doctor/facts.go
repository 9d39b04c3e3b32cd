package doctor

import (
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/condition"
)

// Facts are all that a diagnosis goes by.
type Facts struct {
	Nodes []Node // those at the endpoints first
	Local *Local // nil where this machine has no node
}

// Node is what came of asking at one URL.
type Node struct {
	URL    string
	Health *Health        // nil without an answer
	Status *client.Status // nil without an answer, or without the right to one
	// Failure is why one of the two is missing. Barred says that the cause is the key or TLS, and not the node.
	Failure string
	Barred  bool

	FreeBytes, ReserveBytes uint64 // of its disk; 0 where unknown
}

// Health is the answer of /health, as far as a diagnosis reads it.
type Health struct {
	client.Health
	WritesRejected bool `json:"writes_rejected"`
	Tier           struct {
		Usable bool
		Section
	}
	Clock, Certificate Section
	ClusterCertificate Section `json:"cluster_certificate"`
	Signing            struct {
		Problem   string
		Witnesses []struct{ Name, Problem string }
	}
	Damaged []struct {
		Segment, What string
		Section
	}
}

// Section is a part of /health that may have a problem.
type Section struct {
	Problem string
	Code    string
}

func (s Section) condition() condition.Code { return conditionOf(s.Code, s.Problem) }

func (h *Health) condition() condition.Code { return conditionOf(h.Code, h.Detail) }

// rejectsWrites reports whether the node serves reads but rejects writes.
func (h *Health) rejectsWrites() bool {
	return h.WritesRejected || h.Code == "" && strings.HasPrefix(h.Detail, condition.LegacyWritesRejected)
}

// conditionOf returns the code that a node reported. Nodes that predate codes send only a message.
func conditionOf(code, message string) condition.Code {
	if code == "" {
		return condition.FromMessage(message)
	}
	return condition.Code(code)
}

// name is what a finding calls a node that has answered.
func (n *Node) name() string {
	if n.Health.NodeID == 0 {
		return n.URL
	}
	return fmt.Sprintf("node %d", n.Health.NodeID)
}

// cluster is the id of the node's cluster; empty where unknown.
func (n *Node) cluster() string {
	if n.Status == nil {
		return ""
	}
	return n.Status.ClusterID
}

// Local is what this machine has of a node. Texts are empty where nothing is wrong.
type Local struct {
	ConfigFile  string `json:"config_file,omitempty"`
	ConfigError string `json:"config_error,omitempty"`
	Unreadable  string `json:"unreadable,omitempty"` // what this user may not read

	Dir       string `json:"data_dir,omitempty"`
	Empty     bool   `json:"empty"`   // Dir holds no ledger
	Stopped   bool   `json:"stopped"` // no process holds Dir's lock
	NodeID    uint64 `json:"node_id,omitempty"`
	ClusterID string `json:"cluster_id,omitempty"`
	Mismatch  string `json:"mismatch,omitempty"` // why Dir does not fit the configuration
	Moved     string `json:"moved,omitempty"`    // what shows that addresses have changed

	Owner        string `json:"owner,omitempty"`   // the node's user
	Foreign      string `json:"foreign,omitempty"` // a file of another user
	FreeBytes    uint64 `json:"free_bytes"`
	ReserveBytes uint64 `json:"reserve_bytes"` // the least that the node keeps free; 0 where the space is unknown

	Damage    []string `json:"damage,omitempty"`
	Unchecked bool     `json:"unchecked,omitempty"` // the search for damage did not end in time

	BadCertificates      []string `json:"bad_certificates,omitempty"`
	ExpiringCertificates []string `json:"expiring_certificates,omitempty"`

	// Endpoints are where the node listens, and where Dir has the other members.
	Endpoints []string `json:"endpoints,omitempty"`

	settings, logFile string
	secrets           []string
	configWhere       string // ConfigError without the value that it quotes
}

// LocalIsForeign says that nodes have told their clusters, and that the local node is of none of them.
func (f Facts) LocalIsForeign() bool {
	told := false
	for _, n := range f.Nodes {
		if f.Local == nil || n.cluster() != "" && n.cluster() == f.Local.ClusterID {
			return false
		}
		told = told || n.cluster() != ""
	}
	return told
}
