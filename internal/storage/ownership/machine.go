package ownership

import (
	"crypto/sha256"
	"fmt"
	"strings"
)

// maxAdapters limits the homes of one member.
const maxAdapters = 4

// Machine identifies where a member runs. An empty field matches nothing.
type Machine struct {
	// Place identifies the host and the data directory. It survives a reboot, so an image of the
	// whole machine may have it too. It counts only for a store that such an image would include.
	Place string `json:"place,omitempty"`
	// Boot identifies the data directory within one run of the kernel. Only one process at a time
	// can lock that directory, so an equal Boot proves that the record's writer has ended.
	Boot string `json:"boot,omitempty"`
}

// A Mark is the digest of something that identifies a cluster. A backup location is not renewed, so
// it records its owner's marks instead.
type Mark string

func markOf(parts ...string) Mark {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\n")))
	return Mark(fmt.Sprintf("%x", sum[:12]))
}

// PlaceMark returns the mark of Machine.Place, or "" if that is unknown.
func (h *Host) PlaceMark() Mark {
	if h.Machine.Place == "" {
		return ""
	}
	return markOf("place", h.Machine.Place)
}

// Homes returns the marks of Machine.Place on each of the machine's network adapters. They survive a
// reboot, but a machine that is made from an image has other adapters. They prove nothing, since an
// isolated copy can have the same ones.
func (h *Host) Homes() (homes []Mark) {
	if h.Machine.Place == "" {
		return nil
	}
	for _, address := range h.Adapters[:min(len(h.Adapters), maxAdapters)] {
		homes = append(homes, markOf("home", h.Machine.Place, address))
	}
	if homes == nil {
		return []Mark{h.PlaceMark()}
	}
	return homes
}

// Marks returns marks that no copy of this cluster can have. store, unless it is empty, names a store
// that the cluster owns without keeping a former owner's data.
func (h *Host) Marks(store string) (marks []Mark) {
	if h.Machine.Boot != "" {
		marks = append(marks, markOf("boot", h.ClusterID, h.Machine.Boot))
	}
	if store != "" {
		kernel := ""
		if h.IsOnDataDisk(store) { // an image of the machine has a store of the same name
			kernel, _, _ = strings.Cut(h.Machine.Boot, ":")
		}
		marks = append(marks, markOf("store", store, kernel))
	}
	return marks
}
