package objstore

import (
	"context"
	"errors"
	"io"
)

// NewReader returns a Reader that yields exactly n bytes of body and then io.EOF. It is for Store
// implementations. If body ends early or fails with anything other than an [*Error], the reader
// returns a temporary error. It never reads past n bytes.
func NewReader(o Object, n int64, body io.ReadCloser) *Reader {
	return &Reader{ReadCloser: &exactReader{key: o.Key, left: n, body: body}, Object: o, Length: n}
}

// exactReader returns exactly left bytes of body, or an error.
type exactReader struct {
	key  string
	left int64
	body io.ReadCloser
	err  error // sticky error
}

func (x *exactReader) Read(p []byte) (int, error) {
	if x.err != nil {
		return 0, x.err
	}
	if x.left == 0 {
		return 0, io.EOF
	}
	if int64(len(p)) > x.left {
		p = p[:x.left]
	}
	n, err := x.body.Read(p)
	x.left -= int64(n)
	switch {
	case err == nil, errors.Is(err, io.EOF) && x.left == 0:
		return n, nil
	case errors.Is(err, io.EOF):
		err = io.ErrUnexpectedEOF
	}
	x.err = bodyError(x.key, err)
	return n, x.err
}

func (x *exactReader) Close() error { return x.body.Close() }

// bodyError wraps an error from reading a response body.
func bodyError(key string, err error) error {
	if errors.As(err, new(*Error)) {
		return err
	}
	return &Error{Op: "get", Key: key, Temporary: !errors.Is(err, context.Canceled), Err: err}
}

// Span returns the length of a Get range in an object of the given size, or ErrRange.
func Span(size, off, n int64) (int64, error) {
	if n == Rest && off >= 0 && off <= size {
		return size - off, nil
	}
	if off < 0 || n <= 0 || off > size || n > size-off {
		return 0, ErrRange
	}
	return n, nil
}
