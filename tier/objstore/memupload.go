package objstore

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// putParts creates an object with a sequential multipart upload.
func (m *Mem) putParts(ctx context.Context, key string, body Body, opts PutOptions, precondition func(*memObject) error,
) (Object, error) {
	var up *memUpload
	_, err := m.serveRequest(ctx, Request{Op: OpBegin, Key: key}, nil, func() error {
		m.serial++
		up = &memUpload{Upload: Upload{Key: key, ID: fmt.Sprintf("upload-%08d", m.serial), Started: m.opts.Now()}}
		m.uploads[up.ID] = up
		return nil
	})
	if err != nil {
		return Object{}, err
	}
	made, err := m.completeUpload(ctx, up, body, opts, precondition)
	if err != nil {
		actx, cancel := Cleanup(ctx)
		defer cancel()
		// Report the original error. Uploads will list anything left over.
		_ = m.AbortUpload(actx, up.Upload)
	}
	return made, err
}

func (m *Mem) completeUpload(ctx context.Context, up *memUpload, body Body, opts PutOptions, precondition func(*memObject) error,
) (Object, error) {
	h := sha256.New()
	for off := int64(0); off < body.Size; off += m.opts.PartBytes {
		part := make([]byte, min(m.opts.PartBytes, body.Size-off))
		if err := body.ReadFull(part, off); err != nil {
			return Object{}, permanentError("put", up.Key, err)
		}
		h.Write(part)
		_, err := m.serveRequest(ctx, Request{Op: OpPart, Key: up.Key, Off: off, Len: int64(len(part))}, nil, func() error {
			if m.uploads[up.ID] == nil {
				return fmt.Errorf("%w: the upload was aborted", ErrNotFound)
			}
			up.parts = append(up.parts, part)
			return nil
		})
		if err != nil {
			return Object{}, err
		}
	}
	if [sha256.Size]byte(h.Sum(nil)) != body.SHA256 {
		return Object{}, permanentError("put", up.Key, ErrMismatch)
	}
	var made Object
	_, err := m.serveRequest(ctx, Request{Op: OpComplete, Key: up.Key, Len: body.Size}, nil, func() error {
		if m.uploads[up.ID] == nil {
			return fmt.Errorf("%w: the upload was aborted", ErrNotFound)
		}
		if err := m.checkCreate(up.Key, precondition); err != nil {
			return err
		}
		made = m.storeObject(up.Key, slices.Concat(up.parts...), body, opts)
		delete(m.uploads, up.ID)
		return nil
	})
	return made, err
}

// Uploads implements Store.
func (m *Mem) Uploads(ctx context.Context, prefix string, after Upload, limit int) (UploadPage, error) {
	var page UploadPage
	_, err := m.serveRequest(ctx, Request{Op: OpUploads, Key: prefix}, CheckPrefix(prefix), func() error {
		var all []Upload
		for u := range maps.Values(m.uploads) {
			if strings.HasPrefix(u.Key, prefix) && u.Compare(after) > 0 {
				all = append(all, u.Upload)
			}
		}
		slices.SortFunc(all, Upload.Compare)
		page.More = len(all) > PageLimit(limit)
		page.Uploads = all[:min(len(all), PageLimit(limit))]
		return nil
	})
	return page, err
}

// AbortUpload implements Store.
func (m *Mem) AbortUpload(ctx context.Context, u Upload) error {
	_, err := m.serveRequest(ctx, Request{Op: OpAbort, Key: u.Key}, CheckKey(u.Key), func() error {
		delete(m.uploads, u.ID)
		return nil
	})
	return err
}
