package embedded

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/fsck"
	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
	"github.com/scribe-ledger/scribe/internal/storage/readonly"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A backupSite is a ledger with a master key, and the location of its backup.
type backupSite struct {
	*client.Client
	t                 *testing.T
	dir, master, dest string
}

func newBackupSite(t *testing.T) *backupSite {
	t.Parallel()
	s := &backupSite{t: t, dir: t.TempDir(), master: filepath.Join(t.TempDir(), "master.key"), dest: t.TempDir()}
	testkit.NoError(t, os.WriteFile(s.master, []byte(strings.Repeat("A", 43)+"=\n"), 0o600))
	s.Client = mustOpen(t, s.dir, WithMasterKeyFile(s.master))
	return s
}

// write puts a value for each subject, under the subject's name.
func (s *backupSite) write(subjects ...string) {
	s.t.Helper()
	for _, name := range subjects {
		_, err := s.Put(s.t.Context(), name, []byte("of "+name), client.PutOptions{Subject: name})
		testkit.NoError(s.t, err)
	}
}

func (s *backupSite) erase(name string) {
	s.t.Helper()
	_, err := s.Erase(s.t.Context(), client.Subject{Name: name})
	testkit.NoError(s.t, err)
}

// backUp takes a backup, which must pass fsck.
func (s *backupSite) backUp(opts BackupOptions) BackupInfo {
	s.t.Helper()
	info, err := Backup(s.t.Context(), s.Client, s.dest, opts)
	testkit.NoError(s.t, err)
	if r := s.check(); !r.Clean {
		s.t.Fatalf("the backup is not clean: %+v", r.Findings)
	}
	return info
}

func (s *backupSite) wantBackupError(opts BackupOptions, text string) {
	s.t.Helper()
	_, err := Backup(s.t.Context(), s.Client, s.dest, opts)
	wantError(s.t, err, text)
}

func (s *backupSite) check() *fsck.Report {
	s.t.Helper()
	store, err := openFolder(s.t.Context(), s.dest, true)
	testkit.NoError(s.t, err)
	r, err := fsck.CheckBucket(s.t.Context(), fsck.BucketOptions{Store: store, Keys: keybackup.Source{Open: folderOpener(s.t.Context(), true)}})
	testkit.NoError(s.t, err)
	return r
}

func (s *backupSite) wantFinding(kind string) {
	s.t.Helper()
	r := s.check()
	for _, f := range r.Findings {
		if f.Kind == kind && f.Severity == fsck.Damage {
			return
		}
	}
	s.t.Fatalf("fsck found no %s: %+v", kind, r.Findings)
}

// restore opens a restored ledger, which must have the values of the given subjects.
func (s *backupSite) restore(subjects ...string) *backupSite {
	s.t.Helper()
	r := &backupSite{t: s.t, dir: s.t.TempDir(), master: s.master, dest: s.dest}
	_, err := Restore(s.t.Context(), s.dest, r.dir, RestoreOptions{})
	testkit.NoError(s.t, err)
	r.Client = mustOpen(s.t, r.dir, WithMasterKeyFile(s.master), WithErasuresDone())
	for _, name := range subjects {
		wantValue(s.t, r.Client, name, "of "+name)
	}
	if _, err := os.Stat(filepath.Join(r.dir, keybackup.StagedName)); !errors.Is(err, fs.ErrNotExist) {
		s.t.Errorf("the restored directory keeps a second copy of the keys: %v", err)
	}
	return r
}

// keyFiles returns the files of the subject keys in a key store or in a backup's copy.
func keyFiles(t *testing.T, dir string) (names []string) {
	all, err := filepath.Glob(filepath.Join(dir, "subjects/*/*/*"))
	testkit.NoError(t, err)
	for _, name := range all {
		if !strings.HasSuffix(name, "-erased") {
			names = append(names, name)
		}
	}
	return names
}

func (s *backupSite) keysDir() string { return filepath.Join(s.dest, keybackup.Prefix) }

