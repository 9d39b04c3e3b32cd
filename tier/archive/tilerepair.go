package archive

import (
	"context"
	"path"
	"strings"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

const (
	// tilesPerFolder is the number of tile indexes that share a folder in C2SP tlog-tiles.
	tilesPerFolder = 1000
	// maxIntactFolders limits the requests of one TileRepair.Run on an intact archive.
	maxIntactFolders = 16
)

// A TileRepair uploads the tiles of a published tree that the store has lost.
type TileRepair struct {
	Tree  HashReader
	Size  uint64         // the published size
	Retry objstore.Retry // per request
}

// Run lists folders of tiles, uploads the missing tiles, and returns their number. A large tree takes
// several calls: Run stops after 16 intact folders, and cursor, which starts at 0, records where the
// next call continues. The caller must own the archive, and Tree must extend the published tree.
func (r TileRepair) Run(ctx context.Context, s objstore.Store, cursor *int) (written int, err error) {
	folders := tileFolders(r.Size)
	intact := 0
	for range folders {
		n, err := r.repairFolder(ctx, s, folders[*cursor%len(folders)])
		written += n
		if err != nil {
			return written, err
		}
		*cursor = (*cursor + 1) % len(folders)
		if n == 0 {
			intact++
		}
		if intact == maxIntactFolders {
			break
		}
	}
	return written, nil
}

// tileFolders returns the position of the first tile in each folder of a tree.
func tileFolders(size uint64) (firsts []merkle.Tile) {
	for level := 0; size>>(merkle.TileHeight*level) > 0; level++ {
		hashes := size >> (merkle.TileHeight * level)
		for i := uint64(0); i*merkle.TileWidth < hashes; i += tilesPerFolder {
			firsts = append(firsts, merkle.Tile{Level: level, Index: i, Width: merkle.TileWidth})
		}
	}
	return firsts
}

func (r TileRepair) repairFolder(ctx context.Context, s objstore.Store, first merkle.Tile) (written int, err error) {
	var listed map[string]bool
	err = r.Retry.Do(ctx, func(ctx context.Context) (err error) {
		listed, err = listTileFolder(ctx, s, path.Dir(objstore.TileName(first))+"/")
		return err
	})
	if err != nil {
		return 0, storeError(s, "list tiles", err)
	}
	w := &publisher{store: s, p: Publication{Tree: r.Tree, Retry: r.Retry}}
	hashes := r.Size >> (merkle.TileHeight * first.Level)
	for i := first.Index; i < first.Index+tilesPerFolder && i*merkle.TileWidth < hashes; i++ {
		tile := merkle.Tile{Level: first.Level, Index: i, Width: merkle.TileWidthAt(first.Level, i, r.Size)}
		name := objstore.TileName(tile)
		if listed[name] {
			continue
		}
		content, err := w.encodeTile(tile)
		if err != nil {
			return written, err
		}
		if err := w.putOnce(ctx, name, content); err != nil {
			return written, err
		}
		written++
	}
	return written, nil
}

// listTileFolder returns the names of a folder's own tiles.
func listTileFolder(ctx context.Context, s objstore.Store, folder string) (map[string]bool, error) {
	names := make(map[string]bool)
	for page, err := range objstore.Pages(ctx, s, folder, "") {
		if err != nil {
			return nil, err
		}
		for _, o := range page.Objects {
			if strings.HasPrefix(o.Key, folder+"x") { // the folders of later tiles are listed last
				return names, nil
			}
			names[o.Key] = true
		}
	}
	return names, nil
}
