package objstore

import (
	"encoding/hex"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// Layout of a ledger's objects, relative to the store's prefix:
//
//	ledger.json                             ledger identity; immutable
//	segments/<id>-<root, 16 hex>.seg        unmodified segment files; immutable
//	segments/<id>-<root, 16 hex>.<n>.seg    alternate names, if the earlier ones are taken
//	tiles/<path of tlog-tiles>              ledger tree tiles; immutable
//	manifests/<size, 20 digits>-<SHA-256, 16 hex>.manifest
//	                                        archive states; immutable
//	checkpoints/<size, 20 digits>           checkpoints; immutable
//	checkpoint                              newest checkpoint; mutable
//	latest                                  name of the newest manifest; mutable
//	time                                    signed time, if the ledger has regions; mutable
//	owner                                   the cluster that may change the store; mutable
//	recoveries/<cluster>-<node>             the recovery of a former cluster's member; mutable
//	scratch/…                               probes of the store; Sweep removes those that are left
const (
	LedgerName     = "ledger.json"
	CheckpointName = "checkpoint"
	LatestName     = "latest"
	TimeName       = "time"
	OwnerName      = "owner"

	SegmentPrefix    = "segments/"
	TilePrefix       = "tiles/"
	ManifestPrefix   = "manifests/"
	CheckpointPrefix = "checkpoints/"
	RecoveryPrefix   = "recoveries/"
	ScratchPrefix    = "scratch/"

	segmentSuffix  = ".seg"
	manifestSuffix = ".manifest"
	rootDigits     = 16
	numberDigits   = 20 // digits of the largest uint64, so that names sort numerically
)

// probeName matches the names that this and earlier versions use under ScratchPrefix. The names with a
// further slash are those of Preflight and ProbeParts, whose callers choose the first part.
var probeName = regexp.MustCompile(`^` + ScratchPrefix +
	`(rewind|take-over|(clock|mend)-[^/]+|(node-\d+-[0-9a-f]{16}|(init-)?[A-Z2-7]{26,})/[^/]+)$`)

// SegmentName returns the object name for the segment with the given entries and root. Files with
// the same entries may differ in their bytes, and the first one uploaded wins.
func SegmentName(firstSeq, lastSeq uint64, root merkle.Hash) string {
	return SegmentNameN(firstSeq, lastSeq, root, 0)
}

// MaxSegmentNames is the number of names available to one segment.
const MaxSegmentNames = 10

// SegmentNameN returns the segment's nth name, for n < MaxSegmentNames. Name 0 is SegmentName. A
// later name is used only if every earlier name is occupied by a wrong object that cannot be
// replaced.
func SegmentNameN(firstSeq, lastSeq uint64, root merkle.Hash, n int) string {
	p := ParsedSegment{FirstSeq: firstSeq, LastSeq: lastSeq, Root: [rootDigits / 2]byte(root[:rootDigits/2]), N: n}
	return p.name()
}

func (p ParsedSegment) name() string {
	name := SegmentPrefix + tlog.SegmentID(p.FirstSeq, p.LastSeq) + "-" + hex.EncodeToString(p.Root[:])
	if p.N > 0 {
		name += "." + strconv.Itoa(p.N)
	}
	return name + segmentSuffix
}

// First returns name 0 of the same segment.
func (p ParsedSegment) First() string {
	p.N = 0
	return p.name()
}

// ParsedSegment is a parsed segment object name.
type ParsedSegment struct {
	FirstSeq, LastSeq uint64
	Root              [rootDigits / 2]byte // prefix of the root hash
	N                 int                  // name number; see SegmentNameN
}

// ParseSegmentName is the inverse of SegmentNameN. It returns ErrInvalid for any other name.
func ParseSegmentName(name string) (p ParsedSegment, err error) {
	rest, ok1 := strings.CutPrefix(name, SegmentPrefix)
	rest, ok2 := strings.CutSuffix(rest, segmentSuffix)
	if plain, digit, numbered := strings.Cut(rest, "."); numbered {
		if len(digit) != 1 || digit[0] < '1' || digit[0] > '9' {
			return p, invalidNameError("segment", name)
		}
		rest, p.N = plain, int(digit[0]-'0')
	}
	at := len(rest) - rootDigits - 1
	if !ok1 || !ok2 || at < 0 || rest[at] != '-' || strings.ToLower(rest[at:]) != rest[at:] {
		return ParsedSegment{}, invalidNameError("segment", name)
	}
	if p.FirstSeq, p.LastSeq, err = tlog.ParseSegmentID(rest[:at]); err != nil {
		return ParsedSegment{}, invalidNameError("segment", name)
	}
	if _, err = hex.Decode(p.Root[:], []byte(rest[at+1:])); err != nil {
		return ParsedSegment{}, invalidNameError("segment", name)
	}
	return p, nil
}

// RecoveryName returns the name of the object that tells the members of a cluster that one of them
// has been recovered without them.
func RecoveryName(cluster string, nodeID uint64) string {
	return fmt.Sprintf("%s%s-%d", RecoveryPrefix, cluster, nodeID)
}

// TileName returns the object name of a ledger tree tile.
func TileName(t merkle.Tile) string { return TilePrefix + t.Path() }

// ParseTileName is the inverse of TileName. It returns ErrInvalid for any other name.
func ParseTileName(name string) (merkle.Tile, error) {
	rest, ok := strings.CutPrefix(name, TilePrefix)
	t, err := merkle.ParseTilePath(rest)
	if !ok || err != nil {
		return merkle.Tile{}, invalidNameError("tile", name)
	}
	return t, nil
}

// ManifestName returns the object name of the manifest with the given tree size and SHA-256. The
// hash distinguishes manifests published at the same size. They can come from leaders at different
// stages of compaction, or from a cluster and its restored copy.
func ManifestName(treeSize uint64, sha256 merkle.Hash) string {
	return fmt.Sprintf("%s%0*d-%s%s", ManifestPrefix, numberDigits, treeSize, hex.EncodeToString(sha256[:rootDigits/2]),
		manifestSuffix)
}

// ParsedManifest is a parsed manifest object name.
type ParsedManifest struct {
	TreeSize uint64
	SHA256   [rootDigits / 2]byte // prefix of the hash
}

// ParseManifestName is the inverse of ManifestName. It returns ErrInvalid for any other name.
func ParseManifestName(name string) (p ParsedManifest, err error) {
	rest, ok := strings.CutSuffix(name, manifestSuffix)
	number, digits, ok2 := strings.Cut(rest, "-")
	if p.TreeSize, err = parseNumber(number, ManifestPrefix); err != nil || !ok || !ok2 || len(digits) != rootDigits ||
		strings.ToLower(digits) != digits {
		return ParsedManifest{}, invalidNameError("manifest", name)
	}
	if _, err = hex.Decode(p.SHA256[:], []byte(digits)); err != nil {
		return ParsedManifest{}, invalidNameError("manifest", name)
	}
	return p, nil
}

// CheckpointNameAt returns the object name of the checkpoint for a tree size.
func CheckpointNameAt(size uint64) string {
	return fmt.Sprintf("%s%0*d", CheckpointPrefix, numberDigits, size)
}

// ParseCheckpointName is the inverse of CheckpointNameAt. It returns ErrInvalid for any other name.
func ParseCheckpointName(name string) (size uint64, err error) {
	if size, err = parseNumber(name, CheckpointPrefix); err != nil {
		return 0, invalidNameError("checkpoint", name)
	}
	return size, nil
}

func parseNumber(name, prefix string) (uint64, error) {
	digits, ok := strings.CutPrefix(name, prefix)
	if !ok || len(digits) != numberDigits {
		return 0, strconv.ErrSyntax
	}
	return strconv.ParseUint(digits, 10, 64) // rejects signs and, in base 10, underscores
}

func invalidNameError(what, name string) error {
	return fmt.Errorf("%w: %.80q is not a valid %s name", ErrInvalid, name, what)
}
