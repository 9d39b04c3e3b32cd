package objstore_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// segmentOf returns random data posing as a segment file.
func segmentOf(seed uint64, size int) ([]byte, objstore.SegmentFile) {
	data := make([]byte, size)
	var key [32]byte
	key[0] = byte(seed)
	rand.NewChaCha8(key).Read(data)
	return data, objstore.SegmentFile{
		SegmentMetadata: objstore.SegmentMetadata{FirstSeq: 10, LastSeq: 19, Entries: 10, Root: merkle.Hash{7},
			MetaOffset: int64(size / 2), MinKey: []byte("a"), MaxKey: []byte("z")},
		Bytes: bytes.NewReader(data), Size: int64(size),
	}
}

// instantRetry returns a Retry that does not wait.
func instantRetry(tries int) objstore.Retry {
	return objstore.Retry{Tries: tries, Sleep: noSleep}
}

func noSleep(ctx context.Context, _ time.Duration) error { return ctx.Err() }

func TestUpload(t *testing.T) {
	store := objstore.NewMem(objstore.MemOptions{})
	up := objstore.NewUploader(store, objstore.UploaderOptions{Sent: rate.NewLimiter(rate.Inf, 1),
		Received: rate.NewLimiter(rate.Inf, 1)})
	data, f := segmentOf(1, 300<<10)
	for i, wantMade := range []bool{true, false} {
		o, made, err := up.Upload(t.Context(), f)
		want := objstore.SealedObject{Name: objstore.SegmentName(10, 19, f.Root), Bytes: int64(len(data)),
			SHA256: sha256.Sum256(data), MetaOffset: f.MetaOffset}
		if err != nil || made != wantMade || o != want {
			t.Fatalf("%d: %+v, %v, %v", i, o, made, err)
		}
		if n := store.Count(objstore.OpGet); n != int64(i+1) {
			t.Fatalf("read back %d times", n)
		}
	}
	there, err := store.Head(t.Context(), objstore.SegmentName(10, 19, f.Root))
	if err != nil {
		t.Fatal(err)
	}
	if m, err := objstore.ParseSegmentMetadata(there.Metadata); err != nil || m.Root != f.Root || string(m.MaxKey) != "z" {
		t.Fatalf("%+v, %v", m, err)
	}
}

// TestUploadOther checks that an existing, different file of the same segment is accepted once it
// is verified.
func TestUploadOther(t *testing.T) {
	store := objstore.NewMem(objstore.MemOptions{})
	theirs, f := segmentOf(1, 100<<10)
	if _, made, err := objstore.NewUploader(store, objstore.UploaderOptions{}).Upload(t.Context(), f); !made || err != nil {
		t.Fatal(made, err)
	}
	_, mine := segmentOf(2, 90<<10)
	if _, _, err := objstore.NewUploader(store, objstore.UploaderOptions{}).Upload(t.Context(), mine); !errors.Is(err,
		objstore.ErrChanged) {
		t.Fatal(err)
	}
	asked := 0
	response := error(nil)
	up := objstore.NewUploader(store, objstore.UploaderOptions{
		CheckOther: func(_ context.Context, o objstore.SealedObject, want objstore.SegmentMetadata) error {
			asked++
			if o.SHA256 != sha256.Sum256(theirs) || o.MetaOffset != f.MetaOffset || want.Root != mine.Root {
				t.Errorf("CheckOther called with %+v", o)
			}
			return response
		}})
	o, made, err := up.Upload(t.Context(), mine)
	if err != nil || made || o.Bytes != int64(len(theirs)) || o.MetaOffset != f.MetaOffset || asked != 1 {
		t.Fatalf("%+v, %v, %v", o, made, err)
	}
	response = &vfs.CorruptError{File: "x"}
	if _, _, err := up.Upload(t.Context(), mine); !errors.As(err, new(*vfs.CorruptError)) {
		t.Fatal(err)
	}
	mine.Root[31]++ // same name, different segment
	if _, _, err := up.Upload(t.Context(), mine); !isCorruptObject(err, o.Name) || asked != 2 {
		t.Fatal(err)
	}
	if got, _, err := objstore.ReadAll(t.Context(), store, o.Name, 1<<20); err != nil || !bytes.Equal(got, theirs) {
		t.Fatalf("an intact object was replaced: %v", err)
	}
}

func isCorruptObject(err error, name string) bool {
	var corrupt *vfs.CorruptError
	return errors.As(err, &corrupt) && strings.HasSuffix(corrupt.File, name)
}

