package e2e

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/bits"
	"strconv"
	"strings"
	"testing"
	"time"
)

// This file computes the hashes of RFC 6962 §2.1 and the canonical record from their definitions.

type Hash = [32]byte

func LeafHash(record []byte) Hash { return sha256.Sum256(append([]byte{0}, record...)) }

func NodeHash(left, right Hash) Hash {
	return sha256.Sum256(append(append([]byte{1}, left[:]...), right[:]...))
}

// TreeRoot is MTH of RFC 6962 §2.1.
func TreeRoot(leaves []Hash) Hash {
	switch n := len(leaves); n {
	case 0:
		return sha256.Sum256(nil)
	case 1:
		return leaves[0]
	default:
		k := 1 << (bits.Len(uint(n-1)) - 1) // the largest power of two below n
		return NodeHash(TreeRoot(leaves[:k]), TreeRoot(leaves[k:]))
	}
}

// encodeRecord returns the canonical record of an entry.
func Record(op byte, seq uint64, micros int64, key, contentType, principal string, value []byte) []byte {
	b := []byte{1, op}
	b = binary.BigEndian.AppendUint64(b, seq)
	b = binary.BigEndian.AppendUint64(b, uint64(micros))
	b = binary.BigEndian.AppendUint16(b, uint16(len(key)))
	b = append(b, key...)
	b = append(append(b, byte(len(contentType))), contentType...)
	b = append(append(b, byte(len(principal))), principal...)
	b = binary.BigEndian.AppendUint64(b, uint64(len(value)))
	sum := sha256.Sum256(value)
	return append(b, sum[:]...)
}

// Record computes the canonical record of a listed entry, which must include its value.
func (e *Entry) Record(t testing.TB) []byte {
	t.Helper()
	op := map[string]byte{"put": 1, "delete": 2, "segment": 3}[e.Op]
	if op == 0 {
		t.Fatalf("entry %d: op %q", e.Seq, e.Op)
	}
	value := e.DecodedValue(t)
	if e.Size != len(value) {
		t.Fatalf("entry %d: size %d with a value of %d bytes", e.Seq, e.Size, len(value))
	}
	return Record(op, e.Seq, ParseMicros(t, e.Time), e.DecodedKey(t), e.ContentType, e.Principal, []byte(value))
}

// ParseMicros parses a ledger timestamp, which has six fractional digits and ends in Z.
func ParseMicros(t testing.TB, text string) int64 {
	t.Helper()
	at, err := time.Parse("2006-01-02T15:04:05.000000Z", text)
	if err != nil {
		t.Fatal(err)
	}
	return at.UnixMicro()
}

func Unhex(t testing.TB, text string) (h Hash) {
	t.Helper()
	b, err := hex.DecodeString(text)
	if err != nil || len(b) != len(h) || strings.ToLower(text) != text {
		t.Fatalf("%q is not a hash", text)
	}
	return Hash(b)
}

func UnhexAll(t testing.TB, texts []string) []Hash {
	t.Helper()
	out := make([]Hash, len(texts))
	for i, text := range texts {
		out[i] = Unhex(t, text)
	}
	return out
}

// rootFromInclusion computes the root from an inclusion proof (RFC 9162 §2.1.3.2).
func rootFromInclusion(index, size uint64, leaf Hash, proof []Hash) (Hash, error) {
	if index >= size {
		return Hash{}, fmt.Errorf("index %d of %d", index, size)
	}
	fn, sn, r := index, size-1, leaf
	for _, p := range proof {
		if sn == 0 {
			return Hash{}, fmt.Errorf("the proof is too long")
		}
		if fn&1 == 1 || fn == sn {
			r = NodeHash(p, r)
			for fn&1 == 0 && fn != 0 {
				fn, sn = fn>>1, sn>>1
			}
		} else {
			r = NodeHash(r, p)
		}
		fn, sn = fn>>1, sn>>1
	}
	if sn != 0 {
		return Hash{}, fmt.Errorf("the proof is too short")
	}
	return r, nil
}

