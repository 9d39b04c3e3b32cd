//go:build years

package years

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// memoryLimit is the least memory that a node supports.
const memoryLimit = 256 * mib

// scaledSizes suit a disk of a few hundred MiB. Compaction and the tier policy keep their defaults.
var scaledSizes = []string{
	fmt.Sprint("SCRIBE_LIMITS_MEMORY_BYTES=", memoryLimit),
	"SCRIBE_STORAGE_SEAL_BYTES=8MiB",
	"SCRIBE_STORAGE_WAL_FILE_BYTES=4MiB",
	"SCRIBE_STORAGE_KEEP_LOG_BYTES=8MiB",
}

// A cluster is the ledger of docs/getting-started/production.md, with a file system for each member.
type cluster struct {
	*e2e.Production
	t        *testing.T
	s3       *e2e.StoreProxy
	members  []*member
	adminKey string

	// These apply to the members and commands that are started next.
	binDir string
	env    []string
}

type member struct {
	*e2e.Process
	id      int
	options e2e.Options
}

// newCluster prepares a cluster of the binaries in binDir, which has no member yet.
func newCluster(t *testing.T, binDir string, env ...string) *cluster {
	s3 := s3test.Start(t)
	c := &cluster{t: t, s3: e2e.StartStoreProxy(t, s3.Endpoint), binDir: binDir, env: env}
	c.Production = e2e.NewProduction(t, s3, c.s3.URL)
	c.adminKey = c.Secret("admin")
	return c
}

// startCluster forms a cluster on disks of the given sizes.
func startCluster(t *testing.T, binDir string, diskMiB [3]int, env ...string) *cluster {
	c := newCluster(t, binDir, env...)
	for _, size := range diskMiB {
		disk := e2e.MountSmallDisk(t, fmt.Sprint(size, "m"))
		c.addMember(disk.Inside("data"), disk.Enter, c.InitialCluster()...)
	}
	c.awaitHealth()
	return c
}

// addMember starts a node with the next ID. The arguments are those of e2e.Options.
func (c *cluster) addMember(dir string, wrap []string, args ...string) {
	id := len(c.members) + 1
	c.IssueNodeCert(id)
	m := &member{id: id, options: c.NodeOptions(id)}
	m.options.Dir = dir
	m.options.Wrap = wrap
	m.options.Args = append(m.options.Args, args...)
	c.members = append(c.members, m)
	c.start(m)
}

// start starts a member's process. With -artifacts, go test keeps its whole log.
func (c *cluster) start(m *member) {
	o := m.options
	o.BinDir = c.binDir
	o.Env = slices.Concat(o.Env, scaledSizes, c.env)
	process := e2e.Launch(c.t, o)
	m.Process = process
	logFile := filepath.Join(c.t.ArtifactDir(), fmt.Sprintf("node-%d-pid-%d.log", m.id, process.Pid()))
	c.t.Cleanup(func() { testkit.NoError(c.t, os.WriteFile(logFile, []byte(process.Log.String()), 0o600)) })
}

// restart restarts one member at a time, with the cluster's current binaries and variables.
func (c *cluster) restart() {
	for _, m := range c.members {
		m.Stop()
		c.start(m)
		c.awaitReady(m)
	}
}

func (c *cluster) awaitReady(members ...*member) {
	for _, m := range members {
		testkit.Eventually(c.t, patience, func() string {
			if _, err := c.get(m, "/readyz"); err != nil {
				return err.Error()
			}
			return ""
		})
	}
}

// restoreFromArchive publishes all writes, kills the members, and returns a ledger of one node that
// was restored from the bucket alone.
func (c *cluster) restoreFromArchive() *cluster {
	c.scribe("admin", "seal")
	c.scribe("admin", "tier")
	for _, m := range c.members {
		m.Kill()
	}
	restored := &cluster{Production: c.Rehearsal(), t: c.t, s3: c.s3, adminKey: c.adminKey, binDir: c.binDir}
	restored.env = []string{noCompaction} // its large disk would let it rewrite the whole ledger
	dir := filepath.Join(c.t.TempDir(), "data")
	restored.scribe("", "restore", c.Archive(), dir)
	restored.addMember(dir, nil)
	restored.awaitHealth()
	restored.scribe("admin", "disaster", "done", "access")
	return restored
}

const noCompaction = "SCRIBE_STORAGE_COMPACT_FAN_IN=0"

