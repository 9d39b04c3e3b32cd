package raft

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Membership encoding, used as the Data of an EntryMembers. All integers are big-endian. See
// docs/reference/format/raft-message.md.
//
//	version       1
//	level         2, since version 3
//	members       1
//	for each member, by ascending id:
//	  id          8
//	  instance    8, since version 2
//	  role        1
//	  raft addr   1 length, bytes
//	  http addr   1 length, bytes
//	  region      1 length, bytes; version 4 only
//	removed       1, since version 2
//	for each removed member, oldest first:
//	  id          8
//	  instance    8
//
// The encoder uses the lowest version that can represent the membership: 2 by default, 3 if the
// level is nonzero, and 4 if a member has a region. Version 1 is no longer written, but is still
// read from the logs and manifests of single-node ledgers.
const (
	membershipVersion        = 2
	membershipVersionLevel   = 3
	membershipVersionRegions = 4
	membershipVersionOld     = 1
)

var errMembership = errors.New("raft: malformed membership")

func (m Membership) encodingVersion() byte {
	switch {
	case m.HasRegions():
		return membershipVersionRegions
	case m.Level != 0:
		return membershipVersionLevel
	}
	return membershipVersion
}

// AppendMembership appends the encoding of m to b. m must be valid.
func AppendMembership(b []byte, m Membership) []byte {
	version := m.encodingVersion()
	b = append(b, version)
	if version >= membershipVersionLevel {
		b = binary.BigEndian.AppendUint16(b, m.Level)
	}
	b = append(b, byte(len(m.Members)))
	for _, mb := range m.Members {
		b = binary.BigEndian.AppendUint64(b, mb.ID)
		b = binary.BigEndian.AppendUint64(b, mb.Instance)
		b = append(b, byte(mb.Role), byte(len(mb.RaftAddr)))
		b = append(b, mb.RaftAddr...)
		b = append(b, byte(len(mb.HTTPAddr)))
		b = append(b, mb.HTTPAddr...)
		if version >= membershipVersionRegions {
			b = append(append(b, byte(len(mb.Region))), mb.Region...)
		}
	}
	b = append(b, byte(len(m.Removed)))
	for _, d := range m.Removed {
		b = binary.BigEndian.AppendUint64(b, d.ID)
		b = binary.BigEndian.AppendUint64(b, d.Instance)
	}
	return b
}

// ParseMembership decodes and validates the membership that occupies all of b.
func ParseMembership(b []byte) (Membership, error) {
	if len(b) < 2 || b[0] < membershipVersionOld || b[0] > membershipVersionRegions {
		return Membership{}, fmt.Errorf("%w: bad header", errMembership)
	}
	version, r := b[0], fieldReader{b: b[1:]}
	var m Membership
	if version >= membershipVersionLevel {
		m.Level = binary.BigEndian.Uint16(r.readBytes(2))
	}
	n := r.readByte()
	if n > MaxMembers {
		return Membership{}, fmt.Errorf("%w: %d members", errMembership, n)
	}
	for range n {
		mb := Member{ID: r.readUint64()}
		if version > membershipVersionOld {
			mb.Instance = r.readUint64()
		}
		mb.Role = MemberRole(r.readByte())
		mb.RaftAddr, mb.HTTPAddr = r.readString(), r.readString()
		if version >= membershipVersionRegions {
			mb.Region = r.readString()
		}
		m.Members = append(m.Members, mb)
	}
	if version > membershipVersionOld {
		for range r.readByte() {
			m.Removed = append(m.Removed, RemovedMember{ID: r.readUint64(), Instance: r.readUint64()})
		}
	}
	switch {
	case r.short:
		return Membership{}, fmt.Errorf("%w: truncated", errMembership)
	case len(r.b) > 0:
		return Membership{}, fmt.Errorf("%w: %d trailing bytes", errMembership, len(r.b))
	case version > m.encodingVersion():
		return Membership{}, fmt.Errorf("%w: version %d is higher than the contents require", errMembership, version)
	}
	if err := m.Validate(); err != nil {
		return Membership{}, err
	}
	return m, nil
}

// A fieldReader consumes fields from the front of b. Once the input runs out, short is set and all
// further fields are zero.
type fieldReader struct {
	b     []byte
	short bool
}

func (r *fieldReader) readBytes(n int) []byte {
	r.short = r.short || n > len(r.b)
	if r.short {
		return make([]byte, n)
	}
	out := r.b[:n]
	r.b = r.b[n:]
	return out
}

func (r *fieldReader) readByte() byte     { return r.readBytes(1)[0] }
func (r *fieldReader) readUint64() uint64 { return binary.BigEndian.Uint64(r.readBytes(8)) }
func (r *fieldReader) readString() string { return string(r.readBytes(int(r.readByte()))) }
