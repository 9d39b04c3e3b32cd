package raft

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// A membership, which is the Data of an EntryMembers (docs/reference/format/raft-message.md), all numbers big-endian:
//
//	version       1
//	level         2, from version 3 on
//	members       1
//	then each, by ascending id:
//	  id          8
//	  instance    8, not in version 1
//	  role        1
//	  raft addr   1 length, bytes
//	  http addr   1 length, bytes
//	  region      1 length, bytes; in version 4 only
//	removed       1, not in version 1
//	then each, in the order of leaving:
//	  id          8
//	  instance    8
//
// The lowest version from 2 on that holds the membership is written: 3 where the level is not 0, 4 where a member has a region.
// Version 1 is read, in the logs and manifests of one-node ledgers, and no longer written.
const (
	membershipVersion        = 2
	membershipVersionLevel   = 3
	membershipVersionRegions = 4
	membershipVersionOld     = 1
)

var errMembership = errors.New("raft: malformed membership")

func (m Membership) version() byte {
	switch {
	case m.HasRegions():
		return membershipVersionRegions
	case m.Level != 0:
		return membershipVersionLevel
	}
	return membershipVersion
}

// AppendMembership appends the encoding of m, which is valid, to b.
func AppendMembership(b []byte, m Membership) []byte {
	version := m.version()
	if b = append(b, version); version >= membershipVersionLevel {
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

// ParseMembership reads one valid membership that fills b.
func ParseMembership(b []byte) (Membership, error) {
	if len(b) < 2 || b[0] < membershipVersionOld || b[0] > membershipVersionRegions {
		return Membership{}, fmt.Errorf("%w: bad header", errMembership)
	}
	version, r := b[0], fieldReader{b: b[1:]}
	var m Membership
	if version >= membershipVersionLevel {
		m.Level = binary.BigEndian.Uint16(r.take(2))
	}
	n := r.byte()
	if n > MaxMembers {
		return Membership{}, fmt.Errorf("%w: %d members", errMembership, n)
	}
	for range n {
		mb := Member{ID: r.uint64()}
		if version > membershipVersionOld {
			mb.Instance = r.uint64()
		}
		mb.Role = MemberRole(r.byte())
		mb.RaftAddr, mb.HTTPAddr = r.text(), r.text()
		if version >= membershipVersionRegions {
			mb.Region = r.text()
		}
		m.Members = append(m.Members, mb)
	}
	if version > membershipVersionOld {
		for range r.byte() {
			m.Removed = append(m.Removed, Departed{ID: r.uint64(), Instance: r.uint64()})
		}
	}
	switch {
	case r.short:
		return Membership{}, fmt.Errorf("%w: cut off", errMembership)
	case len(r.b) > 0:
		return Membership{}, fmt.Errorf("%w: %d bytes after the end", errMembership, len(r.b))
	case version > m.version():
		return Membership{}, fmt.Errorf("%w: version %d holds nothing that needs it", errMembership, version)
	}
	if err := m.Validate(); err != nil {
		return Membership{}, err
	}
	return m, nil
}

// fieldReader takes fields off the front of b; short tells that one was not there, and it and all after it are zero.
type fieldReader struct {
	b     []byte
	short bool
}

func (r *fieldReader) take(n int) []byte {
	if r.short = r.short || n > len(r.b); r.short {
		return make([]byte, n)
	}
	out := r.b[:n]
	r.b = r.b[n:]
	return out
}

func (r *fieldReader) byte() byte     { return r.take(1)[0] }
func (r *fieldReader) uint64() uint64 { return binary.BigEndian.Uint64(r.take(8)) }
func (r *fieldReader) text() string   { return string(r.take(int(r.byte()))) }
