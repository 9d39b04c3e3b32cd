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

// ValueReader reads one version of a key. It must be closed.
type ValueReader struct {
	io.ReadCloser
	Size        int64 // -1 where a proxy has taken the length away
	Seq         uint64
	Time        time.Time
	ContentType string
	Principal   string // as in Value
}

// GetReader is Get for a value that is not to be held in memory. The bytes are good once Read has returned io.EOF: a value that
// does not hash to its digest ends in a *ProtocolError instead. A Read waits for 30 seconds at most. A Read that fails is not
// retried; AtSeq asks for the same version again.
//
// With Options.Verifiers the value is held in memory, so that no byte is handed out before it is proven.
func (c *Client) GetReader(ctx context.Context, key string, o GetOptions) (*ValueReader, error) {
	if c.checks() {
		v, err := c.getProven(ctx, key, o)
		if err != nil {
			return nil, err
		}
		return v.reader(io.NopCloser(bytes.NewReader(v.Data)), int64(len(v.Data))), nil
	}
	target := o.target(key)
	a, err := c.do(ctx, &call{method: http.MethodGet, target: target, unread: true, limit: 1 << 20})
	if err != nil {
		return nil, err
	}
	d := &download{ReadCloser: a.unread, target: target, digest: a.header.Get("Repr-Digest"), sum: sha256.New()}
	if d.size, err = strconv.ParseInt(a.header.Get("Content-Length"), 10, 64); err != nil {
		d.size = -1
	}
	v, err := a.value(target)
	if err == nil && !strings.Contains(d.digest, "sha-256=:") {
		err = &ProtocolError{Path: target, Problem: "there is no Repr-Digest with a SHA-256"}
	}
	if err != nil {
		a.unread.Close()
		return nil, err
	}
	return v.reader(d, d.size), nil
}

func (v *Value) reader(body io.ReadCloser, size int64) *ValueReader {
	return &ValueReader{body, size, v.Seq, v.Time, v.ContentType, v.Principal}
}

// download is the body of an answer, hashed while it is read.
type download struct {
	io.ReadCloser
	target, digest string
	sum            hash.Hash
	read, size     int64
	err            error // that has ended it
}

func (d *download) Read(p []byte) (n int, _ error) {
	if d.err != nil {
		return 0, d.err
	}
	n, d.err = d.ReadCloser.Read(p)
	d.sum.Write(p[:n])
	if d.read += int64(n); d.err == io.EOF || d.read == d.size {
		if err := checkSum(d.digest, d.sum.Sum(nil)); err != nil {
			// The last bytes are held back, as io.ReadFull drops an error that comes with them.
			n, d.err = 0, &ProtocolError{Path: d.target, Problem: err.Error()}
		}
	}
	return n, d.err
}
