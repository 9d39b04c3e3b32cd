package migrate_test

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/embedded/embeddedtest"
	"github.com/scribe-ledger/scribe/internal/admin/migrate"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A fixture is a real ledger, with a verifying client, and the settings of a migration into it.
type fixture struct {
	t     *testing.T
	c     *client.Client
	etcd  *fakeEtcd
	from  migrate.EtcdOptions
	opts  migrate.Options
	notes string
}

func newFixture(t *testing.T) *fixture {
	t.Parallel()
	f := &fixture{t: t, c: embeddedtest.New(t), etcd: newFakeEtcd(t)}
	f.opts = migrate.Options{Prefix: "p/", Note: func(text string) { f.notes += text + "\n" }}
	f.etcd.commit("a=1", "b\xff\x00=", "c=\x00\xfe")
	f.etcd.commit("a=2")
	f.etcd.commit("c", "d=1")
	f.etcd.commit("gone=1", "gone") // revision 5 has no visible effect
	f.etcd.commit("c=3", "d=2", "d")
	return f
}

func (f *fixture) source() migrate.Source {
	s, err := migrate.NewEtcd(f.etcd.URL, f.from)
	testkit.NoError(f.t, err)
	return s
}

// wantWritten runs a migration that must succeed and write n revisions.
func (f *fixture) wantWritten(s migrate.Source, n int64) migrate.Result {
	f.t.Helper()
	r, err := migrate.Run(f.t.Context(), f.c, s, f.opts)
	if err != nil || r.Written != n || !r.Verified && !f.opts.DryRun {
		f.t.Fatalf("got %+v, %v; want %d revisions written", r, err, n)
	}
	return r
}

// wantRefused runs a migration that must fail without writing.
func (f *fixture) wantRefused(s migrate.Source, text string) {
	f.t.Helper()
	before := f.countEntries()
	_, err := migrate.Run(f.t.Context(), f.c, s, f.opts)
	if !hasText(err, text) || !hasText(err, "nothing was written") || f.countEntries() != before {
		f.t.Fatalf("got %v and %d new entries, want %q", err, f.countEntries()-before, text)
	}
}

// wantInterrupted stops a migration after its first batch, which must complete n revisions.
func (f *fixture) wantInterrupted(n int) {
	f.t.Helper()
	ctx, cancel := context.WithCancel(f.t.Context())
	defer cancel()
	opts := f.opts
	opts.Progress = func(stage string, _, _ int64) {
		if stage == "writing" {
			cancel()
		}
	}
	if _, err := migrate.Run(ctx, f.c, f.source(), opts); !hasText(err, fmt.Sprintf("stopped after writing %d revisions", n)) {
		f.t.Fatal(err)
	}
}

// countEntries counts puts and deletes, except those that the ledger writes to prove long reads.
func (f *fixture) countEntries() (n int) {
	for e, err := range f.c.Entries(f.t.Context(), client.EntriesOptions{}) {
		if testkit.NoError(f.t, err); e.Op == client.OpPut || e.Op == client.OpDelete && e.Principal != system.FilterPrincipal {
			n++
		}
	}
	return n
}

// stateAt reads the imported keys at a source revision, as the guide describes.
func (f *fixture) stateAt(revision int64) map[string]string {
	keys, state := f.opts.Prefix+f.from.Prefix, map[string]string{}
	for r, err := range f.c.Range(f.t.Context(), client.RangeOptions{Prefix: "migrations/" + keys + "@",
		End: fmt.Sprintf("migrations/%s@%012d", keys, revision+1), Reverse: true, Limit: 1}) {
		testkit.NoError(f.t, err)
		for e, err := range f.c.Range(f.t.Context(), client.RangeOptions{Prefix: keys, AsOfSeq: &r.Seq}) {
			if testkit.NoError(f.t, err); !strings.HasPrefix(e.Key, "migrations/") {
				state[e.Key[len(f.opts.Prefix):]] = string(e.Value)
			}
		}
	}
	return state
}

