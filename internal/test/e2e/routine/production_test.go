//go:build upgrade

package routine

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// patience covers a lease and the longest pause between two attempts of the tier daemon.
const patience = 2 * time.Minute

// production starts with the previous release. It is the cluster of docs/getting-started/production.md, with eviction. Its members share one
// small disk, and reach S3 through a proxy.
type production struct {
	*e2e.Production
	t       *testing.T
	disk    *e2e.SmallDisk
	s3      *e2e.StoreProxy
	members []*member

	endpoints  atomic.Pointer[[]string] // of the members
	isUpgraded atomic.Bool              // until then, scribe is the previous release's too
}

type member struct {
	*e2e.Process
	id                int
	host, dir, binDir string
	entry             []string // the flags with which it enters the cluster
}

func startProduction(t *testing.T) *production {
	p := &production{t: t, disk: e2e.MountSmallDisk(t, "400m")}
	s3 := s3test.Start(t)
	p.s3 = e2e.StartStoreProxy(t, s3.Endpoint)
	p.Production = e2e.NewProduction(t, s3, p.s3.URL)
	for id := 1; id <= 3; id++ {
		p.addMember(id, *e2e.Older, p.InitialCluster()...)
	}
	p.awaitHealth()
	return p
}

func (p *production) addMember(id int, binDir string, entry ...string) {
	name := fmt.Sprint("node", id)
	p.IssueNodeCert(id)
	m := &member{id: id, host: name, dir: name, binDir: binDir, entry: entry}
	p.members = append(p.members, m)
	var urls []string
	for _, m := range p.members {
		urls = append(urls, p.URL(m.id))
	}
	p.endpoints.Store(&urls)
	p.start(m)
}

// start starts a member under its own host name.
func (p *production) start(m *member) {
	o := p.NodeOptions(m.id)
	o.Dir, o.BinDir = p.disk.Inside(m.dir), m.binDir
	o.Args = append(o.Args, m.entry...)
	o.Wrap = append(slices.Clip(p.disk.Enter), "unshare", "-r", "-u", "sh", "-c", `hostname "$0" && exec "$@"`, m.host)
	o.Env = slices.Concat(o.Env, e2e.SmallFiles(), []string{
		"SCRIBE_STORAGE_DISK_RESERVE_BYTES=16MiB", "SCRIBE_TIER_POLICY_MIN_AGE=0s", "SCRIBE_TIER_POLICY_MAX_LOCAL_BYTES=1"})
	m.Process = e2e.Launch(p.t, o)
}

// run runs scribe with the named access key, or with none if the name is empty.
func (p *production) run(key string, args ...string) (status int, out string) {
	if p.isUpgraded.Load() {
		return p.runIn(e2e.BinDir(), key, args...)
	}
	return p.runIn(*e2e.Older, key, args...)
}

func (p *production) runIn(binDir, key string, args ...string) (status int, out string) {
	cmd := p.Command(binDir, *p.endpoints.Load(), key, args...)
	printed, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		return -1, err.Error()
	}
	return cmd.ProcessState.ExitCode(), string(printed)
}

func (p *production) mustRun(key string, args ...string) string {
	p.t.Helper()
	status, out := p.run(key, args...)
	if status != 0 {
		p.t.Fatalf("scribe %s exits with %d:\n%s", strings.Join(args, " "), status, out)
	}
	return out
}

// awaitHealth waits until every member is healthy.
func (p *production) awaitHealth() {
	p.t.Helper()
	testkit.Eventually(p.t, patience, func() string {
		for _, m := range p.members {
			if status, text := p.Health(m.id); status != "ok" {
				return fmt.Sprintf("node %d: %s", m.id, text)
			}
		}
		return ""
	})
}

// awaitProblem waits until a member reports a problem with the given text.
func (p *production) awaitProblem(text string) {
	p.t.Helper()
	e2e.Eventually(p.t, func() string { return p.checkProblem(text) })
}

// checkProblem returns "" if a member reports a problem with the given text, and otherwise all reports.
func (p *production) checkProblem(text string) (all string) {
	for _, m := range p.members {
		status, body := p.Health(m.id)
		if status == "degraded" && strings.Contains(body, text) {
			return ""
		}
		all += body
	}
	return all
}
