package client

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"net/url"
	"strconv"
	"sync"

	"github.com/scribe-ledger/scribe/internal/security/position"
)

// ErrInvalidCursor indicates that the option After is corrupt, or is the cursor of another list.
var ErrInvalidCursor = errors.New("client: invalid cursor for this list; repeat the call that returned it")

// A listCursor is the place after the result seq of a list of the ledger's first size entries. See
// docs/reference/format/cursor.md.
type listCursor struct {
	size, seq uint64
	anchor    position.Position // identifies the history of those entries
	place     string            // a range's last key, or where a query can restart to reach the result
}

const (
	cursorHeadBytes, cursorCheckBytes = 33, 8
	// The first byte of a query's place: the cursor of an unverified page, or the bound of a proof.
	placePage, placeRow = "\x01", "\x02"
)

// encode returns the text of k. The terms identify its list.
func (k *listCursor) encode(terms []string) string {
	var b []byte
	for _, term := range terms {
		b = append(binary.BigEndian.AppendUint64(b, uint64(len(term))), term...)
	}
	start := len(b)
	b = append(b, 1)
	for _, n := range []uint64{k.size, k.seq, k.anchor.Size - 1} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	b = append(append(b, k.anchor.Tag[:]...), k.place...)
	sum := sha256.Sum256(b)
	return base64.RawURLEncoding.EncodeToString(append(b[start:], sum[:cursorCheckBytes]...))
}

func decodeCursor(terms []string, text string) (listCursor, error) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(b) < cursorHeadBytes+cursorCheckBytes {
		return listCursor{}, ErrInvalidCursor
	}
	size, seq, last := binary.BigEndian.Uint64(b[1:]), binary.BigEndian.Uint64(b[9:]), binary.BigEndian.Uint64(b[17:])
	k := listCursor{size, seq, position.Position{Size: last + 1, Tag: position.Tag(b[25:])}, string(b[cursorHeadBytes : len(b)-cursorCheckBytes])}
	if seq >= size || size|last >= 1<<63 || k.encode(terms) != text {
		return listCursor{}, ErrInvalidCursor
	}
	return k, nil
}

// A trail follows the requests and pages of one list.
type trail struct {
	restart   string // the cursor or bound at which a query starts
	place     string
	mayRepeat bool
	index     provenIndex // of the query's proven pages so far

	mu    sync.Mutex // A list that reads ahead has concurrent requests.
	facts url.Values // the fields of the last X-Scribe-List
}

// A provenIndex identifies the index that a page of a query is proven for.
type provenIndex struct {
	id         uint32 // 0 before the first page
	supplement uint64 // 0 for none, or else 1 plus its clear fields
}

// checkIndex notes the index and the supplement that a page of a query covers. The first page's coverage
// holds only for pages with the same ones, so a later page without them is an error.
func (t *trail) checkIndex(name string, id uint32, supplement uint64) error {
	isOtherIndex := t.index.id != 0 && id != t.index.id
	lacksSupplement := t.index.supplement != 0 && supplement != t.index.supplement
	if isOtherIndex || lacksSupplement {
		return redefinedError(name)
	}
	t.index = provenIndex{id, supplement}
	return nil
}

// observe notes the X-Scribe-List of a response. t may be nil.
func (t *trail) observe(header string) {
	if t != nil && header != "" {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.facts, _ = url.ParseQuery(header)
	}
}

func (t *trail) fact(name string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.facts.Get(name)
}

func (t *trail) count(name string) uint64 {
	n, _ := strconv.ParseUint(t.fact(name), 10, 63)
	return n
}

// beginPage notes a page of a query, and the cursor or bound that has selected it. A later verified
// page can repeat a version with several rows, so a query must restart no later than the first page
// that has one.
func (t *trail) beginPage(kind, start string, mayRepeat bool) {
	if !t.mayRepeat && start != "" {
		t.place = kind + start
	}
	t.mayRepeat = t.mayRepeat || mayRepeat
}
