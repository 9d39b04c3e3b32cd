package memtable

// names interns content types and principals, for one writer and many readers.
type names struct {
	list slab[string]
	byID map[string]uint32 // writer only
	long uint32            // the last name over maxSharedName; writer only
	cost int64             // bytes added since takeCost; writer only
}

const (
	// nameBytes is the memory overhead per name.
	nameBytes = 64
	// maxSharedName is the length above which a name is not looked up in the map, but only compared
	// with the previous long name. The content types of an encrypted value and of a balance with a
	// commitment exceed this length and never repeat, so a map would only cost time.
	maxSharedName = 80
)

func (n *names) init() {
	n.byID = make(map[string]uint32)
	n.list.add() // number 0 is the empty name
}

// internName returns a name's number, adding the name if it is new.
func (n *names) internName(s string) uint32 {
	if s == "" {
		return 0
	}
	if len(s) > maxSharedName {
		if s != n.name(n.long) {
			n.long = n.add(s)
		}
		return n.long
	}
	id, ok := n.byID[s]
	if !ok {
		id = n.add(s)
		n.byID[s] = id
	}
	return id
}

func (n *names) add(s string) uint32 {
	id, place := n.list.add()
	*place = s
	n.cost += int64(len(s)) + nameBytes
	return id
}

// takeCost returns the memory used by the names added since the last call.
func (n *names) takeCost() int64 {
	cost := n.cost
	n.cost = 0
	return cost
}

func (n *names) name(id uint32) string {
	if id == 0 {
		return ""
	}
	return *n.list.at(id)
}
