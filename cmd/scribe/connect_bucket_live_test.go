package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// These tests run every command that reads an archive while the ledger publishes and sweeps.

// An archiveReader is a command line that reads an archive. In it, $URL is the archive, $KEY the
// verifier key, and $NEW a path that does not exist yet.
type archiveReader struct {
	line string
	// isStable indicates that the output is the same for every publication of a liveLedger.
	isStable bool
	// needsTiles indicates that the command must report a lost tile. The others can do without.
	needsTiles bool
	// isCostly indicates that the test sweeps only before a few of the command's reads, unless
	// -archive-runs is raised.
	isCostly bool
}

var archiveReaders = []archiveReader{
	{line: "accounts show --bucket $URL --json", isStable: true},
	{line: "audit --bucket $URL --verifier-key $KEY --state $NEW", needsTiles: true, isCostly: true},
	{line: "books --bucket $URL --verifier-key $KEY --accounts a/ --records t/"},
	{line: "checkpoint --bucket $URL"},
	{line: "entries --bucket $URL --limit 15", isStable: true},
	{line: "evidence --bucket $URL --verifier-key $KEY --prefix doc/ --neighbors -o $NEW.json"},
	{line: "export doc/ --bucket $URL", isStable: true},
	{line: "export doc/ --bucket $URL --verifier-key $KEY --parquet $NEW"},
	{line: "fsck --bucket $URL", needsTiles: true},
	{line: "fsck --bucket $URL --incremental $NEW", needsTiles: true},
	{line: "get large --bucket $URL", isStable: true},
	{line: "get doc/1 --bucket $URL --verifier-key $KEY", isStable: true},
	{line: "history doc/1 --bucket $URL", isStable: true},
	{line: "index list --bucket $URL", isStable: true},
	{line: "index query by-n --eq 1 --bucket $URL", isStable: true},
	{line: "index status --bucket $URL"},
	{line: "inspect --bucket $URL --entries --limit 3"},
	{line: "range --prefix doc/ --bucket $URL --verifier-key $KEY", isStable: true},
	{line: "readers doc/1 " + os.DevNull + " --bucket $URL", isStable: true},
	{line: "restore $URL $NEW", isCostly: true},
	{line: "tamper-demo doc/1 --bucket $URL", needsTiles: true, isCostly: true},
	{line: "tier copy $URL $NEW", needsTiles: true, isCostly: true},
	{line: "verify doc/1 --bucket $URL --verifier-key $KEY"},
}

// bucketOpeners has the files that open a bucket, each with the command in archiveReaders that tests
// it, or else with the test that does.
var bucketOpeners = map[string]string{
	"app.go":              "get",
	"app_environment.go":  "subject.TestCopyFollowsALaterBackup",
	"audit_source.go":     "audit",
	"audit_tamper.go":     "tamper-demo",
	"bulk_export.go":      "export",
	"diag_fsck.go":        "fsck",
	"diag_inspect.go":     "inspect",
	"recovery_backup.go":  "backup.TestBackupFollowsAConcurrentPrune, subject.TestCopyFollowsALaterBackup",
	"recovery_restore.go": "restore",
	"storage_copy.go":     "tier copy",
}

func TestEveryArchiveReaderIsListed(t *testing.T) {
	var visit func(cmd *cobra.Command)
	visit = func(cmd *cobra.Command) {
		name := strings.TrimPrefix(cmd.CommandPath(), "scribe ")
		isListed := slices.ContainsFunc(archiveReaders, func(r archiveReader) bool { return strings.HasPrefix(r.line, name+" ") })
		if cmd.Flags().Lookup("bucket") != nil && !isListed {
			t.Errorf("scribe %s has --bucket; add it to archiveReaders", name)
		}
		for _, child := range cmd.Commands() {
			visit(child)
		}
	}
	env := &environment{stderr: io.Discard, getenv: func(string) string { return "" }}
	visit(newApp(env, io.Discard, "").newRootCommand())

	// A command can also take the location as an argument.
	opensBucket := regexp.MustCompile(`\.open(OrCreate)?Bucket\b|objopen\.Store\(`)
	files, err := filepath.Glob("*.go")
	testkit.NoError(t, err)
	for _, file := range files {
		source, err := os.ReadFile(file)
		testkit.NoError(t, err)
		if !strings.HasSuffix(file, "_test.go") && opensBucket.Match(source) != (bucketOpeners[file] != "") {
			t.Errorf("%s: bucketOpeners and archiveReaders must list exactly the code that opens a bucket", file)
		}
	}
}

