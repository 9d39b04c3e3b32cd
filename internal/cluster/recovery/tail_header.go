package recovery

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/raft"
)

const (
	magic          = "SCRBTAIL"
	plainVersion   = 1
	keyedVersion   = 2 // has a KeyedSection
	maxHeaderBytes = 1 << 20
)

// ErrCorruptTail is returned, wrapped with the reason, for an invalid or incomplete tail.
var ErrCorruptTail = errors.New("the tail is corrupt")

func corruptError(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrCorruptTail, fmt.Sprintf(format, args...))
}

// TailHeader identifies the member and the range of entries in a tail.
type TailHeader struct {
	LedgerID  string `json:"ledger_id"`
	ClusterID string `json:"cluster_id"`
	NodeID    uint64 `json:"node_id"`
	Origin    string `json:"origin"` // origin of that cluster's checkpoints
	// prefix of the ledger's internal entries; empty if unprotected
	Reserved string `json:"reserved_prefix,omitempty"`

	// The last entry of the member's log, and its last configuration (raft.AppendMembership).
	LastTerm  uint64 `json:"last_term"`
	LastIndex uint64 `json:"last_index"`
	Members   []byte `json:"members"`

	// The tail holds the entries with From <= seq < Size. The roots are in hex.
	From     uint64 `json:"from"`
	FromRoot string `json:"from_root"`
	Frontier []byte `json:"frontier,omitempty"` // tlog.Frontier at From; omitted for an empty tail
	Size     uint64 `json:"tree_size"`
	Root     string `json:"root"`
	// Committed is the number of entries that the member knew to be committed. Later ones may or
	// may not have been acknowledged.
	Committed uint64 `json:"committed"`
	// Keyed is nil if the tail does not record which writes had an idempotency key.
	Keyed *KeyedSection `json:"keyed,omitempty"`
	// Reads is nil if the tail does not record what its transactions have read.
	Reads *TailReads `json:"reads,omitempty"`
}

// A KeyedSection describes the list of writes with an idempotency key that follows the header.
type KeyedSection struct {
	From   uint64 `json:"from"` // the seq from which the list is complete
	Bytes  uint64 `json:"bytes"`
	SHA256 string `json:"sha256"`

	encoded []byte // set only for writing
}

// maxKeyedBytes fits a full idempotency window.
const maxKeyedBytes = 64 << 20

// NewKeyedSection returns the section for a list that is complete from the given seq.
func NewKeyedSection(writes []*manifest.KeyedWrite, complete uint64) *KeyedSection {
	b := manifest.EncodeKeyedWrites(writes)
	return &KeyedSection{From: complete, Bytes: uint64(len(b)), SHA256: fmt.Sprintf("%x", sha256.Sum256(b)), encoded: b}
}

// read reads the list that s describes. s may be nil.
func (s *KeyedSection) read(r io.Reader) ([]*manifest.KeyedWrite, error) {
	if s == nil {
		return nil, nil
	}
	b, err := io.ReadAll(io.LimitReader(r, int64(min(s.Bytes, maxKeyedBytes))))
	if err != nil {
		return nil, err
	}
	writes, err := manifest.ParseKeyedWrites(b)
	if err != nil || fmt.Sprintf("%x", sha256.Sum256(b)) != s.SHA256 {
		return nil, corruptError("the list of idempotency keys fails its checksum or is malformed")
	}
	return writes, nil
}

// Membership returns the member's last configuration, which ReadTailHeader has validated.
func (h *TailHeader) Membership() raft.Membership {
	members, _ := raft.ParseMembership(h.Members)
	return members
}

// WriteTailHeader starts a tail. Call WriteTailEntry for each entry afterwards.
func WriteTailHeader(w io.Writer, h *TailHeader) error {
	text, err := json.Marshal(h)
	if err != nil {
		return err
	}
	version, keyed := byte(plainVersion), []byte(nil)
	if h.Keyed != nil {
		version, keyed = keyedVersion, h.Keyed.encoded
	}
	b := binary.BigEndian.AppendUint32(append([]byte(magic), version), uint32(len(text)))
	b = append(b, text...)
	sum := sha256.Sum256(b)
	_, err = w.Write(append(append(b, sum[:]...), keyed...))
	return err
}

// ReadTailHeader reads a tail's header and nothing after it.
func ReadTailHeader(r io.Reader) (*TailHeader, error) {
	fixed, err := readExactly(r, uint64(len(magic)+1+4))
	if err != nil {
		return nil, err
	}
	length := binary.BigEndian.Uint32(fixed[len(magic)+1:])
	switch {
	case !bytes.HasPrefix(fixed, []byte(magic)):
		return nil, corruptError("the tail does not begin with %s", magic)
	case fixed[len(magic)] != plainVersion && fixed[len(magic)] != keyedVersion:
		return nil, fmt.Errorf("the tail has version %d, but this binary reads up to %d; use the binary that wrote it", fixed[len(magic)], keyedVersion)
	case length > maxHeaderBytes:
		return nil, corruptError("invalid header length of %d bytes", length)
	}
	rest, err := readExactly(r, uint64(length)+sha256.Size)
	if err != nil {
		return nil, err
	}
	if sum := sha256.Sum256(append(fixed, rest[:length]...)); !bytes.Equal(sum[:], rest[length:]) {
		return nil, corruptError("the header fails its checksum")
	}
	h := new(TailHeader)
	if err := json.Unmarshal(rest[:length], h); err != nil {
		return nil, corruptError("header: %v", err)
	}
	if _, err := raft.ParseClusterID(h.ClusterID); err != nil {
		return nil, corruptError("header: %v", err)
	}
	if _, err := raft.ParseMembership(h.Members); err != nil {
		return nil, corruptError("header: %v", err)
	}
	if h.From > h.Size || (h.From == h.Size && h.FromRoot != h.Root) {
		return nil, corruptError("the tail's end is inconsistent with its start")
	}
	return h, nil
}

// readExactly reads n bytes. The caller must limit n.
func readExactly(r io.Reader, n uint64) ([]byte, error) {
	b := make([]byte, n)
	_, err := io.ReadFull(r, b)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, corruptError("the tail is truncated")
	}
	return b, err
}
