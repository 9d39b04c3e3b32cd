package docs

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// hasRunner reports whether a test runs the blocks of page that have this mark. That is either a
// test that covers all pages or a test whose source mentions both page and mark.
func hasRunner(tests map[string]string, page, mark string) bool {
	if mark == "sample" || strings.HasPrefix(page, "docs/") && slices.Contains([]string{"curl", "scribe", "cluster"}, mark) {
		return true
	}
	for _, source := range tests {
		if strings.Contains(source, page+`"`) && strings.Contains(source, `"`+mark+`"`) {
			return true
		}
	}
	return false
}

// TestEveryBlockRuns checks that each shell block is either run by a test or marked with the reason
// why it cannot be. The make targets, packages and flags in untested blocks must still exist.
func TestEveryBlockRuns(t *testing.T) {
	tests := e2e.ReadFiles(t, "internal/test/e2e/*.go", "internal/test/e2e/*/*_test.go", "internal/tools/dist/*_test.go")
	ours := regexp.MustCompile(`(^|[|;&(] *)(\w+=\S+ )*(\.bin/)?(scribe|scribe-node|curl)( |$)`)
	tested, untested := 0, 0
	for page, blocks := range e2e.ShellBlocks(t) {
		for _, b := range blocks {
			switch {
			case b.Test != "" && hasRunner(tests, page, b.Test):
				tested += len(b.Lines)
			case b.Reason == "":
				t.Errorf("%s:%d: no test runs this block; put <!-- test:sample --> before it, or <!-- untested: REASON -->", page, b.At)
			default:
				untested += len(b.Lines)
				for _, line := range b.Lines {
					if ours.MatchString(line) {
						t.Errorf("%s:%d: %s: every line of scribe, scribe-node and curl needs a test that runs it", page, b.At, line)
					}
					if wrong := toolMistakes(t, line); wrong != nil {
						t.Errorf("%s:%d: %s: %q does not exist", page, b.At, line, wrong)
					}
				}
			}
		}
	}
	t.Logf("%d lines run, and %d do not", tested, untested)
}

// TestSamplePages runs each page's test:sample blocks against a sample ledger whose entries are
// sealed and published.
func TestSamplePages(t *testing.T) {
	store := s3test.Start(t)
	if err := store.MakeBucket(t.Context(), "my-ledger", false); err != nil {
		t.Fatal(err)
	}
	// Setup that the prose around the blocks assumes.
	given := map[string]string{
		"docs/operations/troubleshooting.md": "scribe tier copy ./scribe-data/cold s3://my-ledger/prod",
		"docs/operations/tiering.md":         "mkdir -p /mnt/archive/scribe; scribe tier copy ./scribe-data/cold dir:/mnt/archive/scribe",
		"docs/operations/security.md":        "scribe certs ca",
		"docs/operations/read-log.md":        "touch reads.log",
		"docs/operations/erasure.md":         "scribe put a 1 --subject ann; scribe put b 2 --subject ben; scribe erase ann --yes",
		"docs/guides/expiry.md":              "scribe key add admin --role admin --to admin-access.key",
		"docs/guides/tenants.md":             "scribe key add admin --role admin --to admin-access.key",
		"docs/guides/witnesses.md":           "scribe checkpoint --verifier-key > ledger.pub; umask 077; echo 'quorum none' > witnesses.policy",
	}
	for page, blocks := range e2e.ShellBlocks(t) {
		if blocks = slices.DeleteFunc(blocks, func(b e2e.ShellBlock) bool { return b.Test != "sample" }); len(blocks) == 0 {
			continue
		}
		t.Run(page, func(t *testing.T) {
			t.Parallel()
			s := e2e.NewSample(t, e2e.ErasureFor(t, blocks)...)
			s.Store = "s3://" + store.Bucket + "/" + page + "/"
			s.Env = append(s.Env, "SCRIBE_TIER_S3_ENDPOINT="+store.Endpoint, "SCRIBE_TIER_S3_REGION="+store.Region,
				"SCRIBE_TIER_S3_ACCESS_KEY_ID="+store.AccessKey, "SCRIBE_TIER_S3_SECRET_ACCESS_KEY="+store.SecretKey)
			s.MustRun("scribe seal; scribe tier; " + given[page])
			// The test store has a fixed region, and any date on a page predates the test ledger.
			here := strings.NewReplacer("eu-central-1", store.Region, "--as-of-time 20", "--as-of-time 21")
			for _, b := range blocks {
				for _, line := range b.Lines {
					if line == "scribe fsck ./scribe-data" {
						s.Stop()
					}
					t.Logf("%s\n%s", line, s.MustRun(here.Replace(line)))
				}
			}
		})
	}
}

// TestRecoverKeyPage checks that the documented steps restore admin access to a single node.
func TestRecoverKeyPage(t *testing.T) {
	s := e2e.NewSample(t)
	prepare(s, "key recover")
	s.MustRun(e2e.Commands(t, "docs/operations/security.md", "recover-key")[0])
	s.Process = e2e.Start(t, e2e.Options{Cwd: s.Work, Dir: filepath.Join(s.Work, "var/lib/scribe")})
	s.AwaitStatus(strings.TrimSpace(s.MustRun("cat admin-access.key")), 404)
}

// TestLastCheckpointPage checks that a recovered ledger keeps its signing key when it is started
// as documented.
func TestLastCheckpointPage(t *testing.T) {
	s := e2e.NewSample(t)
	key := s.MustRun("scribe signing keygen example.com/ledger signing.key")
	s.Process = e2e.Start(t, e2e.Options{Cwd: s.Work, Args: []string{"--signing-key-file", "signing.key"}})
	s.Env = append(s.Env, "SCRIBE_ENDPOINT="+s.URL(""))
	s.MustRun("scribe put k v; scribe verify k; scribe checkpoint > newest.checkpoint")
	s.Stop()
	s.MustRun("scribe recover --yes " + s.Dir)
	s.Process = e2e.Start(t, e2e.Options{Cwd: s.Work, Dir: s.Dir, Args: strings.Fields(e2e.Commands(t, "docs/guides/signing.md", "last-checkpoint")[0])[1:]})
	s.Env = append(s.Env, "SCRIBE_ENDPOINT="+s.URL(""))
	s.MustRun("scribe put k w; scribe verify k --verifier-key " + key)
}
