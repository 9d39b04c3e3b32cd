package index

import (
	"errors"
	"fmt"
	"strings"
)

// Setting is the name of the manifest setting that stores the table at the seal point.
const Setting = "indexes"

// Encode returns the value of the manifest setting, which is empty for the nil Table. The first
// line has the last ID and the number of changes. Each index then has a line with its counters,
// followed by its definition.
func (t *Table) Encode() string {
	if t == nil {
		return ""
	}
	b := fmt.Appendf(nil, "%d %d", t.lastID, t.changes)
	for i := range t.indexes {
		x := &t.indexes[i]
		b = append(b, '\n')
		for _, n := range x.counters() {
			b = fmt.Appendf(b, "%d ", *n)
		}
		if n := x.Outcomes[Encrypted]; n > 0 {
			b = fmt.Appendf(b, "%d ", n)
		}
		b = append(b, x.Encode(x.Ready)...)
	}
	return string(b)
}

// counters lists the numbers of the index's state in their stored order. The count of encrypted
// versions follows them unless it is 0.
func (x *Index) counters() []*uint64 {
	counters := []*uint64{&x.Added, &x.Backfilled, &x.Completed, &x.Rows}
	for i := range Encrypted {
		counters = append(counters, &x.Outcomes[i])
	}
	return counters
}

// DecodeTable reverses Table.Encode. It rejects any other spelling.
func DecodeTable(setting string) (*Table, error) {
	if setting == "" {
		return nil, nil
	}
	t, lines := new(Table), strings.Split(setting, "\n")
	_, err := fmt.Sscan(lines[0], &t.lastID, &t.changes)
	for i := 1; i < len(lines) && err == nil; i++ {
		err = t.decodeIndex(lines[i])
	}
	if err == nil && (t.Encode() != setting || (t.changes == 0 && t.lastID > 0)) {
		err = errors.New("not in its canonical form")
	}
	if err != nil {
		return nil, fmt.Errorf("invalid index table: %w", err)
	}
	return t, nil
}

func (t *Table) decodeIndex(line string) (err error) {
	var x Index
	for _, n := range append(x.counters(), &x.Outcomes[Encrypted]) {
		if n == &x.Outcomes[Encrypted] && strings.HasPrefix(line, "{") {
			break
		}
		var digits string
		digits, line, _ = strings.Cut(line, " ")
		if _, err := fmt.Sscan(digits, n); err != nil {
			return err
		}
	}
	if x.Definition, x.Ready, err = ParseDefinition([]byte(line)); err != nil {
		return err
	}
	if x.ID > t.lastID || x.Backfilled > x.Added || t.ByID(x.ID) != nil || t.Find(x.Name) != nil {
		return fmt.Errorf("index %s has a duplicate name, an invalid ID or an invalid backfill position", x.Name)
	}
	t.indexes = append(t.indexes, x)
	return nil
}

// SupplementSetting is the name of the manifest setting that stores the state of the supplements.
// It is separate from Setting, so that programs from before feature level 6 can read an archive.
const SupplementSetting = "index_supplements"

const supplementLine = "%d %t %d %d %t %d\n"

// EncodeSupplements returns the value of SupplementSetting: a line for each index with a supplement.
func (t *Table) EncodeSupplements() string {
	var b []byte
	for _, x := range t.All() {
		if x.NewestSupplement().Exists {
			b = fmt.Appendf(b, supplementLine, x.ID, x.Supplement.Exists, x.Supplement.Clear, x.Declared, x.Pending.Exists, x.Pending.Clear)
		}
	}
	return string(b)
}

// DecodeSupplements reverses EncodeSupplements for a table that is not shared.
func (t *Table) DecodeSupplements(setting string) error {
	for line := range strings.Lines(setting) {
		var id uint32
		var s Index
		_, err := fmt.Sscanf(line, supplementLine, &id, &s.Supplement.Exists, &s.Supplement.Clear, &s.Declared, &s.Pending.Exists, &s.Pending.Clear)
		x := t.ByID(id)
		if err != nil || x == nil || max(uint(s.Supplement.Clear), uint(s.Pending.Clear)) > uint(len(x.Fields)) {
			return fmt.Errorf("invalid index supplement %.80q", line)
		}
		x.Supplement, x.Declared, x.Pending = s.Supplement, s.Declared, s.Pending
	}
	return nil
}
