package httpapi

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/security/subject"
)

// Limits of one request that restores objects of the key store.
const (
	maxRestoreObjects = 1000
	maxRestoreBody    = 4 << 20
)

// beginKeyStoreAction returns the subject keys, after recording the request in the audit trail.
func (h subjectHandler) beginKeyStoreAction(c *call, action string) (*subject.Keys, error) {
	keys, err := h.writableKeys(c)
	if err != nil {
		return nil, err
	}
	if err := c.auth.reauthorize(); err != nil {
		return nil, err
	}
	wait, cancel := c.req.waitContext()
	defer cancel()
	return keys, h.recordRequest(wait, c, "keystore/"+action, "", action)
}

// untilShutdown returns the context of a request whose duration grows with the size of the key
// store.
func (h subjectHandler) untilShutdown(c *call) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(c.req.Context())
	stop := context.AfterFunc(h.closing, cancel)
	return ctx, func() { stop(); cancel() }
}

// explainUnused replaces subject.ErrUnknown, which here concerns no particular subject.
func explainUnused(err error) error {
	if errors.Is(err, subject.ErrUnknown) {
		return &problem{status: http.StatusNotFound, code: codeSubjectNotFound,
			detail: "the ledger has no key store yet, because nothing was written with a subject"}
	}
	return err
}

// rotateMasterKey serves POST /v1/admin/keystore/rotate.
func (h subjectHandler) rotateMasterKey(c *call) error {
	keys, err := h.beginKeyStoreAction(c, "rotate")
	if err != nil {
		return err
	}
	wait, cancel := c.req.waitContext()
	defer cancel()
	version, err := keys.RotateMaster(wait)
	if err != nil {
		return explainUnused(err)
	}
	return c.resp.encodeJSON(http.StatusOK, struct {
		Version int `json:"version"`
	}{version})
}

// sweepKeyStore serves POST /v1/admin/keystore/sweep.
func (h subjectHandler) sweepKeyStore(c *call) error {
	keys, err := h.beginKeyStoreAction(c, "sweep")
	if err != nil {
		return err
	}
	ctx, cancel := h.untilShutdown(c)
	defer cancel()
	result, err := keys.Sweep(ctx)
	if err != nil {
		return err
	}
	missing, err := keys.FindMissing(ctx, subject.Listing)
	if err != nil {
		return err
	}
	return c.resp.encodeJSON(http.StatusOK, struct {
		Live      int `json:"live"`
		Destroyed int `json:"destroyed"`
		Recorded  int `json:"recorded"`
		Held      int `json:"held"`
		Missing   int `json:"missing,omitempty"`
	}{result.Live, result.Destroyed, result.Recorded, result.Held, missing.Keys})
}

// recordKeyLoss serves POST /v1/admin/keystore/loss.
func (h subjectHandler) recordKeyLoss(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	var o subject.LossOptions
	if o.IsDryRun, err = q.getBool("dry_run"); err != nil {
		return err
	}
	if o.MayReplaceStore, err = q.getBool("whole_store"); err != nil {
		return err
	}
	action := "loss"
	if o.IsDryRun {
		action = "loss-dry-run"
	}
	keys, err := h.beginKeyStoreAction(c, action)
	if err != nil {
		return err
	}
	ctx, cancel := h.untilShutdown(c)
	defer cancel()
	result, err := keys.RecordLoss(ctx, o)
	if err != nil {
		return err
	}
	if !o.IsDryRun && result != (subject.LossResult{}) {
		c.logger().Warn("recorded the loss of subject keys", "keys", result.Keys, "whole_store", result.IsWholeStore)
	}
	if !o.IsDryRun && result.IsWholeStore {
		if err := h.endWithholding(ctx); err != nil {
			return err
		}
	}
	return c.resp.encodeJSON(http.StatusOK, struct {
		Keys         int  `json:"keys"`
		IsWholeStore bool `json:"whole_store"`
	}(result))
}

// endWithholding serves new values again once the ledger has given up every key that could predate an erasure.
func (h subjectHandler) endWithholding(ctx context.Context) error {
	if list := h.backend.Status.Status().Checklist; list == nil || !list.ValuesWithheld {
		return nil
	}
	return h.backend.Member.Recovery.MarkChecklist(ctx, checklist.ErasuresDone)
}

// sendKeyStore serves GET /v1/admin/keystore/backup. The last line counts the objects, so that a
// truncated file is recognized.
func (h subjectHandler) sendKeyStore(c *call) error {
	keys, err := h.beginKeyStoreAction(c, "backup")
	if err != nil {
		return err
	}
	ctx, cancel := h.untilShutdown(c)
	defer cancel()
	out := &backupWriter{c: c, closing: h.closing}
	w, count := bufio.NewWriterSize(out, smallBytes), 0
	lines := json.NewEncoder(w)
	for object, err := range keys.Backup(ctx) {
		if err != nil {
			return explainUnused(err)
		}
		count++
		if count == 1 && (c.resp.startStreaming(mediaNDJSON) != nil || c.req.Method == http.MethodHead) {
			return nil
		}
		if lines.Encode(object) != nil {
			break // Flush returns the error again
		}
	}
	fmt.Fprintf(w, `{"objects":%d}`+"\n", count)
	err = w.Flush()
	if out.disconnected {
		return nil
	}
	return err
}

// restoreKeyStore serves POST /v1/admin/keystore/restore.
func (h subjectHandler) restoreKeyStore(c *call) error {
	objects, err := readKeyStoreObjects(c)
	if err != nil {
		return err
	}
	keys, err := h.beginKeyStoreAction(c, "restore")
	if err != nil {
		return err
	}
	ctx, cancel := h.untilShutdown(c)
	defer cancel()
	result, err := keys.Restore(ctx, objects...)
	if err != nil {
		return err
	}
	return c.resp.encodeJSON(http.StatusOK, struct {
		Restored int `json:"restored"`
		Skipped  int `json:"skipped"`
		Rejected int `json:"rejected,omitempty"`
	}{result.Restored, len(objects) - result.Restored - result.Rejected, result.Rejected})
}

func readKeyStoreObjects(c *call) (objects []subject.Object, err error) {
	body, err := readJSONBody(c, maxRestoreBody)
	if err != nil {
		return nil, err
	}
	// Names and base64 have no commas, so this bounds the allocation.
	if bytes.Count(body, []byte(",")) >= 2*maxRestoreObjects || json.Unmarshal(body, &objects) != nil ||
		len(objects) == 0 || len(objects) > maxRestoreObjects {
		return nil, badRequest(fmt.Sprintf("the body must be an array of 1 to %d objects of a backup; use scribe subject restore", maxRestoreObjects))
	}
	return objects, nil
}
