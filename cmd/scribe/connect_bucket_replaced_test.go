package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/internal/admin/fsck"
	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// These tests read a backup while another backup takes it over, or moves its subject keys.

// cloneStore returns a copy of s without the objects whose names begin with one of the prefixes.
func cloneStore(t *testing.T, s objstore.Store, without ...string) objstore.Store {
	to := objstore.NewMem(objstore.MemOptions{Now: time.Now})
	for page, err := range objstore.Pages(t.Context(), s, "", "") {
		testkit.NoError(t, err)
	objects:
		for _, o := range page.Objects {
			for _, prefix := range without {
				if strings.HasPrefix(o.Key, prefix) {
					continue objects
				}
			}
			content, _, err := objstore.ReadAll(t.Context(), s, o.Key, 1<<30)
			testkit.NoError(t, err)
			head, err := s.Head(t.Context(), o.Key)
			testkit.NoError(t, err)
			_, err = to.Put(t.Context(), o.Key, objstore.BytesBody(content), objstore.PutOptions{Metadata: head.Metadata})
			testkit.NoError(t, err)
		}
	}
	return to
}

// A recordingStore keeps a copy of its contents after each deletion, and after each move of latest.
type recordingStore struct {
	objstore.Store
	t      *testing.T
	mu     sync.Mutex
	states []objstore.Store
}

func (s *recordingStore) Delete(ctx context.Context, key string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.Store.Delete(ctx, key)
	if !strings.HasPrefix(key, objstore.ScratchPrefix) && !strings.Contains(key, "probes/") {
		s.states = append(s.states, cloneStore(s.t, s.Store))
	}
	return err
}

func (s *recordingStore) Replace(ctx context.Context, key string, body objstore.Body, etag string, opts objstore.PutOptions) (objstore.Object, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	o, err := s.Store.Replace(ctx, key, body, etag, opts)
	if key == objstore.LatestName {
		s.states = append(s.states, cloneStore(s.t, s.Store))
	}
	return o, err
}

// switchAt returns a function that chooses before for a number of reads, and after from then on.
func switchAt(reads int, before, after objstore.Store) func(string) objstore.Store {
	return func(string) objstore.Store {
		reads--
		if reads < 0 {
			return after
		}
		return before
	}
}

func TestArchiveReadersBesideATakeOver(t *testing.T) {
	l := startLiveLedger(t, time.Hour)
	store := &recordingStore{Store: namedStore{objstore.NewMem(objstore.MemOptions{Now: time.Now}), "backup"}, t: t}
	take := func(c *client.Client, isTakeOver bool) {
		_, err := backup.Take(t.Context(), store, backup.Options{Client: c, TakeOver: isTakeOver, DiscardFormer: isTakeOver})
		testkit.NoError(t, err)
	}
	take(l.Client, false)

	// A ledger that was restored from the first backup lacks the entries of the second one.
	fs := vfs.NewMem()
	_, err := backup.Restore(t.Context(), store, backup.RestoreOptions{FS: fs, Dir: "data", NodeID: 1, RaftAddr: "127.0.0.1:1"})
	testkit.NoError(t, err)
	restored := nodetest.Start(t, nodetest.ServerOptions{FS: fs})
	testkit.NoError(t, l.advance(t.Context()))
	take(l.Client, false)
	before := cloneStore(t, store)

	store.states = nil
	take(restored.Client, true)
	during, after := store.states, cloneStore(t, store)
	cli := &testCLI{t: t, env: map[string]string{endpointEnv: restored.URL}, fs: vfs.NewOS(), warns: true}
	restoredKey := strings.TrimSpace(cli.mustRun("checkpoint", "--verifier-key"))
	l.Stop()

	// scribe store take discards a history in another way, through the node.
	rewound := &recordingStore{Store: cloneStore(t, before), t: t}
	testkit.NoError(t, archive.Rewind(t.Context(), rewound, archive.History{Tree: restored.Node.Ledger()}))
	for i, paused := range append(rewound.states, rewound) {
		r, err := fsck.CheckBucket(t.Context(), fsck.BucketOptions{Store: paused})
		isExcused := paused != rewound && errors.Is(err, archive.ErrReplaced)
		if !isExcused && (err != nil || !r.Clean) {
			t.Errorf("fsck after change %d of a rewind: %+v, %v", i, r, err)
		}
	}
	restored.Stop()

	for _, r := range archiveReaders {
		t.Run(r.line, func(t *testing.T) {
			t.Parallel()
			reads := 0
			undisturbed := r.run(t, l.key, func(string) objstore.Store {
				reads++
				return before
			})
			if undisturbed.status != exitOK {
				t.Fatal(undisturbed)
			}

			// A command that begins after the take-over needs the restored ledger's signing key, so these
			// have read latest before it.
			step := reads/4 + 1
			if *campaignRuns > 1 {
				step = 1
			}
			for at := 1; at < reads; at += step {
				for name, next := range map[string]objstore.Store{"ends": after, "pauses": during[len(during)-1]} {
					v := r.run(t, l.key, switchAt(at, before, next))
					r.checkIntact(t, fmt.Sprintf("the take-over %s before read %d", name, at), v, undisturbed)
				}
			}

			for i, paused := range during {
				isFirstOrLast := i == 0 || i == len(during)-1
				if !isFirstOrLast && !strings.HasPrefix(r.line, "fsck") && !strings.HasPrefix(r.line, "tier") {
					continue
				}
				v := r.run(t, restoredKey, switchAt(0, nil, paused))
				r.checkIntact(t, fmt.Sprintf("the take-over pauses after change %d", i), v, undisturbed)
			}
		})
	}

	// A take-over excuses no loss once it has ended, or has been abandoned.
	lossy := cloneStore(t, after, objstore.SegmentPrefix)
	for _, line := range []string{"fsck --bucket $URL", "restore $URL $NEW", "tier copy $URL $NEW", "get doc/1 --bucket $URL"} {
		v := archiveReader{line: line}.run(t, l.key, switchAt(0, nil, lossy))
		if v.status == exitOK || strings.Contains(v.stderr, "a newer publication") || !corruptionWords.MatchString(v.stdout+v.stderr) {
			t.Errorf("%s without the segments: %v", line, v)
		}
	}
	r, err := fsck.CheckBucket(t.Context(), fsck.BucketOptions{Store: agedStore{during[0]}})
	if err != nil || r.Damaged == 0 || !strings.Contains(fmt.Sprint(r.Findings), "a take-over was interrupted") {
		t.Errorf("an abandoned take-over: %+v, %v", r, err)
	}
}

