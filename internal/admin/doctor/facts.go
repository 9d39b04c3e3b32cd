package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
)

// Facts is the input of a diagnosis.
type Facts struct {
	Nodes []Node // the endpoints' nodes come first
	Local *Local // nil if this machine has no node
	// IsInMember indicates that a member gathered the facts, not a command.
	IsInMember bool
}

// Node is the result of querying one URL.
type Node struct {
	URL    string
	Health *Health        // nil without a response
	Status *client.Status // nil without a response or without permission
	// Failure explains why Health or Status is missing. Barred indicates that the access key or TLS
	// is the cause, not the node.
	Failure string
	Barred  bool
	// Withheld indicates that the access key was not sent to URL and that no other node relayed the
	// requests, so that Health has only its public part.
	Withheld bool
	relay    string // the base URL through which the node was queried, if not URL
	// probeFailure explains why ProbeKeys has no result for the node's key service.
	probeFailure string

	FreeBytes, ReserveBytes uint64 // disk space; 0 if unknown
	// UndecidedBooks has the records prefixes of the books that an admin can convert, so that the node decides them.
	UndecidedBooks []string
}

// Health is the part of the /health response that a diagnosis uses.
type Health struct {
	client.Health
	WritesRejected bool   `json:"writes_rejected"`
	KeyProbe       string `json:"key_probe"`
	Tier           struct {
		Usable bool
		Section
	}
	Conditions         []Section
	FailingJobs        []string `json:"failing_jobs"`
	Settings           map[string]string
	Clock, Certificate Section
	ClusterCertificate Section `json:"cluster_certificate"`
	Signing            struct {
		Problem   string
		Witnesses []struct{ Name, Problem string }
		Holders   struct{ Problem string }
	}
	Damaged []struct {
		Segment, What string
		Remedy        string // a shell command; only for a hidden segment
		Section
	}
}

// A Section is a part of /health that may report a problem.
type Section struct {
	Problem string
	Code    condition.Code
}

func (h *Health) condition() condition.Code { return condition.Code(h.Code) }

// name returns the name that findings use for a responding node.
func (n *Node) name() string {
	if n.Health.NodeID == 0 {
		return n.URL
	}
	return fmt.Sprintf("node %d", n.Health.NodeID)
}

// cluster returns the node's cluster ID, or "" if unknown.
func (n *Node) cluster() string {
	if n.Status == nil {
		return ""
	}
	return n.Status.ClusterID
}

// Local describes the node on this machine. Problem fields are empty if there is no problem.
type Local struct {
	ConfigFile  string `json:"config_file,omitempty"`
	ConfigError string `json:"config_error,omitempty"`
	Unreadable  string `json:"unreadable,omitempty"` // a permission error for this user

	Dir       string `json:"data_dir,omitempty"`
	Empty     bool   `json:"empty"`   // Dir holds no ledger
	Stopped   bool   `json:"stopped"` // no process holds Dir's lock
	NodeID    uint64 `json:"node_id,omitempty"`
	ClusterID string `json:"cluster_id,omitempty"`
	Mismatch  string `json:"mismatch,omitempty"` // why Dir does not match the configuration
	Copy      string `json:"copy,omitempty"`     // why the directory is rejected as a copy
	Moved     string `json:"moved,omitempty"`    // evidence that addresses have changed

	Owner     string `json:"owner,omitempty"`   // the node's user
	Foreign   string `json:"foreign,omitempty"` // a file owned by another user
	FreeBytes uint64 `json:"free_bytes"`
	// minimum free space that the node keeps; 0 if the space is unknown
	ReserveBytes uint64 `json:"reserve_bytes"`

	Damage    []string `json:"damage,omitempty"`
	Unchecked bool     `json:"unchecked,omitempty"` // the corruption check did not finish in time

	BadCertificates      []string `json:"bad_certificates,omitempty"`
	ExpiringCertificates []string `json:"expiring_certificates,omitempty"`

	// Endpoints are the node's own address and the member addresses recorded in Dir.
	Endpoints []string `json:"endpoints,omitempty"`

	own []string // the node's own HTTP addresses

	settings, logFile string
	secrets           []string
	configWhere       string // ConfigError without the quoted value
}

// IsOwnEndpoint reports whether url is the local node's own address. The other endpoints come from
// the member list and are not verified.
func (l *Local) IsOwnEndpoint(url string) bool {
	_, addr, _ := strings.Cut(url, "://")
	return slices.Contains(l.own, addr)
}

// LocalIsForeign reports whether the local node belongs to a different cluster than all responding
// nodes. It is false if no node reported its cluster.
func (f Facts) LocalIsForeign() bool {
	told := false
	for _, n := range f.Nodes {
		if f.Local == nil || (n.cluster() != "" && n.cluster() == f.Local.ClusterID) {
			return false
		}
		told = told || n.cluster() != ""
	}
	return told
}
