package memtable

// names keeps each content type and principal once, for one writer and many readers.
type names struct {
	list slab[string]
	byID map[string]uint32 // the writer's
	cost int64             // of names added since takeCost; the writer's
}

// nameBytes is what a name costs beside its bytes.
const nameBytes = 64

func (n *names) init() {
	n.byID = make(map[string]uint32)
	n.list.add() // the empty one
}

// number returns the number of a name, and adds it if it is new.
func (n *names) number(s string) uint32 {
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

// takeCost returns what the names added since the last call cost.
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