func (f *fixture) wantEqualFrom(first int64) {
	f.t.Helper()
	for revision := first; revision <= f.etcd.revision; revision++ {
		want := map[string]string{}
		for key, kv := range f.etcd.stateAt(revision) {
			if strings.HasPrefix(key, f.from.Prefix) {
				want[key] = string(kv.Value)
			}
		}
		if got := f.stateAt(revision); !maps.Equal(got, want) {
			f.t.Fatalf("revision %d: got %q, want %q", revision, got, want)
		}
	}
}

func TestEtcdHistory(t *testing.T) {
	for _, prefix := range []string{"p/", ""} {
		t.Run("prefix="+prefix, func(t *testing.T) {
			f := newFixture(t)
			f.opts.Prefix, f.opts.DryRun = prefix, true
			if f.wantWritten(f.source(), 4); f.countEntries() != 0 {
				t.Fatal("the dry run has written")
			}
			f.opts.DryRun = false
			if r := f.wantWritten(f.source(), 4); r.Counts != (migrate.Counts{Revisions: 4, Puts: 7, Deletes: 2}) || r.LiveKeys != 3 || r.LastRevision != 6 {
				t.Fatalf("got %+v", r)
			}
			if f.wantWritten(f.source(), 0); f.countEntries() != 13 {
				t.Fatalf("the ledger has %d entries", f.countEntries())
			}
			f.etcd.commit("a", "e=1")
			f.wantWritten(f.source(), 1)
			f.wantEqualFrom(1)
		})
	}
}

func TestEtcdSourcePrefixSurvivesCompaction(t *testing.T) {
	f := newFixture(t)
	f.from.Prefix = "a"
	f.wantWritten(f.source(), 2)
	f.etcd.commit("other=1")
	f.wantWritten(f.source(), 0)
	f.etcd.compacted = f.etcd.revision
	f.etcd.commit("ab=1", "other")
	f.wantWritten(f.source(), 1)
	f.wantEqualFrom(1)
}

// TestEtcdCompacted compacts between the inspection and the watch, and interrupts the import
// within the state at the compaction.
func TestEtcdCompacted(t *testing.T) {
	f := newFixture(t)
	for i := range 20 { // more than a page, in descending key order
		f.etcd.commit(fmt.Sprintf("k%02d=%s", 20-i, strings.Repeat("v", i/19<<20)))
	}
	f.etcd.commit("k01", "a=3")
	f.etcd.onWatch = func() { f.etcd.compacted = 26 }
	f.wantInterrupted(22)
	if r := f.wantWritten(f.source(), 2); r.CompactedAt != 26 || !strings.Contains(f.notes, "compacted at revision 26") {
		t.Fatalf("got %+v and %q", r, f.notes)
	}
	f.wantEqualFrom(26)
}

// TestConcurrentWrite lets another import, or another client, write after the check.
func TestConcurrentWrite(t *testing.T) {
	f := newFixture(t)
	other := f.opts
	f.opts.Progress = func(string, int64, int64) {
		_, err := migrate.Run(t.Context(), f.c, f.source(), other)
		testkit.NoError(t, err)
	}
	if f.wantWritten(f.source(), 0); f.countEntries() != 13 {
		t.Fatalf("the ledger has %d entries", f.countEntries())
	}
	f.etcd.commit("e=1")
	f.opts.Progress = func(string, int64, int64) {
		_, _ = f.c.Put(t.Context(), "p/x", nil, client.PutOptions{If: client.IfAbsent()})
	}
	if _, err := migrate.Run(t.Context(), f.c, f.source(), f.opts); !hasText(err, `"p/x" was written`) || f.countEntries() != 14 {
		t.Fatalf("got %v and %d entries", err, f.countEntries())
	}
}

