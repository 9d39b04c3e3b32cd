package lake

import (
	"encoding/binary"
	"encoding/json"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/encoding/thrift"

	"github.com/scribe-ledger/scribe/internal/admin/bulk/spool"
	"github.com/scribe-ledger/scribe/internal/admin/history"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

const (
	rowGroupBytes = 16 << 20 // before compression
	bufferedRows  = 256
)

// A fileWriter encodes one Parquet file into temporary storage.
type fileWriter struct {
	out      spool.Buffer
	encoder  *parquet.GenericWriter[history.Row]
	rows     [bufferedRows]parquet.Row
	buffered int // how many of rows are not yet passed to encoder
	count    int64
	size     int64 // of all rows
	flushed  int64 // size at the end of the last row group
}

func newFileWriter() *fileWriter {
	f := new(fileWriter)
	// Plain values in version 1 pages are the most widely read form. Spark 3.5 silently misreads the
	// library's default encoding of strings. Statistics of values would copy whole values into the
	// page headers and the footer.
	f.encoder = parquet.NewGenericWriter[history.Row](&f.out, parquet.Compression(&parquet.Snappy),
		parquet.DefaultEncoding(&parquet.Plain), parquet.DataPageVersion(1),
		parquet.DataPageStatistics(false), parquet.SkipPageBounds("value"), parquet.SkipPageBounds("value_bytes"))
	return f
}

func (f *fileWriter) add(row history.Row) error {
	f.rows[f.buffered] = columnsOf(&row, f.rows[f.buffered])
	f.buffered++
	f.count++
	f.size += row.Size()
	isGroupFull := f.size-f.flushed >= rowGroupBytes
	if f.buffered < bufferedRows && !isGroupFull {
		return nil
	}
	if err := f.encodeRows(); err != nil || !isGroupFull {
		return err
	}
	f.flushed = f.size
	return f.encoder.Flush()
}

func (f *fileWriter) encodeRows() error {
	_, err := f.encoder.WriteRows(f.rows[:f.buffered])
	for _, row := range f.rows[:f.buffered] {
		clear(row) // releases large values
	}
	f.buffered = 0
	return err
}

// finish writes the footer, and returns the file. It is valid until f.out is closed.
func (f *fileWriter) finish(s *state) (objstore.Body, error) {
	text, err := json.Marshal(s)
	if err != nil {
		return objstore.Body{}, err
	}
	if err := f.encodeRows(); err != nil {
		return objstore.Body{}, err
	}
	f.encoder.SetKeyValueMetadata(stateKey, string(text))
	f.encoder.SetKeyValueMetadata(checkpointKey, s.checkpoint)
	if err := f.encoder.Close(); err != nil {
		return objstore.Body{}, err
	}
	if err := f.dropColumnIndexes(); err != nil {
		return objstore.Body{}, err
	}
	return objstore.NewBody(&f.out, f.out.Size())
}

// dropColumnIndexes appends a footer that refers to no column indexes, and supersedes the first one.
// With SkipPageBounds, the library writes an index which claims that all values are empty, so a reader
// that uses it would skip matching pages.
func (f *fileWriter) dropColumnIndexes() error {
	file, err := parquet.OpenFile(&f.out, f.out.Size(), parquet.SkipPageIndex(true))
	if err != nil {
		return err
	}
	metadata := file.Metadata()
	metadata.Version = 1 // the library always writes 2, which the format reserves for newer features
	for _, group := range metadata.RowGroups {
		for i := range group.Columns {
			group.Columns[i].ColumnIndexOffset, group.Columns[i].ColumnIndexLength = 0, 0
		}
	}
	footer, err := thrift.Marshal(new(thrift.CompactProtocol), metadata)
	if err != nil {
		return err
	}
	_, err = f.out.Write(append(binary.LittleEndian.AppendUint32(footer, uint32(len(footer))), "PAR1"...))
	return err
}
