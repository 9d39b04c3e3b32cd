package cold

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/feature/s3/transfermanager"
	"github.com/aws/aws-sdk-go-v2/feature/s3/transfermanager/types"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tier/objstore/s3store"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// uploads is the workload of a round: the ledger's segments, repeated until the total is large
// enough.
type uploads struct {
	segments []manifest.Segment
	source   string
	tasks    int
	bytes    int64
}

func (p plan) uploads(ctx context.Context) (u uploads, err error) {
	store, err := p.Bucket.open(dataPrefix, nil)
	if err != nil {
		return u, err
	}
	a, err := archive.Read(ctx, store)
	if err != nil {
		return u, err
	}
	u.segments, u.source = a.State.Segments, filepath.Join(p.Source, "segments")
	for ; u.bytes < p.UploadBytes; u.tasks++ {
		u.bytes += int64(u.task(u.tasks).Object.Bytes)
	}
	return u, store.Close()
}

func (u *uploads) task(i int) manifest.Segment { return u.segments[i%len(u.segments)] }

// open opens the file of task i.
func (u *uploads) open(i int) (*os.File, manifest.Segment, error) {
	g := u.task(i)
	f, err := os.Open(filepath.Join(u.source, tlog.SegmentID(g.FirstSeq, g.LastSeq)+".seg"))
	if err != nil {
		return nil, g, err
	}
	info, err := f.Stat()
	if err != nil {
		return f, g, err
	}
	if info.Size() != int64(g.Object.Bytes) {
		return f, g, fmt.Errorf("%s has %d bytes, its object %d", f.Name(), info.Size(), g.Object.Bytes)
	}
	return f, g, nil
}

// file returns the uploader's input for task i. An object name can be written only once, so each
// repetition uses different seqs.
func (u *uploads) file(f *os.File, i int) objstore.SegmentFile {
	g, turn := u.task(i), uint64(i/len(u.segments))<<40
	return objstore.SegmentFile{SegmentMetadata: objstore.SegmentMetadata{FirstSeq: g.FirstSeq + turn, LastSeq: g.LastSeq + turn,
		Entries: g.Entries, Root: g.Root, MetaOffset: int64(g.Object.MetaOffset), MinKey: g.MinKey, MaxKey: g.MaxKey},
		Bytes: f, Size: int64(g.Object.Bytes)}
}

func nameOf(f objstore.SegmentFile) string {
	return objstore.SegmentName(f.FirstSeq, f.LastSeq, f.Root)
}

// A step is a separately measured operation on each segment.
type step struct {
	name string
	do   func(ctx context.Context, s *s3store.Store, u *uploads, i int) error
}

// measureUploads runs each step for all tasks under its own prefix in the bucket, and then deletes
// the objects.
func (p plan) measureUploads(steps ...step) (out figures, err error) {
	ctx := context.Background()
	u, err := p.uploads(ctx)
	if err != nil {
		return nil, err
	}
	store, err := p.Bucket.open(p.Phase, nil)
	if err != nil {
		return nil, err
	}
	tuneGC(64<<20, 64<<20)
	stop, err := p.profile()
	if err != nil {
		return nil, err
	}
	for _, x := range steps {
		before, err := measure.MemoryMiB(os.Getpid(), measure.Resident)
		if err != nil {
			return nil, err
		}
		peak, began := measure.WatchMemory(measure.Resident, 5*time.Millisecond), time.Now()
		err = measure.Together(p.Files, u.tasks, func(i int) error { return x.do(ctx, store, &u, i) })
		out.rate(x.name, u.bytes, time.Since(began))
		out.add(x.name+": memory grew by, MiB", max(0, peak()-before))
		if err != nil {
			return nil, err
		}
	}
	return out, errors.Join(stop(), removeAll(ctx, store), store.Close())
}

func removeAll(ctx context.Context, s *s3store.Store) error {
	for {
		page, err := s.List(ctx, "", "", 0)
		if err != nil || len(page.Objects) == 0 {
			return err
		}
		for _, o := range page.Objects {
			if err := s.Delete(ctx, o.Key); err != nil {
				return err
			}
		}
	}
}