// A liveLedger is a running node with an archive, and with data for every archiveReader.
type liveLedger struct {
	*nodetest.Server
	store objstore.Store
	key   string // the verifier key
}

func startLiveLedger(t *testing.T, deleteAfter time.Duration) *liveLedger {
	l := &liveLedger{store: objstore.NewMem(objstore.MemOptions{Now: time.Now})}
	l.Server = nodetest.Start(t, nodetest.ServerOptions{Archive: l.store,
		EditOptions: func(o *node.Options, _ *httpapi.Options) { o.Tier.DeleteAfter = deleteAfter }})
	testkit.NoError(t, l.Node.ConfirmUpgrade(t.Context()))

	cli := &testCLI{t: t, env: map[string]string{endpointEnv: l.URL}, fs: vfs.NewOS(), warns: true}
	for _, line := range []string{"index add by-n --prefix doc/ --field n", `put doc/1 {"n":1}`, "pay t/1 a/bank a/ann 100",
		"seal", `put doc/1 {"n":1,"m":2}`, `put doc/2 {"n":1}`, "pay t/2 a/ann a/shop 70"} {
		cli.mustRun(strings.Fields(line)...)
	}
	// The response for this value begins before all of it has been read.
	_, err := l.Client.Put(t.Context(), "large", []byte(strings.Repeat("large", 1<<17)), client.PutOptions{})
	testkit.NoError(t, err)

	cli.mustRun("seal")
	cli.mustRun("tier")
	l.key = strings.TrimSpace(cli.mustRun("checkpoint", "--verifier-key"))
	return l
}

// advance publishes a state that supersedes the manifest, the segments and the partial leaf tile.
func (l *liveLedger) advance(ctx context.Context) error {
	ops := slices.Repeat([]ledger.WriteOp{{Op: tlog.OpPut, Value: []byte("v")}}, merkle.TileWidth)
	for i := range ops {
		ops[i].Key = fmt.Appendf(nil, "fill/%d", i)
	}
	if _, err := l.Node.Write(ctx, &ledger.Command{Ops: ops}); err != nil {
		return err
	}
	if _, err := l.Node.Seal(ctx); err != nil {
		return err
	}
	if _, err := l.Node.Compact(ctx, true); err != nil {
		return err
	}

	// An archive proves a segment only once it has the segment's record.
	if _, err := l.Node.Seal(ctx); err != nil {
		return err
	}
	_, err := l.Node.Tier(ctx, false)
	return err
}

// snapshot returns a copy of the archive, swept as if every earlier publication were old.
func (l *liveLedger) snapshot(t *testing.T) objstore.Store {
	to := objstore.NewMem(objstore.MemOptions{})
	_, err := archive.Copy(t.Context(), l.store, to, archive.CopyOptions{Scratch: backup.NewScratch})
	testkit.NoError(t, err)
	p, err := archive.Read(t.Context(), to)
	testkit.NoError(t, err)

	isListed := func(name string) bool {
		return slices.ContainsFunc(p.State.Segments, func(g manifest.Segment) bool { return g.Object.Name == name })
	}
	opts := objstore.SweepOptions{Keep: isListed, Published: p.State.TreeSize, StoreTime: time.Now()}
	_, err = objstore.Sweep(t.Context(), to, opts, new(objstore.SweepCursor))
	testkit.NoError(t, err)
	return to
}

// A shiftingStore sends each read to the store that choose returns. Calls of choose are serialized.
type shiftingStore struct {
	objstore.Store // only has the name
	mu             sync.Mutex
	choose         func(key string) objstore.Store
}

func (s *shiftingStore) storeFor(key string) objstore.Store {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.choose(key)
}

func (s *shiftingStore) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	return s.storeFor(key).Get(ctx, key, off, n)
}

func (s *shiftingStore) Head(ctx context.Context, key string) (objstore.Object, error) {
	return s.storeFor(key).Head(ctx, key)
}

func (s *shiftingStore) List(ctx context.Context, prefix, after string, limit int) (objstore.Page, error) {
	return s.storeFor(prefix).List(ctx, prefix, after, limit)
}

// A verdict is the outcome of an archiveReader.
type verdict struct {
	status         int
	stdout, stderr string
}

func (v verdict) String() string {
	return fmt.Sprintf("exit %d\n%.1500s\n%s", v.status, v.stdout, v.stderr)
}

var corruptionWords = regexp.MustCompile(`(?i)corrupt|damage|violation|missing|does not hold|does not find|integrity`)

