package subject

import (
	"encoding/hex"
	"fmt"
	"path"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// The prefixes of the objects in a key store.
const (
	keyringPrefix = "keyring/"
	keysPrefix    = "subjects/"
	probesPrefix  = "probes/"
	sweptPrefix   = "swept/" // followed by the ID of a cluster that orders no longer bind
)

// subjectPrefix returns the prefix of a subject's objects. Two levels of directories keep the
// listings of a folder store short.
func subjectPrefix(id erasure.SubjectID) string {
	text := id.String()
	return keysPrefix + text[:1] + "/" + text[1:3] + "/" + text + "-"
}

func keyObject(id erasure.KeyID) string {
	return fmt.Sprintf("%s%08x-%x", subjectPrefix(id.Subject), id.Generation, id.Random)
}

// tombstoneObject names a tombstone: an empty object that marks a subject's keys as destroyed, up
// to and including a generation.
func tombstoneObject(id erasure.SubjectID, generation uint32) string {
	return fmt.Sprintf("%s%08x-erased", subjectPrefix(id), generation)
}

const orderSuffix = "-ordered"

// orderObject names an order: an empty object that marks a subject's keys as erased, up to and
// including a generation, while the store keeps some of them.
func orderObject(id erasure.SubjectID, generation uint32) string {
	return fmt.Sprintf("%s%08x%s", subjectPrefix(id), generation, orderSuffix)
}

// parseOrder reverses orderObject.
func parseOrder(object string) (id erasure.KeyID, ok bool) {
	if stem, isOrder := strings.CutSuffix(object, orderSuffix); isOrder {
		id, _, ok = parseObject(stem + "-erased")
	}
	return id, ok
}

// parseObject reverses keyObject and tombstoneObject.
func parseObject(object string) (id erasure.KeyID, isTombstone, ok bool) {
	parts := strings.Split(path.Base(object), "-")
	if len(parts) != 3 {
		return id, false, false
	}
	// Parse errors are ignored here, because an invalid part fails the comparison below.
	id.Subject, _ = erasure.ParseSubjectID(parts[0])
	generation, _ := strconv.ParseUint(parts[1], 16, 32)
	random, _ := hex.DecodeString(parts[2])
	id.Generation = uint32(generation)
	copy(id.Random[:], random)
	isTombstone = object == tombstoneObject(id.Subject, id.Generation)
	return id, isTombstone, generation > 0 && (isTombstone || object == keyObject(id))
}

// An inventory is what a key store has of one subject.
type inventory struct {
	subject    erasure.SubjectID
	keys       []erasure.KeyID // oldest generation first
	destroyed  uint32          // the generation of the newest tombstone
	superseded []uint32        // the generations of the other tombstones
	orders     []uint32        // their generations, oldest first

	failure   error // why keys has those of the ledger's values, and not those in the store
	isPartial bool  // after a failure: some entries could not be read
}

// add adds an object of the subject. Objects must be added in order.
func (v *inventory) add(id erasure.KeyID, isTombstone, isOrder bool) {
	switch {
	case isOrder:
		v.orders = append(v.orders, id.Generation)
	case isTombstone:
		if v.destroyed > 0 {
			v.superseded = append(v.superseded, v.destroyed)
		}
		v.destroyed = id.Generation
	default:
		v.keys = append(v.keys, id)
	}
}

// ordered returns the generation of the newest order, or 0.
func (v *inventory) ordered() uint32 {
	if len(v.orders) == 0 {
		return 0
	}
	return v.orders[len(v.orders)-1]
}

// liveGeneration returns the generation under which the subject's values are now written, unless a
// retention demands a later one.
func (v *inventory) liveGeneration(s erasure.Status, state *erasure.State) uint32 {
	generation := max(s.Erased, v.destroyed, state.LostThrough) + 1
	if len(v.keys) > 0 {
		generation = max(generation, v.keys[len(v.keys)-1].Generation)
	}
	return erasure.SkipReserved(generation)
}
