package httpapi

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

const (
	maxBackups = 4
	// maxBackupRequest has room for the names of 250,000 segments.
	maxBackupRequest = 16 << 20
	// backupPause is how long a client may read nothing of a snapshot. It verifies and uploads a segment meanwhile.
	backupPause = 15 * time.Minute
)

// Snapshots is a Backend that can be backed up.
type Snapshots interface {
	// OpenSnapshot returns a snapshot with all that this node has applied. Errors: *nodeapi.Unavailable.
	OpenSnapshot(ctx context.Context) (Snapshot, error)
}

// Snapshot is a state of the ledger that is kept until Close. *backup.Snapshot is the real one.
type Snapshot interface {
	// Send writes what a backup lacks that has so many entries, and the segments' objects of these names.
	Send(ctx context.Context, w io.Writer, entries uint64, have []string) error
	Close()
}

// backup answers POST /v1/admin/backup.
func (h adminHandler) sendBackup(c *call) error {
	body, err := c.body.readAll(maxBackupRequest, func() error { return badRequest("the body has more than 16 MiB") })
	if err != nil {
		return err
	}
	var has struct {
		Entries  uint64   `json:"entries"`
		Segments []string `json:"segments"`
	}
	if len(body) > 0 && (bytes.Count(body, []byte(",")) > maxBackupRequest/64 || json.Unmarshal(body, &has) != nil) {
		return badRequest(`the body says what the backup has, as {"entries":40,"segments":["<object>"]}, or is empty`)
	}
	if err := c.read.awaitConsistency(&query{}); err != nil {
		return err
	}
	from, ok := h.backend.(Snapshots)
	if !ok {
		return &nodeapi.Unavailable{Reason: nodeapi.ReadOnly, Detail: "this server reads an archive; scribe tier copy copies that"}
	}
	if err := h.backups.take(); err != nil {
		return err
	}
	defer h.backups.leave()
	snapshot, err := from.OpenSnapshot(c.req.Context())
	if err != nil {
		return err
	}
	defer snapshot.Close()
	if c.resp.startStreaming("application/x-tar") != nil {
		return nil // there is nobody left to tell
	}
	out := &backupWriter{c: c, closing: h.closing}
	w := bufio.NewWriterSize(out, smallBytes)
	if err = snapshot.Send(c.req.Context(), w, has.Entries, has.Segments); err == nil {
		err = w.Flush()
	}
	if out.gone {
		return nil
	}
	return err
}

// backupWriter sends a snapshot at the caller's rate, while the caller's key is valid and the server runs.
type backupWriter struct {
	c       *call
	closing context.Context
	gone    bool // the connection has failed
}

func (w *backupWriter) Write(p []byte) (int, error) {
	w.c.usage.throttle(w.c.req.Context(), len(p))
	if err := cmp.Or(w.closing.Err(), w.c.auth.reauthorize()); err != nil {
		return 0, err
	}
	w.c.resp.lastWrite = time.Now()
	_ = http.NewResponseController(w.c.resp.w).SetWriteDeadline(w.c.resp.lastWrite.Add(backupPause))
	n, err := w.c.resp.w.Write(p)
	w.gone = err != nil
	return n, err
}
