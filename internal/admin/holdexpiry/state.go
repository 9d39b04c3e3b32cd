package holdexpiry

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
)

const stateFormat = "scribe-hold-expiry-v1"

// state is the content of the state file.
type state struct {
	Format string                `json:"format"`
	Books  map[string]*bookState `json:"books"` // by records prefix
}

// A bookState has the deadlines of the holds that are open after a position.
type bookState struct {
	After string                `json:"after"`
	Open  map[holdKey]time.Time `json:"open"`
}

// A holdKey is escaped in the file, because JSON would change a key that is not UTF-8.
type holdKey struct{ text string }

func (k holdKey) MarshalText() ([]byte, error) { return []byte(url.QueryEscape(k.text)), nil }

func (k *holdKey) UnmarshalText(text []byte) (err error) {
	k.text, err = url.QueryUnescape(string(text))
	return err
}

func newBookState() *bookState { return &bookState{Open: map[holdKey]time.Time{}} }

// apply takes the next entry under the book's records prefix. An increase and a partial capture leave their hold
// open, with its deadline.
func (b *bookState) apply(e *client.Entry) {
	record := accounts.ParseHoldRecord(e.ContentType, e.Value)
	switch {
	case record == nil:
		delete(b.Open, holdKey{e.Key}) // Before the book was declared, a reservation could be replaced.
	case record.OpensHold():
		b.Open[holdKey{e.Key}] = e.Time.Add(time.Duration(record.TimeoutSeconds()) * time.Second)
	case record.IsClosing():
		delete(b.Open, holdKey{record.HoldKey(e.Key)})
	}
}

// loadState returns the state in a file, which is empty if the file is missing or empty. It rejects any other
// file, which saving would destroy.
func loadState(name string) (*state, error) {
	text, err := os.ReadFile(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if len(text) == 0 {
		return &state{Format: stateFormat}, nil
	}

	s := new(state)
	if json.Unmarshal(text, s) != nil || s.Format != stateFormat {
		return nil, fmt.Errorf("%s is not a state of scribe holds expire; name a new file, and the state is rebuilt from the ledger", name)
	}
	return s, nil
}

// keepBooks makes s have exactly the given books.
func (s *state) keepBooks(prefixes []string) {
	books := make(map[string]*bookState, len(prefixes))
	for _, prefix := range prefixes {
		b := s.Books[prefix]
		if b == nil || b.Open == nil {
			b = newBookState()
		}
		books[prefix] = b
	}
	s.Books = books
}

func (s *state) save(name string) error {
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return userfile.WritePrivate(name, append(text, '\n'))
}