func (s *backupSite) wantKeyFiles(dir string, n int) {
	s.t.Helper()
	if files := keyFiles(s.t, dir); len(files) != n {
		s.t.Fatalf("%s has %d keys, want %d", dir, len(files), n)
	}
}

// The segment that needs a key is not read again, so the state must remember the need.
func TestIncrementalCheckFollowsSubjectKeys(t *testing.T) {
	s, state := newBackupSite(t), new(fsck.State)
	wantClean := func(want bool) {
		t.Helper()
		store, err := openFolder(t.Context(), s.dest, true)
		testkit.NoError(t, err)
		opts := fsck.BucketOptions{Store: store, Keys: keybackup.Source{Open: folderOpener(t.Context(), true)}}
		var r *fsck.Report
		r, state, err = fsck.CheckIncrementally(t.Context(), opts, state)
		testkit.NoError(t, err)
		if r.Clean != want {
			t.Fatalf("clean is %v: %+v", r.Clean, r.Findings)
		}
	}
	s.write("ada", "bob")
	s.backUp(BackupOptions{})
	wantClean(true)
	s.erase("ada")
	s.backUp(BackupOptions{})
	wantClean(true)
	wantClean(true)
	testkit.NoError(t, os.Remove(keyFiles(t, s.keysDir())[0]))
	wantClean(false)
}

func TestBackupFollowsSubjectKeys(t *testing.T) {
	s := newBackupSite(t)
	s.write("ada", "bob")
	s.backUp(BackupOptions{})
	s.write("eve")
	s.erase("ada")
	s.wantKeyFiles(s.keysDir(), 2)
	if info := s.backUp(BackupOptions{}); info.SubjectKeys != 2 {
		t.Errorf("%+v, want 2 keys", info)
	}
	s.wantKeyFiles(s.keysDir(), 2)
	r := s.restore("bob", "eve")
	if _, err := r.Get(t.Context(), "ada", client.GetOptions{}); !client.IsCode(err, client.CodeErased) {
		t.Errorf("the erased value: %v", err)
	}

	// The backup keeps a key that the key store loses, and replaces one that it loses itself.
	own := keyFiles(t, filepath.Join(s.dir, "subject-keys"))
	testkit.NoError(t, errors.Join(os.Rename(own[0], own[0]+".gone"), os.Remove(keyFiles(t, s.keysDir())[1])))
	s.wantFinding(fsck.KindSubjectKeys)
	s.wantBackupError(BackupOptions{}, "the key of each value, but the key store needs attention")
	s.wantKeyFiles(s.keysDir(), 2)
	testkit.NoError(t, os.Rename(own[0]+".gone", own[0]))
	s.backUp(BackupOptions{})
	testkit.NoError(t, os.WriteFile(keyFiles(t, s.keysDir())[0], []byte("rotten"), 0o600))
	s.wantFinding(fsck.KindSubjectKeys)
	s.backUp(BackupOptions{Recheck: true})
	s.restore("bob", "eve")
}

