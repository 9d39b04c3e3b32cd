package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"

	"github.com/scribe-ledger/scribe/client"
)

const (
	valueBytes = 256
	rangeKeys  = 10
)

// A caller is the only writer of its keys, and has one request in flight.
type caller struct {
	conn
	id       int
	prefix   string // of its keys
	rng      *rand.Rand
	versions []version // by key number
	writes   uint64
	bare     bool     // the server stores nothing, so only the status is checked
	watcher  *watcher // notified of each write, if set
}

// A version is the newest version of a key.
type version struct {
	seq  uint64
	seed uint64 // seed of the value; 0 for a deleted key
}

func (v version) value() []byte {
	if v.seed == 0 {
		return nil
	}
	out := make([]byte, 0, valueBytes)
	for rng := rand.NewPCG(v.seed, 0); len(out) < valueBytes; {
		out = binary.LittleEndian.AppendUint64(out, rng.Uint64())
	}
	out[0] = 0xff // Never valid UTF-8, so that lists always use value_b64.
	return out
}

func newCaller(id, keys int, addr string) *caller {
	return &caller{conn: conn{addr: addr}, id: id, prefix: fmt.Sprintf("c%02d-", id), rng: rand.New(rand.NewPCG(uint64(id), 1)),
		versions: make([]version, keys)}
}

func (c *caller) key(n int) string { return fmt.Sprintf("%s%012d", c.prefix, n) }

func (c *caller) randomKey() int { return c.rng.IntN(len(c.versions)) }

func (c *caller) fill(ctx context.Context) error {
	for n := range c.versions {
		if err := c.put(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

// sendMixed sends one request of the steady load. If it draws a delete of a key that is already
// deleted, it sends a put instead.
func (c *caller) sendMixed(ctx context.Context) error {
	switch n, percent := c.randomKey(), c.rng.IntN(100); {
	case percent < 50:
		return c.get(ctx, n)
	case percent < 55:
		return c.scan(ctx, n)
	case percent < 60:
		return c.prove(ctx, n)
	case percent < 65 && c.versions[n].seed != 0:
		return c.write(ctx, n, version{}, request{method: "DELETE", status: http.StatusOK})
	default:
		return c.put(ctx, n)
	}
}

func (c *caller) put(ctx context.Context, n int) error {
	v := version{seed: c.rng.Uint64() | 1}
	return c.write(ctx, n, v, request{method: "PUT", body: v.value(), status: http.StatusCreated})
}

func (c *caller) write(ctx context.Context, n int, v version, r request) error {
	key := c.key(n)
	c.writes++
	r.target, r.idempotencyKey = "/v1/kv/"+key, c.prefix+strconv.FormatUint(c.writes, 10)
	body, err := c.do(ctx, r)
	if err != nil || c.bare {
		return err
	}
	var receipt entry
	if json.Unmarshal(body, &receipt) != nil || receipt.Key != key || receipt.Seq < c.versions[n].seq {
		return fmt.Errorf("%s %s: a wrong receipt: %.300s", r.method, key, body)
	}
	v.seq = receipt.Seq
	c.versions[n] = v
	if c.watcher != nil {
		return c.watcher.expect(c.entry(n))
	}
	return nil
}

func (c *caller) get(ctx context.Context, n int) error {
	want := c.entry(n)
	r := request{method: "GET", target: "/v1/kv/" + want.Key, status: http.StatusOK}
	if want.Value == nil && !c.bare {
		r.status = http.StatusNotFound
	}
	body, err := c.do(ctx, r)
	if err == nil && want.Value != nil && !bytes.Equal(body, want.Value) {
		return fmt.Errorf("GET %s: not the value of seq %d", want.Key, want.Seq)
	}
	return err
}

// An entry holds the fields that are compared in a range or a watch.
type entry struct {
	Seq   uint64
	Key   string
	Value []byte `json:"value_b64"`
}

func (e entry) equal(other entry) bool {
	return e.Seq == other.Seq && e.Key == other.Key && bytes.Equal(e.Value, other.Value)
}

func (c *caller) entry(n int) entry { return entry{c.versions[n].seq, c.key(n), c.versions[n].value()} }

func (c *caller) scan(ctx context.Context, from int) error {
	to := min(from+rangeKeys, len(c.versions))
	target := "/v1/range?start=" + c.key(from) + "&end=" + c.key(to)
	body, err := c.do(ctx, request{method: "GET", target: target, status: http.StatusOK})
	if err != nil {
		return err
	}
	var want []entry
	for n := from; n < to; n++ {
		if c.versions[n].seed != 0 {
			want = append(want, c.entry(n))
		}
	}
	var page struct{ Entries []entry }
	if json.Unmarshal(body, &page) != nil || !slices.EqualFunc(page.Entries, want, entry.equal) {
		return fmt.Errorf("GET %s: expected the %d live versions, got: %s", target, len(want), body)
	}
	return nil
}

func (c *caller) prove(ctx context.Context, n int) error {
	want := c.entry(n)
	target := fmt.Sprintf("/verify/%s?seq=%d", want.Key, want.Seq)
	body, err := c.do(ctx, request{method: "GET", target: target, status: http.StatusOK})
	if err != nil {
		return err
	}
	proof, err := client.ParseProof(body)
	if err != nil {
		return fmt.Errorf("GET %s: %w", target, err)
	}
	_, err = proof.Check(client.Claim{Key: want.Key, Seq: &want.Seq, Value: want.Value, HasValue: want.Value != nil})
	if err != nil {
		return fmt.Errorf("GET %s: %w", target, err)
	}
	return nil
}