// TestUploadUnderFaults checks that under any store fault a successful upload creates the complete
// object and a failed one can be retried. Two concurrent uploaders create one object.
func TestUploadUnderFaults(t *testing.T) {
	kinds := map[string]objstore.FaultMix{
		"503": {Overloaded: .5}, "stall": {Stalled: .4}, "lost": {AnswerLost: .5}, "slow": {Slow: .5}, "short": {Cut: .4},
		"flipped": {Flipped: .3}, "rejected": {Refused: .3},
		"mixed": {Overloaded: .1, Stalled: .1, AnswerLost: .1, Slow: .1, Cut: .1, Flipped: .1},
	}
	for name, mix := range kinds {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(30) {
				draw := mix.Draw(seed)
				down := true
				store := objstore.NewMem(objstore.MemOptions{PartBytes: 64 << 10, Timeout: time.Hour,
					Sleep: func(ctx context.Context, _ time.Duration) error { return ctx.Err() },
					Faults: func(q objstore.Request) objstore.Fault {
						if !down {
							return objstore.Fault{}
						}
						return draw(q)
					}})
				files := make([]objstore.SegmentFile, 2)
				data := make([][]byte, 2)
				data[0], files[0] = segmentOf(seed, 200<<10)
				data[1], files[1] = segmentOf(seed+seed%2, 200<<10) // identical bytes for half of the seeds
				up := objstore.NewUploader(store, objstore.UploaderOptions{Retry: instantRetry(4),
					CheckOther: func(context.Context, objstore.SealedObject, objstore.SegmentMetadata) error { return nil }})
				var objects [2]objstore.SealedObject
				var wg sync.WaitGroup
				for i := range files {
					wg.Go(func() {
						o, _, err := up.Upload(t.Context(), files[i])
						if err != nil && errors.As(err, new(*vfs.CorruptError)) && mix.Flipped == 0 {
							t.Errorf("seed %d: spurious corruption error: %v", seed, err)
						}
						if err == nil {
							objects[i] = o
						}
					})
				}
				wg.Wait()
				down = false
				for i := range files {
					o, _, err := up.Upload(t.Context(), files[i])
					if err != nil {
						t.Fatalf("seed %d: the store is back: %v", seed, err)
					}
					if objects[i].Name != "" && objects[i] != o {
						t.Fatalf("seed %d: first %+v, then %+v", seed, objects[i], o)
					}
					objects[i] = o
				}
				page, err := store.List(t.Context(), "", "", 0)
				if err != nil || len(page.Objects) != 1 || objects[0] != objects[1] {
					t.Fatalf("seed %d: %v, %v", seed, page.Objects, err)
				}
				b, _, err := objstore.ReadAll(t.Context(), store, objects[0].Name, 1<<20)
				if err != nil || sha256.Sum256(b) != objects[0].SHA256 || !bytes.Equal(b, data[0]) && !bytes.Equal(b, data[1]) {
					t.Fatalf("seed %d: wrong bytes: %v", seed, err)
				}
			}
		})
	}
}

// discardStore discards the one object put into it and reads back zeros.
type discardStore struct {
	*objstore.Mem
	body objstore.Body
	opts objstore.PutOptions
}

func (s *discardStore) Put(_ context.Context, key string, body objstore.Body, opts objstore.PutOptions) (objstore.Object, error) {
	if _, err := io.Copy(io.Discard, io.NewSectionReader(body.Bytes, 0, body.Size)); err != nil {
		return objstore.Object{}, err
	}
	s.body, s.opts = body, opts
	return s.object(key), nil
}

func (s *discardStore) object(key string) objstore.Object {
	return objstore.Object{Key: key, Size: s.body.Size, SHA256: s.body.SHA256[:], Metadata: s.opts.Metadata}
}

func (s *discardStore) Get(_ context.Context, key string, off, n int64) (*objstore.Reader, error) {
	return objstore.NewReader(s.object(key), s.body.Size, io.NopCloser(io.NewSectionReader(zeros{}, 0, s.body.Size))), nil
}

type zeros struct{}

func (zeros) ReadAt(p []byte, _ int64) (int, error) {
	clear(p)
	return len(p), nil
}

// TestUploadMemory checks that an upload's memory use is independent of the segment size.
func TestUploadMemory(t *testing.T) {
	up := objstore.NewUploader(&discardStore{Mem: objstore.NewMem(objstore.MemOptions{})}, objstore.UploaderOptions{})
	_, f := segmentOf(1, 100)
	f.Bytes, f.Size = zeros{}, 64<<20
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if _, _, err := up.Upload(t.Context(), f); err != nil {
		t.Fatal(err)
	}
	runtime.ReadMemStats(&after)
	if got := after.TotalAlloc - before.TotalAlloc; got > 2<<20 {
		t.Fatalf("uploading %d bytes allocated %d", f.Size, got)
	}
}
