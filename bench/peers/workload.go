package main

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"math/rand/v2"
	"time"
)

const (
	keyBytes   = 16
	valueBytes = 256 // unless a load says otherwise
	// pipeline is how many writes a connection of a pipelined load sends at once.
	pipeline = 100
	// poolBytes is what values are cut from: incompressible, so that no store gains by compressing.
	poolBytes = 1 << 20
	// maxErrors ends a run: answers that fail at once would be asked for again for ever.
	maxErrors = 1000
)

// kind is what a request does.
type kind int

const (
	put kind = iota
	get
)

func (k kind) String() string {
	if k == put {
		return "PUT"
	}
	return "GET"
}

// load is one run of one driver.
type load struct {
	kind  kind
	addrs []string // host:port, one a member
	conns int      // callers, each with one request in flight, spread evenly over addrs
	keys  int      // different keys
	fill  bool     // every key once, in turn, then the run ends; else keys at random for the time below
	value int      // bytes of a value; 0 = valueBytes
	stale bool     // a read is answered from the member's own state
	// pipelined makes each caller a connection that sends a pipeline of writes, and the next one when all are answered.
	pipelined bool
	// rate, if not 0, makes the loop an open one: so many requests are due each second, whether or not earlier ones are answered.
	rate float64
	warm time.Duration
	// measured follows warm. edge is called as it begins and as it ends.
	measured time.Duration
	edge     func()
	seed     uint64
}

func (l *load) valueSize() int { return cmp.Or(l.value, valueBytes) }

// outcome is what a driver saw between the edges. Answers that failed count as errors and as nothing else.
type outcome struct {
	ops, errors int
	firstError  string
	elapsed     time.Duration
	p50, p99    time.Duration
}

// driver puts a load on a cluster.
type driver interface {
	run(l load) (outcome, error)
}

// work draws the requests of one caller, or of one event loop.
type work struct {
	rng    *rand.Rand
	pool   []byte
	keys   int
	size   int // of a value
	issued int
	limit  int // requests in all; 0 = no limit
}

func newWork(l load, caller int) *work {
	w := &work{rng: rand.New(rand.NewPCG(l.seed, uint64(caller))), keys: l.keys, size: l.valueSize(), pool: make([]byte, poolBytes)}
	if l.kind == get {
		w.pool = nil
	}
	for i := 0; i+8 <= len(w.pool); i += 8 {
		v := w.rng.Uint64()
		for j := range 8 {
			w.pool[i+j] = byte(v >> (8 * j))
		}
	}
	if l.fill {
		w.limit = l.keys
	}
	return w
}

// next draws a key's number, or says that there is nothing left to do.
func (w *work) next() (number int, ok bool) {
	if w.limit > 0 {
		if w.issued == w.limit {
			return 0, false
		}
		w.issued++
		return w.issued - 1, true
	}
	return w.rng.IntN(w.keys), true
}

// appendValue appends a value for a key: the key itself, by which a read is checked, and random bytes.
func (w *work) appendValue(out []byte, key int) []byte {
	from := w.rng.IntN(len(w.pool) - w.size)
	return append(appendKey(out, key), w.pool[from:from+w.size-keyBytes]...)
}

// isValue reports whether value is one that was written for the key.
func (l *load) isValue(value []byte, key int) bool {
	return len(value) == l.valueSize() && mentions(value[:keyBytes], key) == 1
}

// mentions counts how often the key stands in text.
func mentions(text []byte, key int) int {
	var room [keyBytes]byte
	return bytes.Count(text, appendKey(room[:0], key))
}

// appendKey appends key number i: 16 hexadecimal digits that look drawn at random, and differ for different i since
// the mixing (splitmix64) is a bijection.
func appendKey(out []byte, i int) []byte {
	z := uint64(i)*0x9e3779b97f4a7c15 + 0x9e3779b97f4a7c15
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	z ^= z >> 31
	var raw [8]byte
	for j := range raw {
		raw[j] = byte(z >> (56 - 8*j))
	}
	return hex.AppendEncode(out, raw[:])
}
