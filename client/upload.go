package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
)

// largestValue is the most that any ledger takes for a value.
const largestValue = 64 << 20

// PutReader is Put for a value that is not held in memory: all that is left in the reader, which is not closed. No part of a
// value is appended when the reader fails. Options.AttemptTimeout bounds the whole upload, but cannot interrupt a Read.
//
// A reader with ReadAt and Seek, such as a file, is retried like any write. Another one is retried only while none of it was read.
// With o.Prove the value is held in memory, to be checked against the proof.
func (c *Client) PutReader(ctx context.Context, key string, value io.Reader, o PutOptions) (Receipt, error) {
	if o.Prove {
		data, err := io.ReadAll(io.LimitReader(value, largestValue+1))
		if err == nil && len(data) > largestValue {
			err = errors.New("it has more than 64 MiB")
		}
		if err != nil {
			return Receipt{}, fmt.Errorf("client: reading the value: %w", err)
		}
		return c.Put(ctx, key, data, o)
	}
	r := c.putCall(key, o)
	r.upload = &upload{once: value, section: sectionOf(value)}
	return c.write(ctx, r)
}

// sectionOf returns the rest of a reader in a form that can be read many times, or nil. Pipes fail to seek, and devices have no size.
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

// upload gives each attempt of a call its body.
type upload struct {
	section *io.SectionReader // nil for a reader that can be read only once
	once    io.Reader
	body    *uploadBody // of the latest attempt; nil before the first
}

func (u *upload) attach(req *http.Request) {
	u.body, req.ContentLength = &uploadBody{from: u.once}, -1
	if u.section != nil {
		req.ContentLength = u.section.Size()
		u.body.from = io.NewSectionReader(u.section, 0, req.ContentLength)
	}
	req.Body = io.NopCloser(u.body)
}

// detach takes the reader from an attempt that has failed, since net/http may go on reading. It says whether another attempt
// would get the whole value, and returns the reader's error if it had one.
func (u *upload) detach() (repeatable bool, err error) {
	if u == nil || u.body == nil {
		return true, nil
	}
	b := u.body
	b.mu.Lock()
	defer b.mu.Unlock()
	b.from = nil
	return b.err == nil && (u.section != nil || !b.begun), b.err
}

// uploadBody is what one attempt reads.
type uploadBody struct {
	mu    sync.Mutex // not held while from is read, which may block
	from  io.Reader  // nil once it is detached
	begun bool
	err   error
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
	if err != nil && err != io.EOF {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.err = fmt.Errorf("client: reading the value: %w", err)
		return 0, err // without the bytes, which might complete the request
	}
	return n, err
}
