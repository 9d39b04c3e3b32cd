package merkle

import (
	"fmt"
	"math/bits"
	"strconv"
	"strings"
)

// Tile geometry of C2SP tlog-tiles.
const (
	// TileHeight is the number of tree levels in a tile.
	TileHeight = 8
	// TileWidth is the number of hashes in a full tile, and of entries in a full entry bundle.
	TileWidth = 1 << TileHeight
	// EntryBundle is the Tile.Level of the entry bundles that accompany the level 0 tiles.
	EntryBundle = -1
)

// maxTileLevel is the highest level that tlog-tiles allows in a path. Trees of fewer than 2^64
// leaves end at level 7.
const maxTileLevel = 63

// A Tile identifies the hashes [Index*256, Index*256+Width) of tree level Level*8. Width is 256 for
// a full tile and 1 to 255 for a partial one.
type Tile struct {
	Level int // 0 to 63, or EntryBundle
	Index uint64
	Width int
}

// TileWidthAt returns the width of a tile in a tree with the given number of leaves. The width is
// 256 for a full tile, smaller for a partial tile at the right edge, and 0 for a tile past that
// edge.
func TileWidthAt(level int, index, size uint64) int {
	n := size >> (TileHeight * uint(max(level, 0)))
	full := n / TileWidth
	switch {
	case index < full:
		return TileWidth
	case index == full:
		return int(n % TileWidth)
	}
	return 0
}

// Path returns the tile's path relative to a log's prefix: tile/<L>/<N>[.p/<W>]. N is written in
// groups of three digits, all but the last prefixed with x.
func (t Tile) Path() string {
	level := "entries"
	if t.Level != EntryBundle {
		level = strconv.Itoa(t.Level)
	}
	index := fmt.Sprintf("%03d", t.Index%1000)
	for n := t.Index / 1000; n > 0; n /= 1000 {
		index = fmt.Sprintf("x%03d/%s", n%1000, index)
	}
	path := "tile/" + level + "/" + index
	if t.Width != TileWidth {
		path += ".p/" + strconv.Itoa(t.Width)
	}
	return path
}

// maxTilePath is the length of the longest path. Seven groups cover 2^64 tiles.
const maxTilePath = len("tile/entries/x018/x446/x744/x073/x709/x551/615.p/255")

// ParseTilePath parses a path in exactly the form that [Tile.Path] produces.
func ParseTilePath(path string) (Tile, error) {
	bad := fmt.Errorf("merkle: invalid tile path %.60q", path)
	rest, ok := strings.CutPrefix(path, "tile/")
	if !ok || len(path) > maxTilePath {
		return Tile{}, bad
	}
	level, index, ok := strings.Cut(rest, "/")
	if !ok {
		return Tile{}, bad
	}

	t := Tile{Level: EntryBundle, Width: TileWidth}
	if level != "entries" {
		n, err := strconv.ParseUint(level, 10, 8)
		if err != nil || n > maxTileLevel {
			return Tile{}, bad
		}
		t.Level = int(n)
	}

	// Only a partial tile has a width in its path, so that width is below TileWidth.
	index, width, partial := strings.Cut(index, ".p/")
	if partial {
		n, err := strconv.ParseUint(width, 10, 16)
		if err != nil || n == 0 || n >= TileWidth {
			return Tile{}, bad
		}
		t.Width = int(n)
	}

	// The index is written in groups of three digits. Seven groups can exceed 64 bits.
	for group := range strings.SplitSeq(index, "/") {
		n, err := strconv.ParseUint(strings.TrimPrefix(group, "x"), 10, 64)
		hi, lo := bits.Mul64(t.Index, 1000)
		sum, carry := bits.Add64(lo, n, 0)
		if err != nil || n > 999 || hi != 0 || carry != 0 {
			return Tile{}, bad
		}
		t.Index = sum
	}

	// The steps above tolerate a missing x and other padding. Each tile must have only one path.
	if t.Path() != path {
		return Tile{}, bad
	}
	return t, nil
}