// runUpload measures the node's uploader, which hashes, uploads and reads back.
func runUpload(p plan) (figures, error) {
	return p.measureUploads(step{"upload, hashed and read back", func(ctx context.Context, s *s3store.Store, u *uploads, i int) error {
		return u.upload(ctx, s, i, true, nil)
	}})
}

// runDaemon is like runUpload, but first verifies the file against the segment root, as the daemon
// does.
func runDaemon(p plan) (figures, error) {
	return p.measureUploads(step{"upload, verified, hashed and read back",
		func(ctx context.Context, s *s3store.Store, u *uploads, i int) error {
			return u.upload(ctx, s, i, true, verify)
		}})
}

func (u *uploads) upload(ctx context.Context, s *s3store.Store, i int, make bool,
	before func(context.Context, *os.File, manifest.Segment) error) error {
	f, g, err := u.open(i)
	if err != nil {
		return err
	}
	defer f.Close()
	if before != nil {
		if err := before(ctx, f, g); err != nil {
			return err
		}
	}
	file := u.file(f, i)
	if !make {
		file.SHA256 = (*[32]byte)(&g.Object.SHA256)
	}
	_, made, err := objstore.NewUploader(s, objstore.UploaderOptions{}).Upload(ctx, file)
	if err != nil {
		return err
	}
	if made != make {
		return fmt.Errorf("unexpected upload result: made = %v", made)
	}
	return nil
}

// runPut measures hashing and uploading, and then separately the uploader's read-back of the
// existing object.
func runPut(p plan) (figures, error) {
	return p.measureUploads(step{"upload: hash and put", func(ctx context.Context, s *s3store.Store, u *uploads, i int) error {
		f, g, err := u.open(i)
		if err != nil {
			return err
		}
		defer f.Close()
		body, err := objstore.NewBody(f, int64(g.Object.Bytes))
		if err != nil {
			return err
		}
		file := u.file(f, i)
		_, err = s.Put(ctx, nameOf(file), body, objstore.PutOptions{Metadata: file.Metadata(), Sealed: true})
		return err
	}}, step{"upload: read back", func(ctx context.Context, s *s3store.Store, u *uploads, i int) error {
		return u.upload(ctx, s, i, false, nil)
	}})
}

func verify(ctx context.Context, f *os.File, g manifest.Segment) error {
	file, err := vfs.NewOS().Open(f.Name())
	if err != nil {
		return err
	}
	defer file.Close()
	src, err := segfile.NewFileSource(f.Name(), file)
	if err != nil {
		return err
	}
	table, err := sstable.Open(src, sstable.Options{ResidentBytes: -1})
	if err != nil {
		return err
	}
	if table.Info().Root != g.Root {
		return errors.New("another root")
	}
	return table.Verify(ctx, nil)
}

// runTransferManager measures the SDK's transfer manager with its defaults: 8 MiB parts, five at a
// time per file, and CRC32.
func runTransferManager(p plan) (figures, error) {
	return p.transferManager("upload: the SDK's transfer manager", "")
}

// runTransferManagerSHA256 is like runTransferManager, but sends the same SHA-256 checksums as the
// uploader.
func runTransferManagerSHA256(p plan) (figures, error) {
	return p.transferManager("upload: the SDK's transfer manager with SHA-256", types.ChecksumAlgorithmSha256)
}

func (p plan) transferManager(name string, sum types.ChecksumAlgorithm) (figures, error) {
	client := s3.New(s3.Options{Region: p.Bucket.Region, UsePathStyle: true, BaseEndpoint: aws.String(p.Bucket.Endpoint),
		Credentials: credentials.NewStaticCredentialsProvider(p.Bucket.AccessKey, p.Bucket.SecretKey, "")})
	manager := transfermanager.New(client, func(o *transfermanager.Options) {
		o.ChecksumAlgorithm = cmp.Or(sum, o.ChecksumAlgorithm)
	})
	return p.measureUploads(step{name, func(ctx context.Context, _ *s3store.Store, u *uploads, i int) error {
		f, _, err := u.open(i)
		if err != nil {
			return err
		}
		defer f.Close()
		_, err = manager.UploadObject(ctx, &transfermanager.UploadObjectInput{Bucket: aws.String(p.Bucket.Name), Body: f,
			Key: aws.String(p.Phase + "/" + nameOf(u.file(f, i)))})
		return err
	}})
}
