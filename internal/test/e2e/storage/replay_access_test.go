package storage

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A protectedSite has the files of a protected ledger, and the node that currently serves the ledger.
type protectedSite struct {
	t     *testing.T
	dir   string
	env   []string
	node  *e2e.Process
	admin string // the file of the access key that runs the commands
}

func newProtectedSite(t *testing.T, env ...string) *protectedSite {
	t.Parallel()
	s := &protectedSite{t: t, dir: t.TempDir(), env: env, node: e2e.Start(t, e2e.Options{Env: env})}
	s.run("key add root --role admin --to @root")
	s.admin = "root"
	s.run("put shop/1 v")
	return s
}

func (s *protectedSite) read(name string) string {
	text, err := os.ReadFile(filepath.Join(s.dir, name))
	testkit.NoError(s.t, err)
	return strings.TrimSpace(string(text))
}

// want runs scribe, and checks its status and its output. An @ stands for the site's folder.
func (s *protectedSite) want(status int, command string, texts ...string) {
	s.t.Helper()
	env := []string{"SCRIBE_ENDPOINT=" + s.node.URL("")}
	if s.admin != "" {
		env = append(env, "SCRIBE_KEY_FROM="+filepath.Join(s.dir, s.admin))
	}
	e2e.WantOutput(s.t, env, status, strings.ReplaceAll(command, "@", s.dir+"/"), texts...)
}

func (s *protectedSite) run(commands ...string) {
	s.t.Helper()
	for _, command := range commands {
		s.want(0, command)
	}
}

func (s *protectedSite) restore(backup string) {
	s.node.Stop()
	s.node = e2e.Start(s.t, e2e.Options{Env: s.env, Args: []string{"--restore-from", filepath.Join(s.dir, backup)}})
}

// wantReads checks the status of a read with each of the access keys.
func (s *protectedSite) wantReads(want int, keyFiles ...string) {
	s.t.Helper()
	for _, name := range keyFiles {
		if got, body := s.node.AskWithKey(s.read(name), "GET", "/v1/kv/shop/1"); got != want {
			s.t.Fatalf("a read with %s: got %d %s, want %d", name, got, body, want)
		}
	}
}

func (s *protectedSite) connect() *client.Client {
	c, err := client.New([]string{s.node.URL("")}, client.Options{Key: s.read(s.admin)})
	testkit.NoError(s.t, err)
	s.t.Cleanup(func() { c.Close() })
	return c
}

func (s *protectedSite) replay(name string) client.ReplayResult {
	s.t.Helper()
	list, err := client.ReadErasureList(strings.NewReader(s.read(name)))
	testkit.NoError(s.t, err)
	result, err := s.connect().ReplayErasures(s.t.Context(), list, client.ReplayOptions{})
	testkit.NoError(s.t, err)
	return result
}

// savePages saves the list as a script with curl would, and returns its pages.
func (s *protectedSite) savePages(name string) (pages []string) {
	for cursor := ""; pages == nil || cursor != ""; {
		_, body := s.node.AskWithKey(s.read(s.admin), "GET", "/v1/admin/subjects?limit=1&cursor="+cursor)
		var page struct{ Next string }
		testkit.NoError(s.t, json.Unmarshal([]byte(body), &page))
		pages, cursor = append(pages, body), page.Next
	}
	s.save(name, pages...)
	return pages
}

func (s *protectedSite) save(name string, items ...string) {
	e2e.SaveText(s.t, filepath.Join(s.dir, name), strings.Join(items, "\n"))
}

func wantNames(t *testing.T, what string, got []string, want string) {
	t.Helper()
	if !slices.Equal(got, strings.Fields(want)) {
		t.Errorf("%s: got %q, want %s", what, got, want)
	}
}

// The ledger has neither a master key nor subjects.
func TestReplayRemovesOnlyTheAccessThatWasRemoved(t *testing.T) {
	s := newProtectedSite(t)
	for _, name := range []string{"stays", "leaver", "leaked", "overlap", "reused", "twice", "early"} {
		s.run("key add " + name + " --role reader --to @" + name)
	}
	s.run("key revoke early", "key add early --role reader --to @early2", "key add shop --tenant shop --to @shop", "backup @backup")
	s.run("key revoke leaver", "key rotate leaked --overlap 0s --to @leaked2", "key rotate overlap --overlap 1h --to @overlap2",
		"key revoke reused", "key add reused --role reader --to @reused2", "key rotate twice --overlap 0s --to @twice2", "key revoke twice",
		"key add brief --role reader --to @brief", "key revoke brief", "key add late --role reader --to @late",
		"tenant close shop --yes --accept-plaintext", "tenant create gone", "tenant close gone --yes",
		"tenant create again", "tenant close again --yes", "subject list -o @list")
	s.savePages("pages")

	// The third restore replays the list of a ledger that was itself restored and replayed.
	for _, list := range []string{"list", "pages", "next"} {
		s.restore("backup")
		s.run("tenant create again", "key add brief --role reader --to @brief-"+list)
		s.wantReads(503, "stays", "leaver")
		if list != "pages" {
			s.want(1, "subject list -o @"+list, "revocations that this ledger lacks")
		}

		result := s.replay(list)
		wantNames(t, "revoked", result.Revoked, "leaver reused shop twice")
		wantNames(t, "closed", result.Closed, "gone shop")
		wantNames(t, "marked", result.Marked, "access")
		if list != "next" {
			wantNames(t, "need a new key", result.NeedNewKey, "late leaked overlap reused")
		}
		s.wantReads(200, "stays", "overlap", "early2", "brief-"+list)
		s.wantReads(401, "leaver", "leaked", "leaked2", "overlap2", "reused", "reused2", "twice", "twice2", "shop", "late")
		s.want(1, "put shop/2 v", "closed")
		s.want(1, "put gone/1 v", "closed")
		s.run("put again/1 v", "subject list -o @next")
	}

	// A second replay leaves the new keys alone.
	s.run("key rotate leaked --to @leaked3", "key add reused --role reader --to @reused3")
	s.want(0, "erase --yes --replay @list", "newer than the backup: late, overlap;", "tenant again")
	s.wantReads(200, "leaked3", "reused3")
	s.wantReads(401, "leaked", "reused")
}

