package witness

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/cosig"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

const origin = "example.com/ledger"

// testLog is a ledger whose leaves are numbers. From index fork onward they differ from those of an
// unforked log.
type log struct {
	key  *sign.Key
	fork uint64
}

func newLog(t testing.TB, fork uint64) *log {
	t.Helper()
	key, err := sign.NewKey(origin, rand.NewChaCha8([32]byte{1}))
	if err != nil {
		t.Fatal(err)
	}
	return &log{key, fork}
}

func (l *log) leaves(size uint64) []merkle.Hash {
	out := make([]merkle.Hash, size)
	for i := range out {
		n := uint64(i)
		if l.fork != 0 && n >= l.fork {
			n += 1 << 32
		}
		out[i] = merkle.LeafHash(binary.BigEndian.AppendUint64(nil, n))
	}
	return out
}

func (l *log) signed(t testing.TB, size uint64) sign.Signed {
	t.Helper()
	c := tlog.Checkpoint{Origin: l.key.Origin(), Size: size, Root: merkle.RootOf(l.leaves(size))}
	if size == 0 {
		c.Root = merkle.EmptyRoot()
	}
	note, err := sign.Checkpoint(&c, l.key)
	if err != nil {
		t.Fatal(err)
	}
	return sign.Signed{Checkpoint: c, Note: note}
}

// proof returns the consistency proof between sizes from and to.
func (l *log) proof(from, to uint64) ([]merkle.Hash, error) {
	leaves := l.leaves(to)
	return merkle.ConsistencyProof(from, to, func(level uint, index uint64) (merkle.Hash, error) {
		return merkle.RootOf(leaves[index<<level : (index+1)<<level]), nil
	})
}

// fakeWitness implements the witness specification independently of the code under test.
type fakeWitness struct {
	name    string
	private ed25519.PrivateKey
	now     func() time.Time

	mu       sync.Mutex
	log      string // verifier key of the log that it knows, or empty
	size     uint64
	root     merkle.Hash
	asked    int
	corrupt  func(line string) string // if set, corrupts the response
	requests []string
}

func newFakeWitness(l *log, name string) *fakeWitness {
	seed := make([]byte, ed25519.SeedSize)
	copy(seed, name)
	return &fakeWitness{name: name, private: ed25519.NewKeyFromSeed(seed), now: time.Now, log: l.key.Verifier()}
}

// verifier returns the key as the operator would publish it.
func (w *fakeWitness) verifier() string {
	key := append([]byte{4}, w.private.Public().(ed25519.PublicKey)...)
	return fmt.Sprintf("%s+%08x+%s", w.name, cosig.KeyID(w.name, 4, key[1:]), base64.StdEncoding.EncodeToString(key))
}

// cosign returns a signature line for a checkpoint's text.
func (w *fakeWitness) cosign(text string, at int64) string {
	id, _ := strconv.ParseUint(strings.Split(w.verifier(), "+")[1], 16, 32)
	b := binary.BigEndian.AppendUint32(nil, uint32(id))
	b = binary.BigEndian.AppendUint64(b, uint64(at))
	b = append(b, ed25519.Sign(w.private, fmt.Appendf(nil, "cosignature/v1\ntime %d\n%s", at, text))...)
	return "— " + w.name + " " + base64.StdEncoding.EncodeToString(b) + "\n"
}

// add handles an add-checkpoint request.
func (w *fakeWitness) add(request string) (status int, kind, body string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.asked++
	w.requests = append(w.requests, request)
	head, note, ok := strings.Cut(request, "\n\n")
	lines := strings.Split(head, "\n")
	old, err := strconv.ParseUint(strings.TrimPrefix(lines[0], "old "), 10, 64)
	c, _, err2 := tlog.ParseCheckpoint(note)
	if !ok || err != nil || err2 != nil || !strings.HasPrefix(lines[0], "old ") || len(lines) > 64 {
		return http.StatusBadRequest, "", "what is that?"
	}
	var proof []merkle.Hash
	for _, line := range lines[1:] {
		b, err := base64.StdEncoding.DecodeString(line)
		if err != nil || len(b) != merkle.HashSize {
			return http.StatusBadRequest, "", "what is that hash?"
		}
		proof = append(proof, merkle.Hash(b))
	}
	if !strings.HasPrefix(w.log, c.Origin+"+") {
		return http.StatusNotFound, "", "unknown log"
	}
	if _, err := sign.Open(note, w.log); err != nil {
		return http.StatusForbidden, "", "unknown key"
	}
	switch {
	case old > c.Size:
		return http.StatusBadRequest, "", "old size"
	case old != w.size:
		return http.StatusConflict, "text/x.tlog.size", fmt.Sprintf("%d\n", w.size)
	case old == 0 && len(proof) > 0, old > 0 && merkle.VerifyConsistency(old, c.Size, w.root, c.Root, proof) != nil:
		return http.StatusUnprocessableEntity, "", "not consistent"
	}
	w.size, w.root = c.Size, c.Root
	text, _ := c.Text()
	line := w.cosign(text, w.now().Unix())
	if w.corrupt != nil {
		line = w.corrupt(line)
	}
	return http.StatusOK, "", line
}

func (w *fakeWitness) ServeHTTP(rw http.ResponseWriter, r *http.Request) {
	b, err := io.ReadAll(r.Body)
	if r.Method != http.MethodPost || r.URL.Path != "/add-checkpoint" || err != nil {
		http.NotFound(rw, r)
		return
	}
	status, kind, body := w.add(string(b))
	if kind != "" {
		rw.Header().Set("Content-Type", kind)
	}
	rw.WriteHeader(status)
	_, _ = io.WriteString(rw, body)
}

// policyOf returns a policy that requires threshold of the witnesses.
func policyOf(t testing.TB, threshold int, url func(i int) string, all ...*fakeWitness) *Policy {
	t.Helper()
	var b strings.Builder
	names := make([]string, len(all))
	for i, w := range all {
		names[i] = "w" + strconv.Itoa(i+1)
		fmt.Fprintf(&b, "witness %s %s %s\n", names[i], w.verifier(), url(i))
	}
	fmt.Fprintf(&b, "group g %d %s\nquorum g\n", threshold, strings.Join(slices.Clip(names), " "))
	p, err := ParsePolicy([]byte(b.String()))
	if err != nil {
		t.Fatal(err)
	}
	return p
}