func TestBackupSavesEntriesWithoutKeys(t *testing.T) {
	for name, c := range map[string]struct {
		spoil func(store, key string) error
		lacks string
		keys  int // in the backup
	}{
		"missing key":  {func(_, key string) error { return os.Remove(key) }, "lacks 1 subject key,", 2},
		"corrupt key":  {func(_, key string) error { return os.WriteFile(key, []byte("rotten"), 0o600) }, "lacks 1 subject key,", 2},
		"no key store": {func(store, _ string) error { return os.RemoveAll(store) }, "lacks 2 subject keys,", 1},
	} {
		t.Run(name, func(t *testing.T) {
			s := newBackupSite(t)
			store, saved := filepath.Join(s.dir, "subject-keys"), t.TempDir()
			s.write("ada", "zoe")
			s.backUp(BackupOptions{})
			s.erase("zoe")
			earlier := keyFiles(t, store)
			s.write("bob", "eve")
			added := slices.DeleteFunc(keyFiles(t, store), func(name string) bool { return slices.Contains(earlier, name) })
			testkit.NoError(t, errors.Join(os.CopyFS(saved, os.DirFS(store)), c.spoil(store, added[0])))
			put(t, s.Client, "payment", "of payment")

			info, err := Backup(t.Context(), s.Client, s.dest, BackupOptions{})
			wantError(t, err, fmt.Sprintf("has all %d entries and its earlier keys, but %s", info.Entries, c.lacks))
			s.wantKeyFiles(s.keysDir(), c.keys)
			s.wantFinding(fsck.KindSubjectKeys)
			s.restore("payment", "ada")
			warnings := func() []string {
				info, err := Restore(t.Context(), s.dest, t.TempDir(), RestoreOptions{})
				testkit.NoError(t, err)
				return info.Warnings
			}
			if got := warnings(); len(got) != 1 || !strings.Contains(got[0], "may lack the keys") {
				t.Errorf("the restore of an incomplete backup warns %q", got)
			}

			testkit.NoError(t, errors.Join(os.RemoveAll(store), os.CopyFS(store, os.DirFS(saved))))
			s.backUp(BackupOptions{})
			if got := warnings(); got != nil {
				t.Errorf("the restore of the completed backup warns %q", got)
			}
		})
	}
}

func TestBackupSavesEntriesWithoutThePlaceOfItsKeys(t *testing.T) {
	s, place := newBackupSite(t), filepath.Join(t.TempDir(), "keys")
	s.write("ada")
	s.backUp(BackupOptions{SubjectKeysDir: place})
	testkit.NoError(t, errors.Join(os.Rename(place, place+".away"), os.WriteFile(place, nil, 0o600)))
	put(t, s.Client, "payment", "of payment")
	s.wantBackupError(BackupOptions{}, "may lack newer subject keys")
	testkit.NoError(t, errors.Join(os.Remove(place), os.Rename(place+".away", place)))
	s.restore("ada", "payment")
}

func TestBackupFailsWithoutANeededKey(t *testing.T) {
	s := newBackupSite(t)
	s.write("ada")
	testkit.NoError(t, os.Remove(keyFiles(t, filepath.Join(s.dir, "subject-keys"))[0]))
	s.wantBackupError(BackupOptions{}, "missing from the key store")
	s.backUp(BackupOptions{NoSubjectKeys: true})
	if info, err := Restore(t.Context(), s.dest, t.TempDir(), RestoreOptions{}); err != nil || len(info.Warnings) != 1 {
		t.Errorf("restore of a backup without keys: %+v, %v", info, err)
	}
	s.wantBackupError(BackupOptions{}, "missing from the key store") // although the entry is not new

	// An earlier version wrote neither keys nor their record.
	testkit.NoError(t, errors.Join(os.RemoveAll(s.keysDir()), os.Remove(filepath.Join(s.dest, keybackup.RecordName))))
	s.wantFinding(fsck.KindSubjectKeys)
}

func TestBackupKeysInAnotherPlace(t *testing.T) {
	s := newBackupSite(t)
	s.write("ada", "bob")
	s.backUp(BackupOptions{})
	s.backUp(BackupOptions{SubjectKeysDir: s.keysDir()}) // the same place by another name
	s.wantKeyFiles(s.keysDir(), 2)
	s.wantBackupError(BackupOptions{SubjectKeysDir: filepath.Join(s.dir, "subject-keys")}, "key store")
	s.wantBackupError(BackupOptions{SubjectKeysDir: s.dest}, "a location of their own")

	place := filepath.Join(t.TempDir(), "keys")
	s.backUp(BackupOptions{SubjectKeysDir: place})
	s.wantKeyFiles(s.keysDir(), 0)
	s.erase("ada")
	s.backUp(BackupOptions{})
	s.wantKeyFiles(place, 1)
	s.restore("bob")

	testkit.NoError(t, os.Rename(place, place+".moved"))
	_, err := Restore(t.Context(), s.dest, t.TempDir(), RestoreOptions{})
	wantError(t, err, "SubjectKeysDir")
	if info, err := Restore(t.Context(), s.dest, t.TempDir(), RestoreOptions{SubjectKeysDir: place + ".moved"}); err != nil || info.SubjectKeys != 1 {
		t.Errorf("%+v, %v", info, err)
	}
}