// In an agedStore, each object is an hour older.
type agedStore struct{ objstore.Store }

func (s agedStore) Head(ctx context.Context, key string) (objstore.Object, error) {
	o, err := s.Store.Head(ctx, key)
	o.Modified = o.Modified.Add(-time.Hour)
	return o, err
}

// A namedStore has another name than the ledger's own stores, as a backup requires.
type namedStore struct {
	objstore.Store
	name string
}

func (s namedStore) Name() string { return s.name }

func TestBackupReadersBesideMovingKeys(t *testing.T) {
	const subjects = 3
	s := nodetest.Start(t, nodetest.ServerOptions{KeyStore: objstore.NewMem(objstore.MemOptions{})})
	testkit.NoError(t, s.Node.ConfirmUpgrade(t.Context()))
	for i := range subjects {
		_, err := s.Client.Put(t.Context(), fmt.Sprint("k", i), []byte("v"), client.PutOptions{Subject: fmt.Sprint("s", i)})
		testkit.NoError(t, err)
	}

	store := &recordingStore{Store: namedStore{objstore.NewMem(objstore.MemOptions{Now: time.Now}), "backup"}, t: t}
	_, err := backup.Take(t.Context(), store, backup.Options{Client: s.Client})
	testkit.NoError(t, err)
	before := cloneStore(t, store)

	store.states = nil
	var place objstore.Store = namedStore{objstore.NewMem(objstore.MemOptions{}), "keys"}
	open := func(string) (objstore.Store, error) { return place, nil }
	_, err = backup.Take(t.Context(), store, backup.Options{Client: s.Client, Keys: backup.KeyOptions{Place: "dir:/keys", Open: open}})
	testkit.NoError(t, err)
	s.Stop()

	// Each reader returns whether it has found all keys.
	for name, read := range map[string]func(objstore.Store) (bool, error){
		"fsck": func(from objstore.Store) (bool, error) {
			r, err := fsck.CheckBucket(t.Context(), fsck.BucketOptions{Store: from, Keys: keybackup.Source{Open: open}})
			return err == nil && r.Clean, err
		},
		"restore": func(from objstore.Store) (bool, error) {
			r, err := backup.Restore(t.Context(), from, backup.RestoreOptions{FS: vfs.NewMem(), Dir: "data", NodeID: 1,
				RaftAddr: "127.0.0.1:1", WALFileBytes: 1 << 20, Keys: keybackup.Source{Open: open}})
			return err == nil && r.Keys.Keys == subjects && r.Keys.Problem() == "", err
		},
	} {
		reads := 0
		_, err := read(&shiftingStore{Store: before, choose: func(string) objstore.Store {
			reads++
			return before
		}})
		testkit.NoError(t, err)

		for _, deleted := range []int{1, len(store.states)} {
			for at := range reads {
				isWhole, err := read(&shiftingStore{Store: before, choose: switchAt(at, before, store.states[deleted-1])})
				if !isWhole {
					t.Errorf("%s, with %d deletions before read %d: keys are lacking: %v", name, deleted, at, err)
				}
			}
		}

		// The new place must have the keys.
		whole := place
		place = objstore.NewMem(objstore.MemOptions{})
		isWhole, err := read(&shiftingStore{Store: before, choose: switchAt(reads/2, before, store)})
		if isWhole || errors.Is(err, objstore.ErrSwept) {
			t.Errorf("%s, with an empty new place: %v", name, err)
		}
		place = whole
	}
}
