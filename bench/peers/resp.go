package main

import (
	"bytes"
	"fmt"
	"strconv"
)

// pending is a request that has no response yet.
type pending struct{ slot, key int }

// A queue holds the pending requests of a connection that responds in order. Its buffer is reused
// once it is empty.
type queue struct {
	all      []pending
	answered int
}

func (q *queue) push(slot, key int) {
	if q.answered == len(q.all) {
		q.all, q.answered = q.all[:0], 0
	}
	q.all = append(q.all, pending{slot, key})
}

func (q *queue) pop() (pending, bool) {
	if q.answered == len(q.all) {
		return pending{}, false
	}
	q.answered++
	return q.all[q.answered-1], true
}

const crlf = "\r\n"

// resp is one connection to Redis that sends SET or GET.
type resp struct {
	load
	queue queue
}

func dialRESP(l load, _ string) protocol { return &resp{load: l} }

func (r *resp) open(out []byte) []byte { return out }

func (r *resp) ready() bool { return true }

func (r *resp) request(out []byte, slot, key int, w *work) []byte {
	r.queue.push(slot, key)
	if r.kind == get {
		return append(appendKey(append(out, "*2\r\n$3\r\nGET\r\n$16\r\n"...), key), crlf...)
	}
	out = appendKey(append(out, "*3\r\n$3\r\nSET\r\n$16\r\n"...), key)
	out = strconv.AppendInt(append(out, "\r\n$"...), int64(w.size), 10)
	return append(w.appendValue(append(out, crlf...), key), crlf...)
}

func (r *resp) consume(in, out []byte, done func(int, string)) (int, []byte, error) {
	for took := 0; ; {
		line, rest, whole := bytes.Cut(in[took:], []byte(crlf))
		if !whole {
			return took, out, nil
		}
		var value []byte
		if digits, bulk := bytes.CutPrefix(line, []byte("$")); bulk && string(digits) != "-1" {
			length, err := strconv.Atoi(string(digits))
			if err != nil || length < 0 || length > maxResponse {
				return took, out, fmt.Errorf("a wrong length: %.200q", line)
			}
			if len(rest) < length+len(crlf) {
				return took, out, nil
			}
			value, rest = rest[:length], rest[length+len(crlf):]
		}
		switch p, ok := r.queue.pop(); {
		case !ok:
			return took, out, fmt.Errorf("unexpected response: %.200q", line)
		case r.kind == put && string(line) == "+OK", r.kind == get && r.isValue(value, p.key):
			done(p.slot, "")
		default:
			done(p.slot, fmt.Sprintf("%.200q %.200q", line, value))
		}
		took = len(in) - len(rest)
	}
}