func TestBackupDoesNotNest(t *testing.T) {
	s := newBackupSite(t)
	s.write("ada")
	keyStore, link := filepath.Join(s.dir, "subject-keys"), filepath.Join(t.TempDir(), "link")
	testkit.NoError(t, os.Symlink(keyStore, link))

	for _, dest := range []string{filepath.Join(keyStore, "backup"), filepath.Join(link, "backup"), s.dir} {
		_, err := Backup(t.Context(), s.Client, dest, BackupOptions{})
		wantError(t, err, "overlaps another store")
		if _, err := os.Stat(filepath.Join(dest, objstore.OwnerName)); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the refused backup has claimed %s: %v", dest, err)
		}
	}
	s.wantBackupError(BackupOptions{SubjectKeysDir: filepath.Join(link, "copy")}, "is the key store")
	s.wantBackupError(BackupOptions{SubjectKeysDir: filepath.Join(s.dest, "keys")}, "overlaps the backup")
	s.wantBackupError(BackupOptions{SubjectKeysDir: filepath.Dir(s.dest)}, "overlaps the backup")

	s.backUp(BackupOptions{SubjectKeysDir: s.keysDir()})
	s.backUp(BackupOptions{SubjectKeysDir: s.dest + "-keys"})

	// A backup that exists keeps working wherever it is.
	nested := filepath.Join(keyStore, "earlier")
	testkit.NoError(t, os.Rename(s.dest, nested))
	s.dest = nested
	s.backUp(BackupOptions{})
}

func TestBackupChangesOwner(t *testing.T) {
	s := newBackupSite(t)
	s.write("ada", "bob")
	shared := s.backUp(BackupOptions{}).Entries
	r := s.restore("ada", "bob")
	r.write("eve")
	r.erase("ada")
	r.wantBackupError(BackupOptions{}, "TakeOver")
	r.wantKeyFiles(r.keysDir(), 2)
	s.restore("ada", "bob")
	taken := r.backUp(BackupOptions{TakeOver: true})
	r.wantKeyFiles(r.keysDir(), 2)

	s.write("zoe")
	s.wantBackupError(BackupOptions{}, "TakeOver")
	s.wantBackupError(BackupOptions{DiscardFormer: true}, "requires TakeOver")
	s.wantBackupError(BackupOptions{TakeOver: true}, fmt.Sprintf("would delete %d entries", taken.Entries-shared))
	s.wantBackupError(BackupOptions{TakeOver: true}, "set BackupOptions.DiscardFormer")
	s.restore("bob", "eve")
	r.wantKeyFiles(r.keysDir(), 2)
	taken = r.backUp(BackupOptions{}) // The refusal has not changed the owner.

	back := s.backUp(BackupOptions{TakeOver: true, DiscardFormer: true})
	if want := fmt.Sprintf("deletes %d entries", taken.Entries-shared); taken.Warnings != nil || len(back.Warnings) != 1 || !strings.Contains(back.Warnings[0], want) {
		t.Errorf("the take-overs warn %q and %q, want nothing and %q", taken.Warnings, back.Warnings, want)
	}
	s.restore("ada", "bob", "zoe")
}

// A copy has the cluster id of its original, so only its history can disqualify it.
func TestOnlyACurrentCopyContinuesTheBackup(t *testing.T) {
	s := newBackupSite(t)
	s.write("ada", "bob")
	s.backUp(BackupOptions{})
	testkit.NoError(t, s.Close())
	moved := &backupSite{t: t, dir: t.TempDir(), dest: s.dest}
	testkit.NoError(t, os.CopyFS(moved.dir, os.DirFS(s.dir)))
	testkit.NoError(t, os.Chmod(filepath.Join(moved.dir, "signing-key"), 0o600))
	moved.Client = mustOpen(t, moved.dir, WithMasterKeyFile(s.master))
	moved.write("eve")
	moved.erase("ada")
	moved.backUp(BackupOptions{})
	s.wantKeyFiles(s.keysDir(), 2)

	s.Client = mustOpen(t, s.dir, WithMasterKeyFile(s.master))
	s.erase("bob")
	s.wantBackupError(BackupOptions{}, "TakeOver")
	s.restore("bob", "eve")
}

