package main

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"math/rand/v2"
	"time"
)

const (
	keyBytes   = 16
	valueBytes = 256 // default
	// pipeline is the number of writes that a pipelined connection sends together.
	pipeline = 100
	// poolBytes is the size of the random pool that values are cut from. Values are incompressible,
	// so that no store gains from compression.
	poolBytes = 1 << 20
	// maxErrors ends a run. Requests that fail immediately would otherwise be repeated without
	// limit.
	maxErrors = 1000
)

// The rounds have the seeds from 1. Loads before them have others, or they would fill the caches
// with exactly the keys that the rounds read.
const (
	coldSeed = (iota + 1) << 32
	preheatSeed
	calibrationSeed
)

// kind is the operation of a request.
type kind int

const (
	put kind = iota
	get
	page  // a range of pageKeys keys with their values
	proof // GET /verify
)

func (k kind) String() string {
	if k == put {
		return "PUT"
	}
	return "GET"
}

// A load describes one run of one driver.
type load struct {
	credentials
	kind     kind
	addrs    []string // host:port of each member
	conns    int      // callers, each with one request in flight, spread evenly over addrs
	keys     int      // distinct keys
	fill     bool     // write every key and stop; otherwise use random keys for the duration below
	versions int      // of each key after a fill; 0 means 1
	sorted   [][]byte // all keys in ascending order, for pages and watches
	value    int      // value size in bytes; 0 means valueBytes
	stale    bool     // reads are served from the member's local state
	// compressible fills values with one letter instead of random bytes.
	compressible bool
	// pipelined makes each caller a connection that sends a pipeline of writes, and sends the next
	// once all have completed.
	pipelined bool
	// rate, if not 0, selects an open loop: this many requests are due each second, whether or not
	// earlier ones have completed.
	rate float64
	warm time.Duration
	// The measurement window follows the warm-up. edge is called at its start and end.
	measured time.Duration
	edge     func()
	seed     uint64
}

func (l *load) valueSize() int { return cmp.Or(l.value, valueBytes) }

// bufferSize returns the size of a connection's input buffer, which holds a whole response.
func (l *load) bufferSize() int {
	if l.kind == page {
		return 32<<10 + pageKeys*(256+2*l.valueSize())
	}
	return 32<<10 + l.valueSize()
}

// An outcome holds a driver's results for the measurement window. Failed requests count only as
// errors.
type outcome struct {
	ops, errors int
	firstError  string
	elapsed     time.Duration
	p50, p99    time.Duration
}

// A driver applies a load to a cluster.
type driver interface {
	run(l load) (outcome, error)
}

// work generates the requests of one caller or one event loop.
type work struct {
	rng    *rand.Rand
	pool   []byte
	keys   int
	size   int // value size
	issued int
	limit  int // total requests; 0 means no limit
}

func newWork(l load, caller int) *work {
	w := &work{rng: rand.New(rand.NewPCG(l.seed, uint64(caller))), keys: l.keys, size: l.valueSize(), pool: make([]byte, poolBytes)}
	if l.kind != put {
		w.pool = nil
	}
	if l.kind == page {
		w.keys -= pageKeys // the ranks at which a page can start
	}
	for i := 0; i+8 <= len(w.pool); i += 8 {
		binary.LittleEndian.PutUint64(w.pool[i:], w.rng.Uint64())
	}
	if l.compressible {
		w.pool = bytes.Repeat([]byte("v"), poolBytes)
	}
	if l.fill {
		w.limit = l.keys * max(l.versions, 1)
	}
	return w
}

// next returns the next key number, or reports that the work is done.
func (w *work) next() (number int, ok bool) {
	if w.limit > 0 {
		if w.issued == w.limit {
			return 0, false
		}
		w.issued++
		return (w.issued - 1) % w.keys, true
	}
	return w.rng.IntN(w.keys), true
}

// appendValue appends a value for a key: the key itself, which lets reads be checked, followed by
// random bytes.
func (w *work) appendValue(out []byte, key int) []byte {
	from := w.rng.IntN(len(w.pool) - w.size)
	return append(appendKey(out, key), w.pool[from:from+w.size-keyBytes]...)
}

// isValue reports whether value was written for the key.
func (l *load) isValue(value []byte, key int) bool {
	return len(value) == l.valueSize() && mentions(value[:keyBytes], key) == 1
}

// mentions counts the occurrences of the key in text.
func mentions(text []byte, key int) int {
	var room [keyBytes]byte
	return bytes.Count(text, appendKey(room[:0], key))
}

// appendKey appends key number i as 16 pseudo-random hexadecimal digits. Keys are distinct because
// the mixing function (splitmix64) is a bijection.
func appendKey(out []byte, i int) []byte {
	z := uint64(i)*0x9e3779b97f4a7c15 + 0x9e3779b97f4a7c15
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	z ^= z >> 31
	var raw [8]byte
	binary.BigEndian.PutUint64(raw[:], z)
	return hex.AppendEncode(out, raw[:])
}
