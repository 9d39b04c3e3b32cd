package client

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"net/http"
	"sync"

	"github.com/scribe-ledger/scribe/merkle"
)

// largestValue is the largest value that any ledger accepts.
const largestValue = 64 << 20

// PutReader is like Put, but streams the value from the reader's current position to its end. It
// does not close the reader. If the reader fails, nothing is appended. Options.AttemptTimeout
// limits the whole upload, but cannot interrupt a Read.
//
// A reader that implements ReadAt and Seek, such as a file, is retried like any write. Other
// readers are retried only if nothing has been read yet. With o.Prove, the value is held in memory,
// so any reader is retried. A write that is proven by default is streamed.
func (c *Client) PutReader(ctx context.Context, key string, value io.Reader, o PutOptions) (Receipt, error) {
	if o.Prove {
		data, err := io.ReadAll(io.LimitReader(value, largestValue+1))
		if err == nil && len(data) > largestValue {
			err = errors.New("value is larger than 64 MiB")
		}
		if err != nil {
			return Receipt{}, fmt.Errorf("client: reading the value: %w", err)
		}
		return c.Put(ctx, key, data, o)
	}
	r := newPutCall(key, o)
	r.upload = &upload{once: value, section: sectionOf(value)}
	return c.writeOne(ctx, r, BatchOp{Op: OpPut, Key: key, ContentType: o.ContentType, If: o.If, Subject: o.Subject, NoSubject: o.NoSubject},
		o.IdempotencyKey, false)
}

// sectionOf returns the rest of r as a reader that can be read repeatedly, or nil if r does not
// support that. Pipes cannot seek, and devices have no size.
func sectionOf(r io.Reader) *io.SectionReader {
	file, ok := r.(interface {
		io.ReaderAt
		io.Seeker
	})
	if !ok {
		return nil
	}
	start, err := file.Seek(0, io.SeekCurrent)
	if err != nil {
		return nil
	}
	end, err := file.Seek(0, io.SeekEnd)
	if err != nil || end <= start {
		return nil
	}
	return io.NewSectionReader(file, start, end-start)
}

// An upload supplies the request body for each attempt of a call.
type upload struct {
	section *io.SectionReader // nil for a reader that can be read only once
	once    io.Reader
	hashes  bool        // each body hashes the bytes that it sends
	body    *uploadBody // of the latest attempt; nil before the first
}

func (u *upload) attachTo(req *http.Request) {
	u.body, req.ContentLength = &uploadBody{from: u.once}, -1
	if u.hashes {
		u.body.sum = sha256.New()
	}
	if u.section != nil {
		req.ContentLength = u.section.Size()
		u.body.from = io.NewSectionReader(u.section, 0, req.ContentLength)
	}
	req.Body = io.NopCloser(u.body)
}

// detachReader takes the reader back from a failed attempt, because net/http may keep reading. It
// returns the reader's error, if any.
func (u *upload) detachReader() error {
	if u == nil || u.body == nil {
		return nil
	}
	b := u.body
	b.mu.Lock()
	defer b.mu.Unlock()
	b.from = nil
	return b.err
}

// isRepeatable reports whether another attempt would get the whole value. The reader must be detached.
func (u *upload) isRepeatable() bool {
	if u == nil || u.body == nil {
		return true
	}
	b := u.body
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.err == nil && (u.section != nil || !b.begun)
}

// An uploadBody is the request body of one attempt.
type uploadBody struct {
	mu    sync.Mutex // not held while from is read, which may block
	from  io.Reader  // nil once it is detached
	begun bool
	ended bool // from has returned io.EOF
	err   error
	sum   hash.Hash // of the bytes read; may be nil
	size  uint64
}

// sentValue returns the size and SHA-256 of the value that the latest attempt sent. It reports
// false if that attempt did not read the whole value.
func (u *upload) sentValue() (size uint64, sum merkle.Hash, whole bool) {
	b := u.body
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.size, merkle.Hash(b.sum.Sum(nil)), b.ended || (u.section != nil && b.size == uint64(u.section.Size()))
}

func (b *uploadBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	from := b.from
	b.begun = true
	b.mu.Unlock()
	if from == nil {
		return 0, http.ErrBodyReadAfterClose
	}
	n, err := from.Read(p)
	b.mu.Lock()
	defer b.mu.Unlock()
	if err != nil && err != io.EOF {
		b.err = fmt.Errorf("client: reading the value: %w", err)
		return 0, err // Drop the bytes, which might complete the request.
	}
	b.size += uint64(n)
	if b.sum != nil {
		b.sum.Write(p[:n])
	}
	b.ended = err == io.EOF
	return n, err
}