// A backup proves all its writes even if others are in flight, and its segments can be extended.
func TestBackupProvesConcurrentWrites(t *testing.T) {
	s := newBackupSite(t)
	stop := make(chan struct{})
	var writers sync.WaitGroup
	defer writers.Wait()
	defer close(stop)
	put(t, s.Client, "first", "v")
	for w := range 4 {
		writers.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				default:
				}
				if _, err := s.Put(t.Context(), fmt.Sprint(w, "/", i), nil, client.PutOptions{}); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	for range 4 {
		s.backUp(BackupOptions{})
		store, err := openFolder(t.Context(), s.dest, true)
		testkit.NoError(t, err)
		a, err := readonly.Open(t.Context(), store, readonly.Options{Interval: -1})
		testkit.NoError(t, err)
		p, err := a.ProveRange(prove.RangeProofOptions{Keys: 1, Bytes: 1 << 20}, nil)
		testkit.NoError(t, errors.Join(err, a.Close()))
		segments := a.Published().State.Segments
		if last := segments[len(segments)-1]; p.AsOf != last.FirstSeq || last.MinKey != nil {
			t.Fatalf("proofs cover %d entries, and the last segment is %+v", p.AsOf, last)
		}
	}
	r := s.restore()
	put(t, r.Client, "later", "v")
	wantValue(t, r.Client, "first", "v")
	r.backUp(BackupOptions{TakeOver: true})
}

// The backup of an idle ledger ends where its newest checkpoint does, also after a compaction.
func TestBackupOfIdleLedgerHasAllEntries(t *testing.T) {
	s := newBackupSite(t)
	for i := range 10 {
		put(t, s.Client, fmt.Sprint(i), "v")
		info, err := Backup(t.Context(), s.Client, s.dest, BackupOptions{})
		testkit.NoError(t, err)
		wantValue(t, s.Client, "0", "v")
		if status, err := s.Status(t.Context()); err != nil || status.TreeSize != info.Entries {
			t.Fatalf("the backup has %d entries, and the ledger %+v, %v", info.Entries, status, err)
		}
	}
}

func TestBackupSharesTheIdempotencyWindow(t *testing.T) {
	s := newBackupSite(t)
	parts := func() []string {
		names, err := filepath.Glob(filepath.Join(s.dest, "windows/*"))
		testkit.NoError(t, err)
		return names
	}
	const writers, each = 64, 128 // fewer than four parts have a probability of 10^-10
	var group sync.WaitGroup
	retry := func(c *client.Client, w, i int) client.Receipt {
		r, err := c.Put(t.Context(), "k", nil, client.PutOptions{IdempotencyKey: fmt.Sprint(w, "/", i)})
		if err != nil {
			t.Error(err)
		}
		return r
	}
	for w := range writers {
		group.Go(func() {
			for i := range each {
				retry(s.Client, w, i)
			}
		})
	}
	group.Wait()
	s.backUp(BackupOptions{})
	before := parts()
	put(t, s.Client, "one", "more")
	s.backUp(BackupOptions{PruneAfter: 1})
	if after := parts(); len(before) < 3 || len(after) < len(before) || len(after) > len(before)+1 {
		t.Fatalf("the window had %d parts, and has %d after one write", len(before), len(after))
	}

	testkit.NoError(t, os.Remove(before[0]))
	s.wantFinding(fsck.KindManifest)
	_, err := Restore(t.Context(), s.dest, t.TempDir(), RestoreOptions{})
	wantError(t, err, "idempotency window")
	s.backUp(BackupOptions{})

	testkit.NoError(t, os.Remove(filepath.Join(s.dest, "ledger.json")))
	r := s.restore()
	for i := range each {
		if was, is := retry(s.Client, 0, i), retry(r.Client, 0, i); is.Seq != was.Seq {
			t.Fatalf("a retry of entry %d has become entry %d", was.Seq, is.Seq)
		}
	}
	s.backUp(BackupOptions{})
}