func TestReplayKeepsItsOwnKeyAndTheLastAdmin(t *testing.T) {
	for name, c := range map[string]struct{ loss, admin, cause string }{
		"own key revoked":    {"key revoke root", "root", "root is the last admin key"},
		"own key rotated":    {"key rotate oncall --overlap 1h --to @oncall2", "oncall", "oncall is the access key of this replay"},
		"last admin rotated": {"key rotate root --overlap 1h --to @root2", "oncall", "root is the last admin key"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newProtectedSite(t, e2e.NewMasterKeyFile(t).Env())
			s.run("key add oncall --role admin --expires 30d --to @oncall", "key add app --role reader --to @app",
				"key add zed --role reader --to @zed", "put p/ann v --subject ann", "backup @backup", "key add second --role admin --to @second")
			s.admin = "second"
			s.run(c.loss, "key revoke zed", "erase ann --yes", "subject list -o @list")

			s.restore("backup")
			s.admin = c.admin
			s.want(1, "erase --yes --replay @list", c.cause, "scribe key add NAME --role admin")
			s.wantReads(200, "root", "oncall")
			s.wantReads(401, "zed")
			s.wantReads(503, "app")
			s.want(1, "get p/ann", "erased")

			s.run("key add third --role admin --to @third")
			s.admin = "third"
			s.run("erase --yes --replay @list")
			s.wantReads(200, "app")

			// An admin key whose secrets all expire does not count as a second one.
			if c.cause == "root is the last admin key" {
				s.want(1, "key revoke third", "last admin key")
			}
		})
	}
}

func TestOnlyACompleteListAdmitsApplications(t *testing.T) {
	s := newProtectedSite(t, e2e.NewMasterKeyFile(t).Env())
	s.run("key add app --role reader --to @app", "key add early --role reader --to @early", "key add shop --tenant shop --manage-subjects --to @shop")
	for _, name := range []string{"ann", "bob", "cy"} {
		s.run("put shop/" + name + " v --subject " + name)
	}
	s.run("subject list -o @older", "key revoke early", "backup @backup")
	for _, name := range []string{"ann", "bob", "cy"} {
		s.run("erase --yes --tenant shop " + name)
	}
	s.run("subject list -o @list", "subject list -o @partial --access-key-file @shop")

	lines, pages := strings.Split(s.read("list"), "\n"), s.savePages("pages")
	for name, items := range map[string][]string{"lines": lines, "pages": pages} {
		s.save(name+"-without-first", items[1], items[2])
		s.save(name+"-without-middle", items[0], items[2])
		s.save(name+"-without-last", items[0], items[1])
	}
	s.save("empty")
	s.save("former", strings.NewReplacer(`"first"`, `"a"`, `"total"`, `"b"`, `"revocations"`, `"c"`).Replace(s.read("list")))

	s.restore("backup")
	s.run("subject list -o @own")
	causes := map[string]string{"older": "older than the backup", "partial": "only one tenant's", "empty": "is empty", "own": "itself waiting"}
	for _, name := range []string{"lines", "pages"} {
		for _, part := range []string{"first", "middle", "last"} {
			causes[name+"-without-"+part] = "is cut off"
		}
	}
	for list, cause := range causes {
		s.want(1, "erase --yes --replay @"+list, cause, "scribe disaster done erasures and scribe disaster done access")
		s.wantReads(503, "app")
	}

	s.want(1, "erase --yes --replay @former", "now serves the values", "before release 0.11.0", "run scribe disaster done access")
	s.wantReads(503, "app")
	s.want(0, "erase --yes --replay @pages", "3 subjects replayed")
	s.wantReads(200, "app")
}

// A list need not be newer than the backup if it lacks nothing, and its subjects can all be newer.
func TestOrdinaryListsAdmitApplications(t *testing.T) {
	s := newProtectedSite(t, e2e.NewMasterKeyFile(t).Env())
	s.run("key add app --role reader --to @app", "key add early --role reader --to @early", "key revoke early", "subject list -o @before",
		"put shop/2 v", "backup @backup", "put p/ann v --subject ann", "erase ann --yes", "subject list -o @after")

	for _, list := range []string{"before", "after"} {
		s.restore("backup")
		s.run("erase --yes --replay @" + list)
		s.wantReads(200, "app")
	}
}