// ParseCheckpoint returns the size and root of a checkpoint note, whose lines are the origin, the
// size and the base64 root.
func ParseCheckpoint(t testing.TB, note string) (size uint64, root Hash) {
	t.Helper()
	lines := strings.Split(note, "\n")
	if len(lines) < 4 || lines[0] == "" {
		t.Fatalf("checkpoint %q", note)
	}
	size, err := strconv.ParseUint(lines[1], 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	b, err := base64.StdEncoding.DecodeString(lines[2])
	if err != nil || len(b) != len(root) {
		t.Fatalf("checkpoint root %q", lines[2])
	}
	return size, Hash(b)
}

type Proof struct {
	Key         *string `json:"key"`
	KeyB64      *string `json:"key_b64"`
	Seq         uint64  `json:"seq"`
	Verified    bool    `json:"verified"`
	Record      []byte  `json:"record"`
	LeafHash    string  `json:"leaf_hash"`
	ValueSHA256 string  `json:"value_sha256"`
	Ledger      struct {
		Index      uint64   `json:"index"`
		TreeSize   uint64   `json:"tree_size"`
		Root       string   `json:"root"`
		Proof      []string `json:"proof"`
		Checkpoint string   `json:"checkpoint"`
	} `json:"ledger"`
	Segment *struct {
		ID      string   `json:"id"`
		Ordinal uint64   `json:"ordinal"`
		Entries uint64   `json:"entries"`
		Root    string   `json:"root"`
		Proof   []string `json:"proof"`
	} `json:"segment"`
}

// Check verifies that p proves e.
func (p *Proof) Check(t testing.TB, e *Entry) {
	t.Helper()
	if got := string(DecodeTextOrBase64(t, p.Key, p.KeyB64)); got != e.DecodedKey(t) || p.Seq != e.Seq || !p.Verified {
		t.Fatalf("the proof is of key %q, seq %d, verified %v; want %q, %d", got, p.Seq, p.Verified, e.DecodedKey(t), e.Seq)
	}
	want := e.Record(t)
	if !bytes.Equal(p.Record, want) {
		t.Fatalf("record of entry %d:\n%x, want\n%x", e.Seq, p.Record, want)
	}
	leaf := LeafHash(want)
	if Unhex(t, p.LeafHash) != leaf || Unhex(t, e.LeafHash) != leaf {
		t.Fatalf("leaf hash of entry %d: %s in the proof, %s in the list, want %x", e.Seq, p.LeafHash, e.LeafHash, leaf)
	}
	if sum := sha256.Sum256([]byte(e.DecodedValue(t))); Unhex(t, p.ValueSHA256) != sum {
		t.Fatalf("value hash of entry %d: %s, want %x", e.Seq, p.ValueSHA256, sum)
	}
	l := &p.Ledger
	root, err := rootFromInclusion(l.Index, l.TreeSize, leaf, UnhexAll(t, l.Proof))
	if err != nil || l.Index != e.Seq || root != Unhex(t, l.Root) {
		t.Fatalf("ledger proof of entry %d at %d of %d: root %x, not %s (%v)", e.Seq, l.Index, l.TreeSize, root, l.Root, err)
	}
	if size, noted := ParseCheckpoint(t, l.Checkpoint); size != l.TreeSize || noted != root || size <= e.Seq {
		t.Fatalf("the checkpoint has %d entries, root %x; the proof has %d, %x", size, noted, l.TreeSize, root)
	}
	if s := p.Segment; s != nil {
		root, err := rootFromInclusion(s.Ordinal, s.Entries, leaf, UnhexAll(t, s.Proof))
		if err != nil || root != Unhex(t, s.Root) {
			t.Fatalf("segment proof of entry %d: root %x, not %s (%v)", e.Seq, root, s.Root, err)
		}
	}
}

// ClusterStatus is the response of /cluster/status.
type ClusterStatus struct {
	NodeID       uint64   `json:"node_id"`
	ClusterID    string   `json:"cluster_id"`
	Status       string   `json:"status"`
	Detail       string   `json:"detail"`
	Code         string   `json:"code"`
	Role         string   `json:"role"`
	Leader       uint64   `json:"leader"`
	Term         uint64   `json:"term"`
	CommitIndex  uint64   `json:"commit_index"`
	AppliedIndex uint64   `json:"applied_index"`
	Absent       []any    `json:"absent"`
	FirstIndex   uint64   `json:"first_index"`
	LastIndex    uint64   `json:"last_index"`
	TreeSize     uint64   `json:"tree_size"`
	Root         string   `json:"root"`
	Level        int      `json:"level"`
	Members      []Member `json:"members"`
	Upgrade      any      `json:"upgrade"`
	Regions      any      `json:"regions"`
	Checklist    any      `json:"checklist"`
	Stores       []any    `json:"stores"`
}

type Member struct {
	NodeID     uint64 `json:"node_id"`
	RaftAddr   string `json:"raft_addr"`
	HTTPAddr   string `json:"http_addr"`
	Role       string `json:"role"`
	Voter      bool   `json:"voter"`
	Healthy    bool   `json:"healthy"`
	MatchIndex uint64 `json:"match_index"`
	Lag        uint64 `json:"lag"`
	Detail     string `json:"detail"`
	Code       string `json:"code"`
	Level      *int   `json:"level"` // nil while unknown

	Region        string   `json:"region"`
	Version       string   `json:"version"`
	Standby       bool     `json:"standby"`
	Joint         string   `json:"joint"`
	Liveness      string   `json:"liveness"`
	LastHeard     string   `json:"last_heard"`
	SilentSeconds float64  `json:"silent_seconds"`
	HeardBy       []uint64 `json:"heard_by"`
	Draining      bool     `json:"draining"`
}

func (s *Process) Status() (st ClusterStatus) {
	s.T.Helper()
	s.Get("/cluster/status").WantStatus(200).Decode(&st)
	return st
}

// Replay reads the whole quiescent ledger. It checks that seqs are contiguous, times never
// decrease, each leaf hash matches its entry and the root matches /cluster/status. Recording a
// segment appends an entry, so replay keeps reading until the size is stable.
func (s *Process) Replay() []Entry {
	s.T.Helper()
	entries := s.GetNDJSON("/v1/entries")
	var st ClusterStatus
	Eventually(s.T, func() string {
		st = s.Status()
		entries = append(entries, s.GetNDJSON(fmt.Sprintf("/v1/entries?from=%d", len(entries)))...)
		if uint64(len(entries)) != st.TreeSize || s.Status().TreeSize != st.TreeSize {
			return fmt.Sprintf("the ledger grows beyond %d", st.TreeSize)
		}
		return ""
	})
	leaves := make([]Hash, len(entries))
	last := int64(0)
	for i := range entries {
		e := &entries[i]
		if e.Seq != uint64(i) {
			s.T.Fatalf("entry %d is at position %d", e.Seq, i)
		}
		at := ParseMicros(s.T, e.Time)
		if at < last {
			s.T.Fatalf("entry %d has an earlier time than entry %d", e.Seq, e.Seq-1)
		}
		last = at
		leaves[i] = LeafHash(e.Record(s.T))
		if Unhex(s.T, e.LeafHash) != leaves[i] {
			s.T.Fatalf("entry %d: leaf hash %s, want %x", e.Seq, e.LeafHash, leaves[i])
		}
	}
	if root := TreeRoot(leaves); Unhex(s.T, st.Root) != root {
		s.T.Fatalf("the root of %d entries is %x, and %s in /cluster/status", len(leaves), root, st.Root)
	}
	return entries
}
