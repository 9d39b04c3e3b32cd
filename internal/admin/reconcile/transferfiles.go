package reconcile

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"

	"github.com/scribe-ledger/scribe/internal/base/userfile"
)

// These limits keep a file within what scribe pay accepts.
const (
	maxFileTransfers = 10_000
	maxFileBytes     = 16 << 20
)

// TransferFiles writes lost transfers to a directory, as numbered files for each group. A file is
// written when it is full, or by Flush. It is not safe for concurrent use.
type TransferFiles struct {
	Dir    string                     `json:"dir"`
	Counts map[TransferGroup]int      `json:"transfers"`
	Names  map[TransferGroup][]string `json:"files"` // in order

	pending map[TransferGroup]transferLines
}

type transferLines struct {
	text  []byte
	count int
}

// NewTransferFiles creates dir. It rejects a directory that has files, which could be paid by mistake.
func NewTransferFiles(dir string) (*TransferFiles, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	if len(entries) > 0 {
		return nil, fmt.Errorf("%s is not empty; name a new directory for the transfers", dir)
	}
	return &TransferFiles{Dir: dir, Counts: map[TransferGroup]int{}, Names: map[TransferGroup][]string{},
		pending: map[TransferGroup]transferLines{}}, nil
}

// Add appends a transfer to its group.
func (f *TransferFiles) Add(t *Transfer) error {
	group := cmp.Or(t.Withheld, GroupPay)
	if group == GroupAfterSubject {
		group = GroupSubject
	}
	line := append(encode(t), '\n')
	isFull := f.pending[group].count == maxFileTransfers || len(f.pending[group].text)+len(line) > maxFileBytes
	if isFull {
		if err := f.writeFile(group); err != nil {
			return err
		}
	}
	lines := f.pending[group]
	f.pending[group] = transferLines{append(lines.text, line...), lines.count + 1}
	f.Counts[group]++
	return nil
}

// Flush writes the last file of each group.
func (f *TransferFiles) Flush() error {
	for group := range f.pending {
		if err := f.writeFile(group); err != nil {
			return err
		}
	}
	return nil
}

func (f *TransferFiles) writeFile(group TransferGroup) error {
	lines, hasLines := f.pending[group]
	if !hasLines {
		return nil
	}
	name := filepath.Join(f.Dir, fmt.Sprintf("%s-%06d.ndjson", group, len(f.Names[group])+1))
	if err := userfile.WritePrivate(name, lines.text); err != nil {
		return err
	}
	f.Names[group] = append(f.Names[group], name)
	delete(f.pending, group)
	return nil
}
