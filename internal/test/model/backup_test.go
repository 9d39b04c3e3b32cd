package model

import (
	"slices"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// backupState is the backup location, with the model's state at the latest backup.
type backupState struct {
	store         objstore.Store
	oracle        oracle // nil before the first backup
	indexes       []client.IndexDefinition
	erased        int // the length of world.erased
	needsTakeOver bool
}

// backUp also checks that the first backup after an erasure cannot bring the data back.
func (w *world) backUp() {
	if len(w.oracle) == 0 {
		return
	}
	_, err := backup.Take(w.ctx, w.backup.store, backup.Options{Client: w.plain, TakeOver: w.backup.needsTakeOver})
	w.must(err)
	hasNewErasure := len(w.erased) > w.backup.erased
	w.backup = backupState{store: w.backup.store, oracle: w.oracle.clone(), indexes: slices.Clone(w.indexes), erased: len(w.erased)}
	w.auditArchive("backup", w.backup.store)
	w.checkNoKeyRemains(w.backup.store)
	if w.reach("restored the backup after an erasure", hasNewErasure); hasNewErasure {
		s := w.startFromBackup()
		w.checkNoRouteLeaks(s)
		s.stop()
	}
}

// startFromBackup returns a server with a new disk and new stores.
func (w *world) startFromBackup() *server {
	s := w.newServer()
	_, err := backup.Restore(w.ctx, w.backup.store, backup.RestoreOptions{FS: s.disk, Dir: nodetest.ServerDataDir, NodeID: 1,
		WALFileBytes: nodetest.ServerWALFileBytes})
	w.must(err)
	w.start(s)
	return s
}

// restore replaces the ledger with its latest backup, which loses the later writes. As the manual
// requires, it replays the later erasures.
func (w *world) restore() {
	if w.backup.oracle == nil {
		return
	}
	var statuses []client.SubjectStatus
	if len(w.erased) > w.backup.erased {
		for status, err := range w.plain.Subjects(w.ctx) {
			w.must(err)
			statuses = append(statuses, status)
		}
	}
	w.server.stop()
	w.server, w.backup.needsTakeOver = w.startFromBackup(), true
	w.oracle, w.indexes = w.backup.oracle.clone(), slices.Clone(w.backup.indexes)
	hasKeyStore := slices.ContainsFunc(w.oracle.all(), func(v *version) bool { return v.subject != "" })
	for _, status := range statuses {
		if _, err := w.plain.ReplaySubject(w.ctx, status); hasKeyStore {
			w.must(err)
		} else if !client.IsCode(err, client.CodeSubjectNotFound) {
			w.t.Fatalf("a replay on a ledger that has never had a subject: %v", err)
		}
	}
	w.reach("replayed an erasure", hasKeyStore && len(statuses) > 0)
	w.trust.originKey, w.trust.hasRotated = w.fetchKey(), false
	newest, err := w.plain.Checkpoint(w.ctx)
	w.must(err)
	_, err = w.plain.Accept(w.ctx, newest.Note) // An erasure has pinned a checkpoint.
	w.wantNoAccusation("a client without keys", err)
	w.plain = w.connect(w) // Only a verifying client can accept a loss.
	w.trust.missedRestores++
	w.resume(w.verifying)
	w.checkNoRouteLeaks(w.server)
}