func TestEtcdRefusals(t *testing.T) {
	put := func(f *fixture, key string) {
		_, err := f.c.Put(f.t.Context(), key, []byte("{}"), client.PutOptions{})
		testkit.NoError(f.t, err)
	}
	for text, change := range map[string]func(*fixture){
		`imported from "etcd cluster 8000000000000007"`: func(f *fixture) { f.etcd.cluster++ },
		"differ at revision 3":                          func(f *fixture) { f.etcd.events[3].Value = []byte("x") },
		"differ at revision 6; if":                      func(f *fixture) { f.etcd.events[3].Value, f.etcd.compacted = nil, 6 },
		"has revision 6, but the source ends at 5":      func(f *fixture) { f.etcd.events, f.etcd.revision = f.etcd.events[:8], 5 },
		"differ at revision 3; if":                      func(f *fixture) { f.etcd.commit("e=1"); f.etcd.events[3].Value, f.etcd.compacted = nil, 7 },
		"sent revision 4 after 2":                       func(f *fixture) { f.etcd.lostRevision = 3 },
		`"p/a" was written`:                             func(f *fixture) { put(f, "p/a") },
		`"migrations/p/@x" was written`:                 func(f *fixture) { put(f, "migrations/p/@x") },
		"revision 8 has a key of 4097 bytes":            func(f *fixture) { f.etcd.commit("e=1"); f.etcd.commit(strings.Repeat("k", 4095) + "=1") },
		"which is reserved":                             func(f *fixture) { f.opts.Prefix = "scribe/"; f.etcd.commit("audit/1=x") },
	} {
		t.Run(text, func(t *testing.T) {
			f := newFixture(t)
			f.wantWritten(f.source(), 4)
			change(f)
			f.wantRefused(f.source(), text)
		})
	}
}

func TestLiveKeysAreReadSeparately(t *testing.T) {
	f := newFixture(t)
	f.opts.Progress = func(string, int64, int64) {
		f.etcd.mu.Lock() // waits for the end of the watch
		defer f.etcd.mu.Unlock()
		f.etcd.events[3].Value = []byte("x")
	}
	if _, err := migrate.Run(t.Context(), f.c, f.source(), f.opts); !hasText(err, "differ at revision 6") {
		t.Fatal(err)
	}
}

func TestEtcdIsWatchedOnce(t *testing.T) {
	f := newFixture(t)
	if f.wantWritten(f.source(), 4); f.etcd.watches != 1 || f.etcd.fragmentedWatches != 0 {
		t.Fatalf("got %d watches, %d with fragments", f.etcd.watches, f.etcd.fragmentedWatches)
	}
}

func TestEtcdMessageNeedsFragments(t *testing.T) {
	f := newFixture(t)
	f.etcd.maxEvents = 2
	f.wantWritten(f.source(), 4)
	f.wantEqualFrom(1)
}

func TestEtcdLeasedKeys(t *testing.T) {
	f := newFixture(t)
	f.etcd.events[2].Lease, f.etcd.events[3].Lease = 7, 7 // only the second is live
	for _, f.opts.DryRun = range []bool{true, false} {
		f.notes = ""
		if r := f.wantWritten(f.source(), 4); r.LeasedKeys != 1 || !strings.Contains(f.notes, `never expire in the ledger (1), such as "p/a"`) {
			t.Fatalf("got %+v and %q", r, f.notes)
		}
	}
}

func TestEtcdCredentials(t *testing.T) {
	f := newFixture(t)
	f.etcd.password, f.etcd.Server = "secret", httptest.NewTLSServer(f.etcd)
	defer f.etcd.Close()
	f.wantRefused(f.source(), "--source-ca-file")
	f.from.TLS = f.etcd.Client().Transport.(*http.Transport).TLSClientConfig
	f.wantRefused(f.source(), "--source-user")
	f.from.User, f.from.Password = "root", "wrong"
	f.wantRefused(f.source(), "invalid user ID or password")
	f.from.Password = "secret"
	f.wantWritten(f.source(), 4)
}

func hasText(err error, text string) bool { return err != nil && strings.Contains(err.Error(), text) }

func TestMigrationBesideAnotherReservedPrefix(t *testing.T) {
	f := newFixture(t)
	node := nodetest.Start(t, nodetest.ServerOptions{})
	admin := client.NewAccessKey{AccessKey: client.AccessKey{Name: "root", Role: "admin"}, Secret: client.DrawSecret(), ReservedPrefix: "_ledger/"}
	_, err := node.Client.AddKey(t.Context(), admin)
	testkit.NoError(t, err)
	f.c, err = client.New([]string{node.URL}, client.Options{Key: admin.Secret})
	testkit.NoError(t, err)

	f.opts.Prefix = ""
	f.etcd.commit("scribe/audit/1=x")
	f.wantWritten(f.source(), 5)

	f.etcd.commit("_ledger/1=x")
	f.wantRefused(f.source(), "which is reserved")
}
