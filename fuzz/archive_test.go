package fuzz

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
)

// archiveFiles holds the objects of an archive, split according to
// docs/reference/format/archive.md: the manifest into its pieces, and each text object as one
// piece. Segments and tiles stay whole.
type archiveFiles struct {
	manifestFile
	others []image
	was    archive.Latest
}

var validArchive = sync.OnceValue(func() []image {
	files, err := publish(validLedger())
	if err != nil {
		panic(err)
	}
	return files
})

// publish archives a ledger as its leader would, and returns the objects by name.
func publish(w *wholeLedger) (files []image, err error) {
	ctx, store := context.Background(), objstore.NewMem(objstore.MemOptions{})
	l, err := w.open(w.state.Encode())
	if err != nil {
		return nil, err
	}
	defer l.Close()
	state := *w.state
	state.Segments = slices.Clone(state.Segments)
	for i := range state.Segments {
		g := &state.Segments[i]
		file := w.segments[tlog.SegmentID(g.FirstSeq, g.LastSeq)]
		meta := u64(file[len(file)-footerBytes+24:])
		o, _, err := objstore.NewUploader(store, objstore.UploaderOptions{}).Upload(ctx, objstore.SegmentFile{Bytes: bytes.NewReader(file),
			Size: int64(len(file)), SegmentMetadata: objstore.SegmentMetadata{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq, Entries: g.Entries,
				Root: g.Root, MetaOffset: int64(meta), MinKey: g.MinKey, MaxKey: g.MaxKey}})
		if err != nil {
			return nil, err
		}
		g.Tier, g.Object = manifest.Cold, manifest.Object{Name: o.Name, Bytes: g.Bytes, SHA256: merkle.Hash(o.SHA256), MetaOffset: meta}
	}
	id := archive.Identity{LedgerID: clusterID, Origin: ledger.DefaultOrigin(clusterID)}
	if err := archive.Claim(ctx, store, id); err != nil {
		return nil, err
	}
	c := tlog.Checkpoint{Origin: id.Origin, Size: state.TreeSize, Root: w.root}
	text, err := c.Text()
	if err != nil {
		return nil, err
	}
	if err := archive.Publish(ctx, store, archive.Publication{Identity: id, Cluster: clusterID, State: &state, Checkpoint: []byte(text),
		Tree: l, Parallel: 1}); err != nil {
		return nil, err
	}
	page, err := store.List(ctx, "", "", 0)
	for _, o := range page.Objects {
		b, _, err := objstore.ReadAll(ctx, store, o.Key, 1<<20)
		if err != nil {
			return nil, err
		}
		files = append(files, image{name: o.Key, data: b})
	}
	return files, err
}

func takeArchiveApart(files []image) (*archiveFiles, error) {
	a := &archiveFiles{}
	for _, f := range files {
		switch {
		case strings.HasPrefix(f.name, "manifests/"):
			state, err := manifest.Decode(f.data)
			if err != nil {
				return nil, err
			}
			a.was.Manifest, a.was.ManifestBytes, a.was.ManifestSHA256 = f.name, uint64(len(f.data)), sha256.Sum256(f.data)
			a.parts = append(a.parts, takeManifestApart(state).parts...)
		case strings.HasPrefix(f.name, "segments/"), strings.HasPrefix(f.name, "tiles/"):
			a.others = append(a.others, image{name: f.name, data: bytes.Clone(f.data)})
		default:
			a.parts = append(a.parts, piece{kind: f.name, body: bytes.Clone(f.data), fields: textFields})
		}
	}
	return a, nil
}

var textValue = regexp.MustCompile(`(?m)^(?:  "(\w+)": )?"?(.*?)"?,?$`)

// textFields returns the values of a JSON object, or the lines of a checkpoint.
func textFields(b []byte) (fields []field) {
	for i, at := range textValue.FindAllSubmatchIndex(b, -1) {
		f := field{name: "line", at: at[4], size: at[5] - at[4], as: octets, row: i + 1}
		if at[2] >= 0 {
			f.name = string(b[at[2]:at[3]])
		}
		if _, err := strconv.ParseUint(string(b[at[4]:at[5]]), 10, 64); err == nil {
			f.as = decimal
		}
		fields = append(fields, f)
	}
	return fields
}

// join returns the objects, the manifest first.
func (a *archiveFiles) join() []image {
	files := a.manifestFile.join()
	for i := range a.parts {
		if p := &a.parts[i]; !slices.ContainsFunc(manifestLists, func(l manifestList) bool { return l.kind == p.kind }) {
			files = append(files, image{name: p.kind, data: bytes.Clone(p.body)})
		}
	}
	return append(files, a.others...)
}

// seal fixes the manifest's checksum, and makes latest refer to the edited manifest by size and
// hash. It names the manifest and the checkpoint after the size in latest.
func (a *archiveFiles) seal(files []image) {
	a.manifestFile.seal(files[:1])
	sum := merkle.Hash(sha256.Sum256(files[0].data))
	files[0].name = a.was.Manifest
	for i := range files {
		if files[i].name != "latest" {
			continue
		}
		var claimed struct {
			Size uint64 `json:"tree_size"`
		}
		_ = json.Unmarshal(files[i].data, &claimed) // Invalid JSON is tested as it is.
		files[0].name = objstore.ManifestName(claimed.Size, sum)
		files[i].data = []byte(strings.NewReplacer(a.was.Manifest, files[0].name,
			hex.EncodeToString(a.was.ManifestSHA256[:]), sum.String(),
			`"manifest_bytes": `+strconv.FormatUint(a.was.ManifestBytes, 10), `"manifest_bytes": `+strconv.Itoa(len(files[0].data)),
		).Replace(string(files[i].data)))
		for k := range files {
			if strings.HasPrefix(files[k].name, "checkpoints/") {
				files[k].name = objstore.CheckpointNameAt(claimed.Size)
			}
		}
	}
}
