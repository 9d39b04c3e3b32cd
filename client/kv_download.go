package client

import (
	"bytes"
	"context"
	"crypto/sha256"
	"hash"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// A ValueReader reads one version of a key. The caller must close it.
type ValueReader struct {
	io.ReadCloser
	Size        int64 // -1 if a proxy removed the length
	Seq         uint64
	Time        time.Time
	ContentType string
	Principal   string // as in Value
	Proven      Proven

	Subject, SubjectID string // as in Value
	Salt               []byte
}

// GetReader is like Get, but streams the value. The bytes are valid only once Read has returned
// io.EOF: if the value does not match its digest, Read returns a *ProtocolError instead. Each Read
// waits for at most 30 seconds. A failed Read is not retried; use AtSeq to request the same version
// again.
//
// With Options.Verifiers the value is held in memory, so that no byte is returned before it is
// proven.
func (c *Client) GetReader(ctx context.Context, key string, o GetOptions) (*ValueReader, error) {
	if c.verifiesReads() {
		v, err := c.Get(ctx, key, o)
		if err != nil {
			return nil, err
		}
		return v.newReader(io.NopCloser(bytes.NewReader(v.Data)), int64(len(v.Data))), nil
	}
	target := o.requestTarget(key)
	a, err := c.do(ctx, &call{method: http.MethodGet, target: target, unread: true, readsValue: true, limit: 1 << 20})
	if err != nil {
		return nil, err
	}
	d := &download{ReadCloser: a.unread, target: target, digest: a.header.Get("Repr-Digest"), sum: sha256.New()}
	if d.size, err = strconv.ParseInt(a.header.Get("Content-Length"), 10, 64); err != nil {
		d.size = -1
	}
	v, err := a.parseValue(target)
	if err == nil && !strings.Contains(d.digest, "sha-256=:") {
		err = &ProtocolError{Path: target, Problem: "missing Repr-Digest with a SHA-256"}
	}
	if err != nil {
		a.unread.Close()
		return nil, err
	}
	return v.newReader(d, d.size), nil
}

func (v *Value) newReader(body io.ReadCloser, size int64) *ValueReader {
	return &ValueReader{body, size, v.Seq, v.Time, v.ContentType, v.Principal, v.Proven, v.Subject, v.SubjectID, v.Salt}
}

// A download is a response body that is hashed as it is read.
type download struct {
	io.ReadCloser
	target, digest string
	sum            hash.Hash
	read, size     int64
	err            error // sticky
}

func (d *download) Read(p []byte) (n int, _ error) {
	if d.err != nil {
		return 0, d.err
	}
	n, d.err = d.ReadCloser.Read(p)
	d.sum.Write(p[:n])
	d.read += int64(n)
	if d.err == io.EOF || d.read == d.size {
		if err := checkSum(d.digest, d.sum.Sum(nil)); err != nil {
			// Withhold the last bytes, because io.ReadFull drops an error that is returned with
			// them.
			n, d.err = 0, &ProtocolError{Path: d.target, Problem: err.Error()}
		}
	}
	return n, d.err
}
