package httpapi

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

const (
	maxBackups = 4
	// maxBackupRequest is large enough for maxBackupObjects names and subject.MaxDigests digests.
	maxBackupRequest = 64 << 20
	maxBackupObjects = 1 << 18
	// backupWriteTimeout is how long a client may pause while reading a snapshot. The client
	// verifies and uploads a segment during such a pause.
	backupWriteTimeout = 15 * time.Minute
)

// sendBackup serves POST /v1/admin/backup.
func (h adminHandler) sendBackup(c *call) error {
	body, err := c.body.readAll(maxBackupRequest, func() error { return badRequest("the request body exceeds 64 MiB") })
	if err != nil {
		return err
	}
	var has nodeapi.BackupRequest
	if len(body) > 0 && (bytes.Count(body, []byte(",")) > maxBackupObjects || json.Unmarshal(body, &has) != nil) {
		return badRequest(`the request body must be empty or describe the existing backup, as in {"entries":40,"segments":["<object>"]}`)
	}
	if has.SubjectKeys && !has.Confirms {
		// The programs that do not confirm a backup would not remove erased keys from it either.
		return badRequest(`"subject_keys" requires "confirms"; upgrade scribe`)
	}
	if err := c.read.awaitConsistency(&query{}); err != nil {
		return err
	}
	if h.backend.isArchive() {
		return &nodeapi.Unavailable{Reason: nodeapi.ReadOnly,
			Detail: "this server reads from an archive and cannot be backed up; use scribe tier copy to copy the archive"}
	}
	if err := c.admitRead(); err != nil { // before the work of a snapshot
		return err
	}
	if err := h.backups.acquire(c.req.origin.Caller); err != nil {
		return err
	}
	defer h.backups.release(c.req.origin.Caller)
	if has.SubjectKeys && c.backend.Reads.Erasure().Revision > 0 { // before the snapshot, which then has the entry
		if err := (subjectHandler{backend: c.backend}).recordKeyBackup(c); err != nil {
			return err
		}
	}
	snapshot, err := h.backend.Member.Recovery.OpenSnapshot(c.req.Context())
	if err != nil {
		return err
	}
	defer snapshot.Close()
	c.noteAllSent()
	if c.resp.startStreaming("application/x-tar") != nil {
		return nil // the client has disconnected
	}
	c.req.outlastClose()

	out := &backupWriter{c: c, closing: h.closing}
	w := bufio.NewWriterSize(out, smallBytes)
	err = snapshot.SendFor(c.req.Context(), w, func() error { return cmp.Or(w.Flush(), out.flush()) }, has)
	if err == nil {
		err = w.Flush()
	}
	if out.disconnected {
		return nil
	}
	return err
}

// confirmBackup serves POST /v1/admin/backup/complete.
func (h adminHandler) confirmBackup(c *call) error {
	h.backend.Member.Recovery.RecordBackup()
	c.resp.send(http.StatusNoContent, nil)
	return nil
}

// recordKeyBackup records in the audit trail that a backup requests the subject keys.
func (h subjectHandler) recordKeyBackup(c *call) error {
	wait, cancel := c.req.waitContext()
	defer cancel()
	return h.recordRequest(wait, c, "keystore/backup", "", "backup")
}

// backupWriter sends a snapshot within the caller's rate limit. Writes fail once the caller's
// access key becomes invalid or the server shuts down.
type backupWriter struct {
	c            *call
	closing      context.Context
	disconnected bool // the connection has failed
}

func (w *backupWriter) Write(p []byte) (int, error) {
	w.c.usage.throttle(w.c.req.Context(), len(p))
	if err := cmp.Or(w.closing.Err(), w.c.resp.checkLease()); err != nil {
		return 0, err
	}
	w.c.resp.lastWrite = time.Now()
	_ = http.NewResponseController(w.c.resp.w).SetWriteDeadline(w.c.resp.lastWrite.Add(backupWriteTimeout))
	n, err := w.c.resp.w.Write(p)
	w.disconnected = err != nil
	return n, err
}

func (w *backupWriter) flush() error { return http.NewResponseController(w.c.resp.w).Flush() }
