package xlsx

import (
	"archive/zip"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"path"
	"slices"
	"strings"
)

// maxIndexBytes limits the memory for the lists of sheets, relationships and styles.
const maxIndexBytes = 32 << 20

// Numbers selects the text of numbers other than dates and times. The zero value is like Displayed,
// but replaces a misleading display and marks a partial one: see [Value].
type Numbers string

const (
	Displayed Numbers = "displayed" // in the cell's format
	Stored    Numbers = "stored"    // with all digits, ignoring the format
)

// Options configures how a workbook is read. Its functions are required.
type Options struct {
	Sheet       string // name, or number from 1; empty selects the only sheet with data
	Numbers     Numbers
	DateFormat  string // format code for dates that follow the reader's locale; ISO 8601 if empty
	ZeroResults bool   // accept a column of formulas whose saved results are all 0

	Skips    func(row int) bool               // selects rows whose cells are not read, and so cannot fail
	Notef    func(format string, args ...any) // reports what the text of the cells does not show
	Progress func(done, total int64) error    // an error stops the reading
}

// Workbook is an open workbook.
type Workbook struct {
	o     Options
	files map[string]*zip.File // by partName

	sheets      []sheetInfo
	strings     stringTable
	styles      styles
	calendar    calendar
	staleValues bool // the writer asks for formulas to be calculated on loading

	indexBytes  int
	done, total int64 // progress, in bytes of XML
}

type sheetInfo struct {
	name   string
	part   string // empty for a chart or another sheet without cells
	hidden bool
}

// relationship is a link from one part to another.
type relationship struct{ id, kind, target string }

// Open opens a ZIP archive without expanding any of it. The caller must call Close.
func Open(in io.ReaderAt, size int64, o Options) (*Workbook, error) {
	archive, err := zip.NewReader(in, size)
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) {
		return nil, fmt.Errorf("the file is a truncated or corrupt workbook or ZIP archive: %w", err)
	}
	w := &Workbook{o: o, files: make(map[string]*zip.File)}
	for _, f := range archive.File {
		if w.files[partName(f.Name)] != nil {
			return nil, fmt.Errorf("the workbook or ZIP archive is corrupt: it contains %q twice", f.Name)
		}
		w.files[partName(f.Name)] = f
	}
	switch {
	case w.files["mimetype"] != nil && w.files["content.xml"] != nil:
		return nil, errors.New("the file is an OpenDocument file (.ods); save it as .xlsx or CSV")
	case w.files["xl/workbook.bin"] != nil:
		return nil, errors.New("the file is a binary workbook (.xlsb); save it as .xlsx or CSV")
	case w.files["_rels/.rels"] == nil:
		return nil, errors.New("the file is a ZIP archive, not a workbook; unpack it with unzip and import its files")
	}
	return w, nil
}

// ExpandedSize returns the total size of the parts. Reading a part fails if the part expands beyond
// its declared size.
func (w *Workbook) ExpandedSize() int64 {
	var size uint64
	for _, f := range w.files {
		size = min(size+min(f.UncompressedSize64, math.MaxInt64), math.MaxInt64)
	}
	return int64(size)
}

// Close releases the workbook's temporary files.
func (w *Workbook) Close() { w.strings.close() }

// OpenSheet opens the sheet that the options select. It may be called once.
func (w *Workbook) OpenSheet() (*Sheet, error) {
	root, err := w.readRelationships("")
	if err != nil {
		return nil, err
	}
	main := targetOf(root, "officeDocument")
	links, err := w.readRelationships(main)
	if err != nil {
		return nil, err
	}
	if err := w.readSheetList(main, links); err != nil {
		return nil, err
	}
	info, err := w.selectSheet()
	if err != nil {
		return nil, err
	}
	stylesPart, stringsPart := targetOf(links, "styles"), targetOf(links, "sharedStrings")
	for _, name := range []string{stylesPart, stringsPart, info.part} {
		if f := w.files[name]; f != nil {
			w.total += int64(f.UncompressedSize64)
		}
	}
	if stylesPart != "" {
		err = w.readStyles(w.openPart(stylesPart))
	}
	if err != nil {
		return nil, err
	}
	if w.files[stringsPart] != nil {
		// if it is missing, a cell that needs it fails
		if err := w.strings.load(w.openPart(stringsPart)); err != nil {
			return nil, err
		}
	}
	return w.newSheet(info), nil
}

// advance reports that n more bytes were read. Progress starts when the total is known.
func (w *Workbook) advance(n int) error {
	w.done = min(w.done+int64(n), w.total)
	return w.o.Progress(w.done, max(w.total, 1))
}

// retain accounts for a list entry of p that stays in memory, and returns its text.
func (w *Workbook) retain(p *part, text string) string {
	w.indexBytes += 32 + len(text)
	if w.indexBytes > maxIndexBytes {
		p.fail(errors.New("there are too many sheets or styles; copy the data to a new workbook, or save it as CSV"))
	}
	return text
}

// readRelationships returns the links of a part, or of the archive if source is empty.
func (w *Workbook) readRelationships(source string) ([]relationship, error) {
	dir, file := path.Split(source)
	p := w.openPart(dir + "_rels/" + file + ".rels")
	var links []relationship
	for _, a := range p.children() {
		target := a.get("Target")
		if !strings.HasPrefix(target, "/") {
			target = dir + target
		}
		links = append(links, relationship{
			id: w.retain(p, a.get("Id")), kind: path.Base(w.retain(p, a.get("Type"))), target: partName(w.retain(p, target)),
		})
	}
	return links, p.finish()
}

func targetOf(links []relationship, kind string) string {
	if i := slices.IndexFunc(links, func(l relationship) bool { return l.kind == kind }); i >= 0 {
		return links[i].target
	}
	return ""
}

// readSheetList reads the workbook's main part.
func (w *Workbook) readSheetList(name string, links []relationship) error {
	byID := make(map[string]relationship)
	for _, l := range links {
		byID[l.id] = l
	}
	p := w.openPart(name)
	for element, a := range p.children() {
		switch element {
		case "fileVersion":
			w.calendar.noLeapDay = a.get("appName") == "Calc"
		case "workbookPr":
			w.calendar.from1904 = a.isTrue("date1904")
		case "calcPr":
			w.staleValues = a.isTrue("fullCalcOnLoad")
		case "sheets":
			for _, a := range p.children() {
				info := sheetInfo{name: unescape(w.retain(p, a.get("name"))), hidden: cmp.Or(a.get("state"), "visible") != "visible"}
				switch link, ok := byID[a.get("id")]; {
				case !ok:
					p.fail(fmt.Errorf("the sheet %.40q is missing", info.name))
				case link.kind == "worksheet":
					info.part = link.target
				}
				w.sheets = append(w.sheets, info)
			}
		}
	}
	if err := p.finish(); err != nil || len(w.sheets) > 0 {
		return err
	}
	return errors.New("the file is an Office document without sheets, not a workbook")
}
