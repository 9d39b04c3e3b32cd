package node

import "slices"

const (
	// dedupWindowSize is how many batches can overtake an older batch. Beyond that, the older batch
	// cannot be distinguished from a duplicate.
	dedupWindowSize = 1024
	// maxIncarnations limits the incarnations of one node that are tracked within a term. The one
	// that was seen first is evicted first.
	maxIncarnations = 64
	// maxSenders limits the nodes that are tracked. It exceeds the maximum cluster size, because
	// members can join and leave within a term.
	maxSenders = 4096
)

// dedupWindows records the batches that this node has received as the leader of one term. A batch
// that the network delivers twice is therefore neither proposed twice nor rejected after it was
// proposed. Batches for any other term are dropped, including a term in which an earlier
// incarnation of this node may have been the leader.
//
// Each incarnation of a sender has its own window, because incarnations have no known order. A
// batch sent before a restart may arrive after the first batch of the next incarnation.
type dedupWindows struct {
	term uint64
	// One window per incarnation of each node, in order of first contact.
	nodes map[uint64][]*dedupWindow
}

// A dedupWindow records the batches received from one incarnation of a sender.
type dedupWindow struct {
	incarnation uint64
	highest     uint64 // the highest ID received
	// Bit id%dedupWindowSize, for IDs in (highest-dedupWindowSize, highest].
	seen [dedupWindowSize / 64]uint64
}

// reset starts a new term and forgets the batches of earlier terms.
func (w *dedupWindows) reset(term uint64) {
	*w = dedupWindows{term: term, nodes: make(map[uint64][]*dedupWindow)}
}

// markReceived records a batch and reports whether it is certain to be new. The caller must drop a
// batch that may be a duplicate.
func (w *dedupWindows) markReceived(from, incarnation, id uint64) bool {
	windows := w.nodes[from]
	if i := slices.IndexFunc(windows, func(o *dedupWindow) bool { return o.incarnation == incarnation }); i >= 0 {
		return windows[i].mark(id)
	}
	if windows == nil && len(w.nodes) >= maxSenders {
		return false
	}
	if len(windows) == maxIncarnations {
		windows = slices.Delete(windows, 0, 1)
	}
	o := &dedupWindow{incarnation: incarnation}
	w.nodes[from] = append(windows, o)
	return o.mark(id)
}

// mark records id and reports whether it is certain to be new.
func (o *dedupWindow) mark(id uint64) bool {
	switch {
	case id > o.highest:
		for i := max(o.highest+1, id-min(id, dedupWindowSize-1)); i < id; i++ {
			o.clear(i)
		}
		o.highest = id
	case o.highest-id >= dedupWindowSize, o.has(id):
		return false
	}
	o.seen[id%dedupWindowSize/64] |= 1 << (id % 64)
	return true
}

func (o *dedupWindow) has(id uint64) bool { return o.seen[id%dedupWindowSize/64]&(1<<(id%64)) != 0 }

func (o *dedupWindow) clear(id uint64) { o.seen[id%dedupWindowSize/64] &^= 1 << (id % 64) }