// isOvertaken reports whether the command has failed, and has blamed only a newer publication.
func (v verdict) isOvertaken() bool {
	return v.status == exitFailure && strings.Contains(v.stderr, "a newer publication") &&
		strings.Contains(v.stderr, "try again") && !corruptionWords.MatchString(v.stdout+v.stderr)
}

// run runs the command on an archive whose reads go to the stores that choose returns. After a copy,
// it returns the verdict of fsck on the result.
func (r archiveReader) run(t *testing.T, key string, choose func(key string) objstore.Store) verdict {
	dir := t.TempDir()
	url, created := filepath.Join(dir, "archive"), filepath.Join(dir, "new")
	testkit.NoError(t, os.Mkdir(url, 0o700))
	cli := &testCLI{t: t, fs: vfs.NewMem(), warns: true}
	cli.wrapBucket = func(opened objstore.Store) objstore.Store {
		if !strings.HasSuffix(opened.Name(), "archive") {
			return opened
		}
		return &shiftingStore{Store: opened, choose: choose}
	}

	args := strings.Fields(r.line)
	for i := range args {
		args[i] = strings.NewReplacer("$URL", url, "$KEY", key, "$NEW", created).Replace(args[i])
	}
	var v verdict
	v.status, v.stdout, v.stderr = cli.run(args...)
	if v.status == exitOK && args[0] == "tier" {
		v.status, v.stdout, v.stderr = cli.run("fsck", "--bucket", created)
	}
	return v
}

// checkIntact fails the test unless v is right for an intact archive. undisturbed is the verdict on an
// archive that stands still.
func (r archiveReader) checkIntact(t *testing.T, situation string, v, undisturbed verdict) {
	t.Helper()
	isSame := v.status == exitOK && (!r.isStable || v.stdout == undisturbed.stdout)
	if !isSame && !v.isOvertaken() {
		t.Errorf("%s: %v", situation, v)
	}
}

func TestArchiveReadersBesideASweep(t *testing.T) {
	// There are more publications than any command follows.
	l := startLiveLedger(t, time.Hour)
	snapshots := []objstore.Store{l.snapshot(t)}
	for range 10 {
		testkit.NoError(t, l.advance(t.Context()))
		snapshots = append(snapshots, l.snapshot(t))
	}
	l.Stop()

	for _, r := range archiveReaders {
		t.Run(r.line, func(t *testing.T) {
			t.Parallel()
			var keys []string
			undisturbed := r.run(t, l.key, func(key string) objstore.Store {
				keys = append(keys, key)
				return snapshots[0]
			})
			if undisturbed.status != exitOK {
				t.Fatal(undisturbed)
			}

			for at, key := range keys {
				isSampled := *campaignRuns > 1 || (at+1)%(len(keys)/3+1) == 0
				if r.isCostly && !isSampled {
					continue
				}
				reads := 0
				v := r.run(t, l.key, func(string) objstore.Store {
					reads++
					if reads > at {
						return snapshots[1]
					}
					return snapshots[0]
				})
				r.checkIntact(t, fmt.Sprintf("one sweep, before read %d (%s)", at, key), v, undisturbed)
			}

			for _, prefix := range []string{objstore.SegmentPrefix, objstore.ManifestPrefix, objstore.TilePrefix} {
				newest := 0
				v := r.run(t, l.key, func(key string) objstore.Store {
					if strings.HasPrefix(key, prefix) {
						newest = min(newest+1, len(snapshots)-1)
					}
					return snapshots[newest]
				})
				r.checkIntact(t, "a sweep before each read of "+prefix, v, undisturbed)
			}

			r.checkLosses(t, l.key, snapshots[0], snapshots[1])
		})
	}
}

// checkLosses checks that a publication excuses no object that it needs itself. The archive moves from
// before to after once the command has read the pointer.
func (r archiveReader) checkLosses(t *testing.T, verifierKey string, before, after objstore.Store) {
	lost := []string{objstore.SegmentPrefix, objstore.ManifestPrefix, objstore.CheckpointPrefix}
	if r.needsTiles {
		lost = append(lost, objstore.TilePrefix)
	}

	empty := objstore.NewMem(objstore.MemOptions{})
	for _, prefix := range lost {
		current := before
		v := r.run(t, verifierKey, func(key string) objstore.Store {
			chosen := current
			if key == objstore.LatestName {
				current = after
			}
			if strings.HasPrefix(key, prefix) {
				return empty
			}
			return chosen
		})
		if v.status == exitOK || strings.Contains(v.stderr, "a newer publication") || !corruptionWords.MatchString(v.stdout+v.stderr) {
			t.Errorf("%s is lost: %v", prefix, v)
		}
	}
}
