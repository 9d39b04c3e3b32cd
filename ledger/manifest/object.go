package manifest

import (
	"encoding/binary"
	"fmt"

	"github.com/scribe-ledger/scribe/merkle"
)

// An Object identifies the verified copy of a segment in the object store. The zero value means
// none. The object is a copy of one member's file. Other members' files may be encoded differently,
// but always have the same root.
type Object struct {
	Name       string      // relative to the store's prefix
	Bytes      uint64      // size of the object
	SHA256     merkle.Hash // hash of the whole object
	MetaOffset uint64      // start of the metadata tail, which extends to the end of the object
}

// Exists reports whether o refers to an object.
func (o *Object) Exists() bool { return o.Name != "" }

// Validate returns an error if o is invalid.
func (o *Object) Validate() error {
	switch {
	case !o.Exists() && *o != Object{}:
		return fmt.Errorf("manifest: an object of %d bytes has no name", o.Bytes)
	case len(o.Name) > MaxObjectNameBytes:
		return fmt.Errorf("manifest: object name of %d bytes exceeds the limit of %d", len(o.Name), MaxObjectNameBytes)
	case o.Exists() && (o.MetaOffset >= o.Bytes || o.Bytes > MaxObjectBytes):
		return fmt.Errorf("manifest: object %.80q has invalid size %d or metadata offset %d", o.Name, o.Bytes, o.MetaOffset)
	}
	return nil
}

// append encodes o's name and, if the object exists, its other fields.
func (o *Object) append(dst []byte) []byte {
	dst = appendBytes(dst, o.Name)
	if !o.Exists() {
		return dst
	}
	dst = binary.LittleEndian.AppendUint64(dst, o.Bytes)
	dst = append(dst, o.SHA256[:]...)
	return binary.LittleEndian.AppendUint64(dst, o.MetaOffset)
}

func (d *decoder) decodeObject() (o Object) {
	o.Name = d.string()
	if !o.Exists() {
		return Object{}
	}
	o.Bytes = d.LE64()
	d.Copy(o.SHA256[:])
	o.MetaOffset = d.LE64()
	return o
}
