package storage

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A storeSite names the stores of one ledger, under a directory or a prefix of a bucket.
type storeSite struct {
	s3   *s3test.Server // nil for directories
	root string
}

func (s storeSite) url(name string) string {
	if s.s3 == nil {
		return "dir:" + path.Join(s.root, name)
	}
	return "s3://" + path.Join(s.s3.Bucket, s.root, name)
}

// settings returns the variables of a node with this archive and key store.
func (s storeSite) settings(archive, keys string) []string {
	archive, keys = path.Join(s.root, archive), path.Join(s.root, keys)
	if s.s3 == nil {
		return []string{"SCRIBE_TIER_DIR=" + archive, "SCRIBE_ERASURE_DIR=" + keys}
	}
	env := s.s3.Environ()
	for _, variable := range s.s3.Environ() {
		env = append(env, strings.Replace(variable, "SCRIBE_TIER_", "SCRIBE_ERASURE_", 1))
	}
	return append(env, "SCRIBE_TIER_S3_PREFIX="+archive, "SCRIBE_ERASURE_S3_PREFIX="+keys)
}

// describeEnd summarizes the owners, the readable values and the remaining steps of a restored node.
func describeEnd(t *testing.T, s *e2e.Process) string {
	var status client.Status
	testkit.NoError(t, json.Unmarshal(s.Get("/cluster/status").Body, &status))
	var end []string
	for _, store := range status.Stores {
		if store.Owned {
			end = append(end, "owns "+store.Kind)
		}
	}
	for _, key := range []string{"ada", "bob", "payment"} {
		end = append(end, fmt.Sprint(key, " ", s.Get("/v1/kv/"+key).Status))
	}
	return strings.Join(append(end, fmt.Sprint(status.Checklist.Remaining)), ", ")
}

// TestBothRestoresEndTheSame loses a node that has erased ada and made a payment since its backup, and
// restores it with scribe restore and with --restore-from. A lost store is one with a new name.
func TestBothRestoresEndTheSame(t *testing.T) {
	t.Parallel()
	const (
		behindArchive = "owns keys, ada 410, bob 503, payment 404, [archive erasures backup verifier-key]"
		whole         = "owns archive, owns keys, ada 410, bob 200, payment 200, [erasures backup verifier-key]"
	)
	situations := []struct{ source, archive, keys, want string }{
		{"backup", "archive", "keys", behindArchive},
		{"backup", "archive", "new-keys", behindArchive},
		{"backup", "new-archive", "keys", "owns archive, owns keys, ada 410, bob 503, payment 404, [erasures backup verifier-key]"},
		{"backup", "new-archive", "new-keys", "owns archive, owns keys, ada 503, bob 503, payment 404, [erasures backup verifier-key]"},
		{"archive", "archive", "keys", whole},
		{"archive", "archive", "new-keys", strings.Replace(whole, "bob 200", "bob 503", 1)},
	}
	for kind, s3 := range map[string]*s3test.Server{"dir": nil, "s3": s3test.Start(t)} {
		for _, c := range situations {
			for _, way := range []string{"command", "flag"} {
				name := strings.Join([]string{kind, c.source, c.archive, c.keys, way}, "_")
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					site := storeSite{s3, name}
					if s3 == nil {
						site.root = t.TempDir()
					}
					common := []string{e2e.NewMasterKeyFile(t).Env(), "SCRIBE_TIER_POLICY_INTERVAL=200ms"}
					runUntilLoss(t, site, slices.Concat(common, site.settings("archive", "keys")))

					o := e2e.Options{Dir: t.TempDir(), Env: slices.Concat(common, site.settings(c.archive, c.keys))}
					keysFrom := ""
					if c.source == "archive" && c.keys != "keys" {
						keysFrom = site.url("backup/subject-keys")
					}
					if way == "command" {
						command := fmt.Sprintf("restore %s %s", site.url(c.source), o.Dir)
						if keysFrom != "" {
							command += " --subject-keys-from=" + keysFrom
						}
						e2e.WantOutput(t, o.Env, 0, command)
					} else {
						o.Args = []string{"--restore-from", site.url(c.source)}
						o.Env = append(o.Env, "SCRIBE_ARCHIVE_RESTORE_KEYS_FROM="+keysFrom)
					}
					restored := e2e.Start(t, o)
					e2e.Eventually(t, func() string {
						if got := describeEnd(t, restored); got != c.want {
							return fmt.Sprintf("the end is %q, want %q", got, c.want)
						}
						return ""
					})
				})
			}
		}
	}
}

// TestRestoreWaitsForSurvivingArchive restores a backup while the archive, which alone knows of an
// erasure, does not respond. The node must not serve the erased value meanwhile.
func TestRestoreWaitsForSurvivingArchive(t *testing.T) {
	t.Parallel()
	s3 := s3test.Start(t)
	site := storeSite{s3, "site"}
	common := []string{e2e.NewMasterKeyFile(t).Env(), "SCRIBE_TIER_POLICY_INTERVAL=200ms"}
	runUntilLoss(t, site, slices.Concat(common, site.settings("archive", "keys")))

	target, err := url.Parse(s3.Endpoint)
	testkit.NoError(t, err)
	var isDown atomic.Bool
	isDown.Store(true)
	forward := testkit.NewProxy(target)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isDown.Load() && strings.Contains(r.URL.String(), "archive") {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	env := slices.Concat(common, site.settings("archive", "new-keys"), []string{"SCRIBE_TIER_S3_ENDPOINT=" + proxy.URL})
	restored := e2e.Launch(t, e2e.Options{Env: env, Args: []string{"--restore-from", site.url("backup")}})
	restored.AwaitLine("the restore waits for a store that may have newer erasures")
	isDown.Store(false)
	restored.AwaitReady()
	e2e.Eventually(t, func() string {
		if end := describeEnd(t, restored); !strings.Contains(end, "ada 410, bob 503") {
			return end
		}
		return ""
	})
}

// runUntilLoss runs the original node. Its clean stop spares the restore the wait for the stores' lease.
func runUntilLoss(t *testing.T, site storeSite, env []string) {
	s := e2e.Start(t, e2e.Options{Env: env})
	for _, name := range []string{"ada", "bob"} {
		s.Put(name, "of "+name, "X-Scribe-Subject", name)
	}
	e2e.WantOutput(t, append(env, "SCRIBE_ENDPOINT="+s.URL("")), 0, "backup "+site.url("backup"))
	s.CLI(0, "erase", "ada", "--yes")
	s.Put("payment", "paid")
	s.Seal()
	s.Publish()
	s.Stop()
}
