package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
)

// A shellBlock is a fenced block of commands, preceded by <!-- test:NAME --> or
// <!-- untested: REASON -->.
type shellBlock struct {
	at           int // line number in the page
	test, reason string
	lines        []string
}

// readFiles returns the contents of the repository files that match patterns, keyed by path.
func readFiles(t *testing.T, patterns ...string) map[string]string {
	files := map[string]string{}
	for _, pattern := range patterns {
		names, err := filepath.Glob(filepath.Join("../../..", pattern))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			b, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			files[strings.TrimPrefix(name, "../../../")] = string(b)
		}
	}
	return files
}

// readPages returns the Markdown files in the repository root and under docs, keyed by path.
func readPages(t *testing.T) map[string]string {
	pages := readFiles(t, "*.md", "docs/*.md", "docs/*/*.md", "docs/*/*/*.md")
	if len(pages) == 0 {
		t.Fatal("no pages found")
	}
	return pages
}

// shellBlocks returns the shell blocks of all pages. In a block that uses "$ " prompts, lines
// without a prompt are output and are skipped.
func shellBlocks(t *testing.T) map[string][]shellBlock {
	fenced := regexp.MustCompile("(?m)^(?:<!-- test:(\\S+) -->\n| *<!-- untested: (.+) -->\n)? *```(?:console|sh|bash|shell)\n((?s).*?)```")
	blocks := map[string][]shellBlock{}
	for page, text := range readPages(t) {
		places := fenced.FindAllStringIndex(text, -1)
		for i, m := range fenced.FindAllStringSubmatch(text, -1) {
			b := shellBlock{at: 1 + strings.Count(text[:places[i][0]], "\n"), test: m[1], reason: m[2]}
			for line := range strings.Lines(strings.ReplaceAll(m[3], "\\\n", "")) {
				line, prompt := strings.CutPrefix(strings.TrimSpace(line), "$ ")
				if line != "" && line[0] != '#' && prompt == strings.HasPrefix(strings.TrimSpace(m[3]), "$ ") {
					b.lines = append(b.lines, line)
				}
			}
			blocks[page] = append(blocks[page], b)
		}
	}
	if len(blocks["README.md"]) == 0 {
		t.Fatal("no commands were found in the README")
	}
	return blocks
}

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
	tests := readFiles(t, "internal/test/e2e/*_test.go", "internal/tools/dist/*_test.go")
	ours := regexp.MustCompile(`(^|[|;&(] *)(\w+=\S+ )*(\.bin/)?(scribe|scribe-node|curl)( |$)`)
	tested, untested := 0, 0
	for page, blocks := range shellBlocks(t) {
		for _, b := range blocks {
			switch {
			case b.test != "" && hasRunner(tests, page, b.test):
				tested += len(b.lines)
			case b.reason == "":
				t.Errorf("%s:%d: no test runs this block; put <!-- test:sample --> before it, or <!-- untested: REASON -->", page, b.at)
			default:
				untested += len(b.lines)
				for _, line := range b.lines {
					if ours.MatchString(line) {
						t.Errorf("%s:%d: %s: every line of scribe, scribe-node and curl needs a test that runs it", page, b.at, line)
					}
					if wrong := toolMistakes(t, line); wrong != nil {
						t.Errorf("%s:%d: %s: %q does not exist", page, b.at, line, wrong)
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
		"docs/operations/erasure.md":         "scribe put a 1 --subject ann; scribe put b 2 --subject ben; scribe erase ann --yes",
		"docs/guides/witnesses.md":           "scribe checkpoint --key > ledger.key; umask 077; echo 'quorum none' > witnesses.policy",
	}
	for page, blocks := range shellBlocks(t) {
		if blocks = slices.DeleteFunc(blocks, func(b shellBlock) bool { return b.test != "sample" }); len(blocks) == 0 {
			continue
		}
		t.Run(page, func(t *testing.T) {
			t.Parallel()
			s := newSample(t, erasureFor(t, blocks)...)
			s.store = "s3://" + store.Bucket + "/" + page + "/"
			s.env = append(s.env, "SCRIBE_TIER_S3_ENDPOINT="+store.Endpoint, "SCRIBE_TIER_S3_REGION="+store.Region,
				"SCRIBE_TIER_S3_ACCESS_KEY_ID="+store.AccessKey, "SCRIBE_TIER_S3_SECRET_ACCESS_KEY="+store.SecretKey)
			s.mustRun("scribe seal; scribe tier; " + given[page])
			// The test store has a fixed region, and any date on a page predates the test ledger.
			here := strings.NewReplacer("eu-central-1", store.Region, "--as-of-time 20", "--as-of-time 21")
			for _, b := range blocks {
				for _, line := range b.lines {
					if line == "scribe fsck ./scribe-data" {
						s.stop()
					}
					t.Logf("%s\n%s", line, s.mustRun(here.Replace(line)))
				}
			}
		})
	}
}

// TestRecoverKeyPage checks that the documented steps restore admin access to a single node.
func TestRecoverKeyPage(t *testing.T) {
	s := newSample(t)
	s.prepare("key recover")
	s.mustRun(commands(t, "docs/operations/security.md", "recover-key")[0])
	s.process = start(t, options{cwd: s.work, dir: filepath.Join(s.work, "var/lib/scribe")})
	s.awaitStatus(strings.TrimSpace(s.mustRun("cat admin.key")), 404)
}

// TestLastCheckpointPage checks that a recovered ledger keeps its signing key when it is started
// as documented.
func TestLastCheckpointPage(t *testing.T) {
	s := newSample(t)
	key := s.mustRun("scribe signing keygen example.com/ledger signing.key")
	s.process = start(t, options{cwd: s.work, args: []string{"--signing-key-file", "signing.key"}})
	s.env = append(s.env, "SCRIBE_ENDPOINT="+s.url(""))
	s.mustRun("scribe put k v; scribe verify k; scribe checkpoint > newest.checkpoint")
	s.stop()
	s.mustRun("scribe recover --yes " + s.dir)
	s.process = start(t, options{cwd: s.work, dir: s.dir, args: strings.Fields(commands(t, "docs/guides/signing.md", "last-checkpoint")[0])[1:]})
	s.env = append(s.env, "SCRIBE_ENDPOINT="+s.url(""))
	s.mustRun("scribe put k w; scribe verify k --key " + key)
}
