package merkle

// A page is the part of a tree between one node of PageLevel and the hashes of its leaf tiles. An
// Upper over those hashes holds a page. A large tree keeps only the roots of old pages in memory.
const (
	// PageLevel is the level of a page's root.
	PageLevel = 2 * TileHeight
	// PageLeaves is the number of leaves below a complete page.
	PageLeaves = 1 << PageLevel
	// PageBytes is the memory of a complete page, rounded up.
	PageBytes = 12 << 10
)

// An UpperReader supplies the complete nodes at levels >= TileHeight, as an Upper does.
type UpperReader interface {
	// Node returns a node, or ErrRange if the tree has no such node.
	Node(level uint, index uint64) (Hash, error)
}

// LocateInPage returns the page of a node, and the node's index within that page. The level must be
// below PageLevel.
func LocateInPage(level uint, index uint64) (page, within uint64) {
	height := PageLevel - level
	return index >> height, index & (1<<height - 1)
}

// PageRoot returns the root of u's first page, or the zero Hash if that page is incomplete.
func (u *Upper) PageRoot() Hash {
	root, _ := u.Node(PageLevel, 0)
	return root
}
