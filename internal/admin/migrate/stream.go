package migrate

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"
)

// maxMessageBytes limits a JSON value that is decoded as a whole.
const maxMessageBytes = 64 << 20

var errMessageTooLarge = fmt.Errorf("a response exceeds %d MiB", maxMessageBytes>>20)

// A stream is a response of the gateway: a sequence of JSON messages. A message of any size can be
// read in bounded memory with receiveObject and receiveElements.
type stream struct {
	ctx      context.Context
	body     io.Reader
	decoder  *json.Decoder // reads from the stream itself
	unparsed int           // bytes read since the last value or token
	timer    *time.Timer   // runs while waiting for etcd
	close    func()
}

// Read reads the body within the limits of time and size.
func (s *stream) Read(p []byte) (int, error) {
	if s.unparsed > maxMessageBytes {
		return 0, errMessageTooLarge
	}
	s.timer.Reset(gatewayTimeout)
	defer s.timer.Stop()
	n, err := s.body.Read(p)
	s.unparsed += n
	return n, err
}

// receive decodes the next value.
func (s *stream) receive(value any) error { return s.finishRead(s.decoder.Decode(value)) }

// receiveObject reads an object. For each field it calls visit, which must read the value.
func (s *stream) receiveObject(visit func(name string) error) error {
	return s.receiveElements('{', func() error {
		token, err := s.decoder.Token()
		if err := s.finishRead(err); err != nil {
			return err
		}
		name, _ := token.(string)
		return visit(name)
	})
}

// receiveElements reads an array or object. For each element it calls visit, which must read it.
func (s *stream) receiveElements(open json.Delim, visit func() error) error {
	if token, err := s.decoder.Token(); token != open {
		return cmp.Or(s.finishRead(err), errNotGateway)
	}
	for s.decoder.More() {
		if err := visit(); err != nil {
			return err
		}
	}
	_, err := s.decoder.Token()
	return s.finishRead(err)
}

// finishRead resets the size limit after a call of the decoder, and translates that call's error.
func (s *stream) finishRead(err error) error {
	s.unparsed = 0
	switch {
	case err == nil:
		return nil
	case errors.As(err, new(*json.SyntaxError)), errors.As(err, new(*json.UnmarshalTypeError)):
		return errNotGateway
	case errors.Is(err, io.EOF):
		err = io.ErrUnexpectedEOF
	}
	return cmp.Or(context.Cause(s.ctx), err)
}
