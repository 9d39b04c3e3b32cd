package recovery

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/raft"
)

const (
	magic          = "SCRBTAIL"
	version        = 1
	maxHeaderBytes = 1 << 20
)

// ErrCorruptTail is returned, wrapped with the reason, for bytes that are no whole tail.
var ErrCorruptTail = errors.New("the tail is damaged")

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrCorruptTail, fmt.Sprintf(format, args...))
}

// TailHeader says whose history a tail is, and which part of it.
type TailHeader struct {
	LedgerID  string `json:"ledger_id"`
	ClusterID string `json:"cluster_id"`
	NodeID    uint64 `json:"node_id"`
	Origin    string `json:"origin"`                    // of that cluster's checkpoints
	Reserved  string `json:"reserved_prefix,omitempty"` // below which the ledger itself writes; empty in an open ledger

	// The last entry of the member's log, and its last configuration (raft.AppendMembership).
	LastTerm  uint64 `json:"last_term"`
	LastIndex uint64 `json:"last_index"`
	Members   []byte `json:"members"`

	// The tail has the entries with From <= seq < Size. The roots are in hex.
	From     uint64 `json:"from"`
	FromRoot string `json:"from_root"`
	Frontier []byte `json:"frontier,omitempty"` // tlog.Frontier at From; none in a tail without entries
	Size     uint64 `json:"tree_size"`
	Root     string `json:"root"`
	// Committed is how many entries the member knew to be committed. Later ones may or may not have been acknowledged.
	Committed uint64 `json:"committed"`
}

// Membership is the last configuration that the member knew. ReadHeader has made sure that it can be parsed.
func (h *TailHeader) Membership() raft.Membership {
	members, _ := raft.ParseMembership(h.Members)
	return members
}

// WriteTailHeader begins a tail. WriteEntry follows for each of its entries.
func WriteTailHeader(w io.Writer, h *TailHeader) error {
	text, err := json.Marshal(h)
	if err != nil {
		return err
	}
	b := binary.BigEndian.AppendUint32(append([]byte(magic), version), uint32(len(text)))
	b = append(b, text...)
	sum := sha256.Sum256(b)
	_, err = w.Write(append(b, sum[:]...))
	return err
}

// ReadTailHeader reads the beginning of a tail, and nothing behind it.
func ReadTailHeader(r io.Reader) (*TailHeader, error) {
	fixed, err := take(r, uint64(len(magic)+1+4))
	if err != nil {
		return nil, err
	}
	length := binary.BigEndian.Uint32(fixed[len(magic)+1:])
	switch {
	case !bytes.HasPrefix(fixed, []byte(magic)):
		return nil, damaged("it does not begin with %s", magic)
	case fixed[len(magic)] != version:
		return nil, fmt.Errorf("the tail has version %d, and this program reads %d; use the program that wrote it", fixed[len(magic)], version)
	case length > maxHeaderBytes:
		return nil, damaged("a header of %d bytes", length)
	}
	rest, err := take(r, uint64(length)+sha256.Size)
	if err != nil {
		return nil, err
	}
	if sum := sha256.Sum256(append(fixed, rest[:length]...)); !bytes.Equal(sum[:], rest[length:]) {
		return nil, damaged("the header fails its checksum")
	}
	h := new(TailHeader)
	if err := json.Unmarshal(rest[:length], h); err != nil {
		return nil, damaged("header: %v", err)
	}
	if _, err := raft.ParseClusterID(h.ClusterID); err != nil {
		return nil, damaged("header: %v", err)
	}
	if _, err := raft.ParseMembership(h.Members); err != nil {
		return nil, damaged("header: %v", err)
	}
	if h.From > h.Size || h.From == h.Size && h.FromRoot != h.Root {
		return nil, damaged("its end does not follow its beginning")
	}
	return h, nil
}

// take reads n bytes. The caller bounds n.
func take(r io.Reader, n uint64) ([]byte, error) {
	b := make([]byte, n)
	_, err := io.ReadFull(r, b)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, damaged("it is cut short")
	}
	return b, err
}
