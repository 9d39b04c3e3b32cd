// Package readlog writes and searches the read log, which records who was sent the values of which
// entries. It names entries only by seq, because a key or a subject's name would outlive an erasure.
//
// Requests add lines to the queue of a [Writer], whose goroutine owns the file. A queued line is
// retried until it is written, and further reads are rejected meanwhile. Only the end of the process
// loses queued lines. A [Search] reads the files one line at a time.
package readlog