// audit checks the whole ledger, as the members serve it.
func (c *cluster) audit() {
	c.t.Helper()
	keyFile := e2e.SaveText(c.t, c.File("ledger.pub"), strings.Join(c.verifiers(), "\n"))
	report := c.scribe("admin", "audit", "--verifier-key", keyFile, "--state", filepath.Join(c.t.TempDir(), "audit"))
	if !strings.Contains(report, "\nresult      all holds\n") {
		c.t.Fatalf("the audit does not pass:\n%s", report)
	}
}

func (c *cluster) verifiers() []string {
	return strings.Fields(c.scribe("admin", "checkpoint", "--verifier-key"))
}

func (c *cluster) endpoints() (urls []string) {
	for _, m := range c.members {
		urls = append(urls, c.URL(m.id))
	}
	return urls
}

// scribe runs a command that must succeed, with the named access key or with none.
func (c *cluster) scribe(key string, args ...string) string {
	c.t.Helper()
	out, err := c.Command(c.binDir, c.endpoints(), key, args...).CombinedOutput()
	if err != nil {
		c.t.Fatalf("scribe %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// newClient returns a client of one member.
func (c *cluster) newClient(m *member, o client.Options) *client.Client {
	o.TLS = c.HTTP.Transport.(*http.Transport).TLSClientConfig.Clone()
	created, err := client.New([]string{c.URL(m.id)}, o)
	testkit.NoError(c.t, err)
	c.t.Cleanup(func() { created.Close() })
	return created
}

// awaitEach waits until check has returned "" for each member.
func (c *cluster) awaitEach(check func(*member) (missing string)) {
	c.t.Helper()
	for _, m := range c.members {
		testkit.Eventually(c.t, patience, func() string {
			select {
			case <-m.Done:
				c.t.Fatalf("node %d has exited", m.id)
			default:
			}
			if missing := check(m); missing != "" {
				return fmt.Sprintf("node %d: %s", m.id, missing)
			}
			return ""
		})
	}
}

func (c *cluster) awaitHealth() {
	c.t.Helper()
	c.awaitEach(func(m *member) string {
		if status, text := c.Health(m.id); status != "ok" {
			return text
		}
		return ""
	})
}

// awaitCondition waits until any member's /health has a condition with the given code.
func (c *cluster) awaitCondition(code string) {
	c.t.Helper()
	testkit.Eventually(c.t, patience, func() string {
		missing := "no member reports " + code
		for _, m := range c.members {
			_, text := c.Health(m.id)
			if strings.Contains(text, strconv.Quote(code)) {
				return ""
			}
			missing += "\n" + text
		}
		return missing
	})
}

// awaitMetric waits until a series has had the given value on each member.
func (c *cluster) awaitMetric(series string, want float64) {
	c.t.Helper()
	c.awaitEach(func(m *member) string {
		if got := c.metric(m, series); got != want {
			return fmt.Sprintf("%s is %v, want %v", series, got, want)
		}
		return ""
	})
}

// metric returns the value of a series that the member must have.
func (c *cluster) metric(m *member, series string) float64 {
	c.t.Helper()
	all, err := c.scrape(m)
	testkit.NoError(c.t, err)
	value, exists := all[series]
	if !exists {
		c.t.Fatalf("node %d has no metric %s", m.id, series)
	}
	return value
}

// sumMetric returns the sum of a series over all members.
func (c *cluster) sumMetric(series string) (sum float64) {
	c.t.Helper()
	for _, m := range c.members {
		sum += c.metric(m, series)
	}
	return sum
}

// scrape returns a member's metrics by series, which is a name with its labels.
func (c *cluster) scrape(m *member) (map[string]float64, error) {
	body, err := c.get(m, "/metrics/prometheus")
	if err != nil {
		return nil, err
	}
	all := map[string]float64{}
	for line := range strings.Lines(string(body)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		end := strings.LastIndexByte(line, ' ')
		value, err := strconv.ParseFloat(strings.TrimSpace(line[end:]), 64)
		if err != nil {
			return nil, err
		}
		all[line[:end]] = value
	}
	return all, nil
}

// get requests a path as the administrator. Any status but 200 is an error.
func (c *cluster) get(m *member, path string) ([]byte, error) {
	request, err := http.NewRequestWithContext(c.t.Context(), http.MethodGet, c.URL(m.id)+path, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+c.adminKey)
	response, err := c.HTTP.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("GET %s at node %d: status %d: %s", path, m.id, response.StatusCode, body)
	}
	return body, nil
}
