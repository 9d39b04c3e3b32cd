package httpapi

import (
	"net/http"
	"time"
)

// extendWrite gives the client WriteTimeout to take what is sent next. Every answer needs it: net/http lifts the deadline behind each
// request. A writer without deadlines, such as a test's recorder, has no slow client either.
func (c *call) extendWrite() {
	c.last = time.Now()
	_ = http.NewResponseController(c.w).SetWriteDeadline(c.last.Add(c.api.opt.WriteTimeout))
}

// sendPiece sends a piece of a long answer. The time until the next one is not the client's, and in HTTP/2 a deadline would end the answer
// meanwhile. Behind the last piece the caller calls extendWrite.
func (c *call) sendPiece(p []byte) error {
	c.extendWrite()
	_, err := c.Write(p)
	if err == nil && c.r.ProtoMajor > 1 {
		err = c.flush()
	}
	return err
}

// extendRead gives the client another BodyTimeout for the next piece of a body.
func (c *call) extendRead() {
	_ = http.NewResponseController(c.w).SetReadDeadline(time.Now().Add(c.api.opt.BodyTimeout))
}

// endRead lifts the limit on reading. net/http watches the connection for the client's leaving while the handler works,
// and would take a passed deadline for that.
func (c *call) endRead() {
	_ = http.NewResponseController(c.w).SetReadDeadline(time.Time{})
}
