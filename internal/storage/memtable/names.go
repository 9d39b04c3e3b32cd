package memtable

// names interns content types and principals, for one writer and many readers.
type names struct {
	list slab[string]
	byID map[string]uint32 // writer only
	cost int64             // bytes added since takeCost; writer only
}

// nameBytes is the memory overhead per name.
const nameBytes = 64

func (n *names) init() {
	n.byID = make(map[string]uint32)
	n.list.add() // number 0 is the empty name
}

// internName returns a name's number, adding the name if it is new.
func (n *names) internName(s string) uint32 {
	if s == "" {
		return 0
	}
	id, ok := n.byID[s]
	if !ok {
		var place *string
		id, place = n.list.add()
		*place = s
		n.byID[s] = id
		n.cost += int64(len(s)) + nameBytes
	}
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
