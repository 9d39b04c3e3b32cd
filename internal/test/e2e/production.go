package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// Production is the configuration of docs/getting-started/production.md for up to four nodes: TLS
// for clients and between members, access keys, and an archive, a key store and a backup in S3. It
// starts no node.
type Production struct {
	Backup string       // URL of the backup
	HTTP   *http.Client // trusts the cluster's CA

	t      testing.TB
	name   string // of the cluster, and the prefix of its archive and key store
	bucket string
	files  string   // directory of certificates and keys
	addrs  []string // the HTTP and Raft addresses of the nodes
	env    []string // the master key and the S3 settings
}

// NewProduction creates the CA, the master key and the access key "admin". Nodes and commands reach
// s3 at endpoint, which is its own or that of a proxy.
func NewProduction(t testing.TB, s3 *s3test.Server, endpoint string) *Production {
	t.Helper()
	p := NewProductionWithoutS3(t)
	p.bucket = s3.Bucket
	p.Backup = "s3://" + s3.Bucket + "/backup"
	for _, v := range s3.Environ() {
		v = strings.Replace(v, s3.Endpoint, endpoint, 1)
		p.env = append(p.env, v, strings.Replace(v, "_TIER_", "_ERASURE_", 1))
	}
	return p
}

// NewProductionWithoutS3 is like NewProduction for a single node, which has no archive and keeps the
// key store on its disk.
func NewProductionWithoutS3(t testing.TB) *Production {
	t.Helper()
	p := &Production{name: "payments", t: t, files: NewCA(t), addrs: FreePorts(t, 8)}
	p.HTTP = ClientTrusting(t, p.files, false)
	p.env = []string{NewMasterKeyFile(t).Env()}
	WantOutput(t, nil, 0, "key new "+p.File("admin.key"))
	return p
}

// Rehearsal returns the configuration of a separate ledger with the one node 1, for a restore. It has
// the same CA and keys, but its own addresses, archive and key store.
func (p *Production) Rehearsal() *Production {
	rehearsal := *p
	rehearsal.name = "rehearsal"
	rehearsal.addrs = FreePorts(p.t, 2)
	return &rehearsal
}

// File returns the path of a file next to the certificates. The access key NAME is in NAME.key.
func (p *Production) File(name string) string { return filepath.Join(p.files, name) }

// URL returns the endpoint of a node.
func (p *Production) URL(id int) string { return "https://" + p.httpAddr(id) }

// Archive returns the URL of the cluster's archive.
func (p *Production) Archive() string { return "s3://" + p.bucket + "/" + p.name + "/archive" }

func (p *Production) httpAddr(id int) string { return p.addrs[2*id-2] }
func (p *Production) raftAddr(id int) string { return p.addrs[2*id-1] }
func (p *Production) certName(id int) string { return fmt.Sprint(p.name, id) }

// InitialCluster returns the flag with which the nodes 1 to 3 form a cluster.
func (p *Production) InitialCluster() []string {
	return []string{"--initial-cluster", fmt.Sprintf("1=%s,2=%s,3=%s", p.raftAddr(1), p.raftAddr(2), p.raftAddr(3))}
}

// IssueNodeCert creates the certificate that NodeOptions names.
func (p *Production) IssueNodeCert(id int) {
	p.t.Helper()
	IssueCert(p.t, p.files, "node", p.certName(id), "127.0.0.1", "--ledger", p.name, "--node-id", fmt.Sprint(id))
}

// NodeOptions returns the flags and variables of a node. All sizes keep their defaults.
func (p *Production) NodeOptions(id int) Options {
	o := TLSOptions(p.files, p.certName(id))
	o.Args = append(o.Args, "--node-id", fmt.Sprint(id), "--listen", p.httpAddr(id), "--raft-listen", p.raftAddr(id))
	o.Env = slices.Concat(p.storeEnv(), MemberTLS(p.files, p.certName(id), "require"), []string{
		"SCRIBE_CLUSTER_NAME=" + p.name,
		"SCRIBE_ACCESS_ADMIN_KEY_FILE=" + p.File("admin.key"),
		"SCRIBE_DISCOVERY_BROADCAST=false",
		"SCRIBE_DISCOVERY_MULTICAST=false",
	})
	return o
}

func (p *Production) storeEnv() []string {
	if p.bucket == "" {
		return p.env
	}
	return slices.Concat(p.env, []string{"SCRIBE_TIER_S3_PREFIX=" + p.name + "/archive", "SCRIBE_ERASURE_S3_PREFIX=" + p.name + "/keys"})
}

// Command returns a call of the scribe in binDir that sends the named access key to endpoints. If
// key is empty, the command gets neither.
func (p *Production) Command(binDir string, endpoints []string, key string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(binDir, "scribe"), args...)
	cmd.Env = slices.Concat(CleanEnv(), p.storeEnv(), []string{"SCRIBE_CA_FILE=" + p.File("ca.pem")})
	if key != "" {
		cmd.Env = append(cmd.Env, "SCRIBE_ENDPOINT="+strings.Join(endpoints, ","), "SCRIBE_KEY_FROM="+p.File(key+".key"))
	}
	return cmd
}

// Secret returns the named access key.
func (p *Production) Secret(key string) string {
	p.t.Helper()
	b, err := os.ReadFile(p.File(key + ".key"))
	testkit.NoError(p.t, err)
	return strings.TrimSpace(string(b))
}

// Health returns a node's status, and the whole response or the error.
func (p *Production) Health(id int) (status, text string) {
	request, err := http.NewRequestWithContext(p.t.Context(), http.MethodGet, p.URL(id)+"/health", nil)
	testkit.NoError(p.t, err)
	request.Header.Set("Authorization", "Bearer "+p.Secret("admin"))
	response, err := p.HTTP.Do(request)
	if err != nil {
		return "", err.Error()
	}
	defer response.Body.Close()
	var h struct{ Status string }
	body, _ := io.ReadAll(response.Body) // an incomplete body has no status
	_ = json.Unmarshal(body, &h)
	return h.Status, string(body)
}