func TestBackupWithAnotherKeyringChangesNothing(t *testing.T) {
	s := newBackupSite(t)
	s.write("ada")
	s.backUp(BackupOptions{})
	owner, err := os.ReadFile(filepath.Join(s.dest, "owner"))
	testkit.NoError(t, err)

	staging := &backupSite{t: t, dir: t.TempDir(), dest: s.dest}
	_, err = Restore(t.Context(), s.dest, staging.dir, RestoreOptions{NoSubjectKeys: true})
	testkit.NoError(t, err)
	staging.Client = mustOpen(t, staging.dir, WithMasterKeyFile(s.master))
	_, err = staging.RecordKeyLoss(t.Context(), client.KeyLossOptions{WholeStore: true})
	testkit.NoError(t, err)
	staging.write("bob")
	staging.wantBackupError(BackupOptions{}, "belongs to cluster")
	s.wantKeyFiles(s.keysDir(), 1)
	if now, err := os.ReadFile(filepath.Join(s.dest, "owner")); err != nil || string(now) != string(owner) {
		t.Errorf("the owner changed to %s, %v", now, err)
	}
}

func TestLossOfARestoreIsAccepted(t *testing.T) {
	dest, restored := t.TempDir(), t.TempDir()
	state := WithStateFile(filepath.Join(t.TempDir(), "ledger.trust"))
	c := openSmall(t, t.TempDir(), state)
	put(t, c, "kept", "v")
	_, err := Backup(t.Context(), c, dest, BackupOptions{})
	testkit.NoError(t, err)
	for range 5 {
		put(t, c, "lost", "v")
	}
	testkit.NoError(t, c.Close())
	_, err = Restore(t.Context(), dest, restored, RestoreOptions{})
	testkit.NoError(t, err)
	c = openSmall(t, restored)
	key := WithVerifiers(c.Verifiers()...)
	testkit.NoError(t, c.Close())

	_, err = open(disk, restored, []Option{state, key}, useSmallLogFiles)
	wantError(t, err, "embedded.WithAcceptLoss")
	testkit.NoError(t, openSmall(t, restored, state, key, WithAcceptLoss()).Close())
	testkit.NoError(t, openSmall(t, restored, state).Close())
}

func TestRestoredLedgerWithholdsValues(t *testing.T) {
	s, ctx := newBackupSite(t), t.Context()
	s.write("ann", "bob")
	s.backUp(BackupOptions{})
	s.erase("ann")
	dir := t.TempDir()
	_, err := Restore(ctx, s.dest, dir, RestoreOptions{})
	testkit.NoError(t, err)

	for range 2 {
		c := mustOpen(t, dir, WithMasterKeyFile(s.master))
		_, err = c.Get(ctx, "ann", client.GetOptions{})
		wantError(t, err, "WithErasuresDone")
		testkit.NoError(t, c.Close())
	}

	c := mustOpen(t, dir, WithMasterKeyFile(s.master))
	for status, err := range s.Subjects(ctx) {
		testkit.NoError(t, err)
		foreign := status
		foreign.LedgerID = "other"
		_, err = c.ReplaySubject(ctx, foreign)
		wantError(t, err, `the list is that of the ledger "other"`)
		_, err = c.ReplaySubject(ctx, status)
		testkit.NoError(t, err)
	}
	_, err = c.MarkChecklist(ctx, "erasures")
	testkit.NoError(t, errors.Join(err, c.Close()))

	c = mustOpen(t, dir, WithMasterKeyFile(s.master))
	wantValue(t, c, "bob", "of bob")
	if _, err := c.Get(ctx, "ann", client.GetOptions{}); !client.IsCode(err, client.CodeErased) {
		t.Errorf("get of the erased value: %v", err)
	}
}
