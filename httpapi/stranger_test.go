package httpapi

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sort"
	"strconv"
	"strings"
)

// A stranger's verifier: written from docs/proofs.md alone, with the standard library and nothing of this module. A test looks that it
// stays so.

type strangerHash = [32]byte

func strangerNode(left, right strangerHash) strangerHash {
	return sha256.Sum256(append(append([]byte{1}, left[:]...), right[:]...))
}

// strangerRecord is a parsed record.
type strangerRecord struct {
	op, seq   uint64
	key       string
	valueHash strangerHash
	leaf      strangerHash
}

func strangerParse(text any) (r strangerRecord, err error) {
	b, err := strangerBytes(text)
	if err != nil {
		return r, err
	}
	r.leaf = sha256.Sum256(append([]byte{0}, b...))
	take := func(n uint64) []byte {
		if err != nil || uint64(len(b)) < n {
			err = errors.New("a record ends early")
			return make([]byte, 8)
		}
		out := b[:n]
		b = b[n:]
		return out
	}
	number := func(n uint64) uint64 { return binary.BigEndian.Uint64(append(make([]byte, 8-n), take(n)[:n]...)) }
	version := number(1)
	r.op, r.seq = number(1), number(8)
	number(8)
	r.key = string(take(number(2)))
	take(number(1))
	take(number(1))
	number(8)
	if hash := take(32); err == nil {
		r.valueHash = strangerHash(hash)
	}
	if err == nil && (version != 1 || r.op < 1 || r.op > 3 || len(b) > 0) {
		err = errors.New("this is no record")
	}
	return r, err
}

func strangerBytes(text any) ([]byte, error) {
	s, ok := text.(string)
	b, err := base64.StdEncoding.Strict().DecodeString(s)
	if !ok || err != nil || base64.StdEncoding.EncodeToString(b) != s {
		return nil, errors.New("this is no base64")
	}
	return b, nil
}

func strangerProof(list any) (out []strangerHash, err error) {
	items, ok := list.([]any)
	if !ok {
		return nil, errors.New("this is no list of hashes")
	}
	for _, item := range items {
		s, _ := item.(string)
		b, err := hex.DecodeString(s)
		if err != nil || len(b) != 32 || strings.ToLower(s) != s {
			return nil, errors.New("this is no hash")
		}
		out = append(out, strangerHash(b))
	}
	return out, nil
}

func strangerNumber(v any) (uint64, error) {
	n, ok := v.(json.Number)
	if !ok {
		return 0, errors.New("this is no number")
	}
	return strconv.ParseUint(string(n), 10, 64)
}

func strangerIncluded(leaf strangerHash, index, size uint64, proof []strangerHash, root strangerHash) error {
	if index >= size {
		return errors.New("the index is beyond the tree")
	}
	hash, last := leaf, size-1
	for _, h := range proof {
		if last == 0 {
			return errors.New("the proof is too long")
		}
		if index%2 == 1 || index == last {
			hash = strangerNode(h, hash)
			for index%2 == 0 && index > 0 {
				index, last = index/2, last/2
			}
		} else {
			hash = strangerNode(hash, h)
		}
		index, last = index/2, last/2
	}
	if last != 0 || hash != root {
		return errors.New("the proof leads to another root")
	}
	return nil
}

func strangerRun(leaves []strangerHash, first, size uint64, firstProof, lastProof []strangerHash, root strangerHash) error {
	n := uint64(len(leaves))
	if n == 0 {
		return errors.New("there are no leaves")
	}
	if err := strangerIncluded(leaves[0], first, size, firstProof, root); err != nil {
		return err
	}
	if err := strangerIncluded(leaves[n-1], first+n-1, size, lastProof, root); err != nil {
		return err
	}
	var hash func(lo, n uint64, depth int) strangerHash
	hash = func(lo, width uint64, depth int) strangerHash {
		switch {
		case lo+width <= first:
			return firstProof[len(firstProof)-depth]
		case lo >= first+n:
			return lastProof[len(lastProof)-depth]
		case width == 1:
			return leaves[lo-first]
		}
		k := uint64(1)
		for k*2 < width {
			k *= 2
		}
		return strangerNode(hash(lo, k, depth+1), hash(lo+k, width-k, depth+1))
	}
	if hash(0, size, 0) != root {
		return errors.New("the leaves give another root")
	}
	return nil
}

// strangerRead reads a document with members that are all known, and stand once.
func strangerRead(answer []byte, known string) (map[string]any, error) {
	d := json.NewDecoder(bytes.NewReader(answer))
	d.UseNumber()
	v, err := strangerValue(d, strings.Fields(known))
	if err == nil {
		if _, end := d.Token(); end != io.EOF {
			err = errors.New("something follows the document")
		}
	}
	m, _ := v.(map[string]any)
	if err == nil && m == nil {
		err = errors.New("this is no object")
	}
	return m, err
}

func strangerValue(d *json.Decoder, known []string) (any, error) {
	t, err := d.Token()
	if err != nil || t != json.Delim('{') && t != json.Delim('[') {
		return t, err
	}
	m, list := map[string]any{}, []any{}
	for d.More() {
		name := ""
		if t == json.Delim('{') {
			t, err := d.Token()
			if err != nil {
				return nil, err
			}
			name, _ = t.(string)
			if _, twice := m[name]; twice || !strings.Contains(" "+strings.Join(known, " ")+" ", " "+name+" ") {
				return nil, fmt.Errorf("the member %q", name)
			}
		}
		v, err := strangerValue(d, known)
		if err != nil {
			return nil, err
		}
		m[name], list = v, append(list, v)
	}
	if _, err := d.Token(); err != nil {
		return nil, err
	}
	if t == json.Delim('[') {
		return list, nil
	}
	return m, nil
}

// strangerTree is the ledger as a checkpoint has it.
type strangerTree struct {
	size uint64
	root strangerHash
}

func strangerOpen(note any, publicKey string) (c strangerTree, err error) {
	parts := strings.SplitN(publicKey, "+", 3)
	key, err := base64.StdEncoding.DecodeString(parts[2])
	if err != nil || len(key) != 33 || key[0] != 1 {
		return c, errors.New("this is no public key")
	}
	text, _ := note.(string)
	body, signatures, ok := strings.Cut(text, "\n\n")
	lines := strings.Split(body, "\n")
	if !ok || len(lines) != 3 || lines[0] != parts[0] {
		return c, errors.New("this is no checkpoint of the ledger")
	}
	id := sha256.Sum256([]byte(parts[0] + "\n" + string(key)))
	signed := false
	for _, line := range strings.Split(strings.TrimSuffix(signatures, "\n"), "\n") {
		fields := strings.Split(line, " ")
		if len(fields) != 3 || fields[0] != "—" {
			return c, errors.New("this is no signature line")
		}
		s, err := strangerBytes(fields[2])
		if err != nil || len(s) < 4 {
			return c, errors.New("this is no signature")
		}
		if fields[1] != parts[0] || !bytes.Equal(s[:4], id[:4]) {
			continue
		}
		if signed = ed25519.Verify(key[1:], []byte(body+"\n"), s[4:]); !signed {
			return c, errors.New("the signature is wrong")
		}
	}
	root, err := strangerBytes(lines[2])
	if !signed || err != nil || len(root) != 32 || !strings.HasSuffix(signatures, "\n") {
		return c, errors.New("the checkpoint is not signed")
	}
	c.root = strangerHash(root)
	c.size, err = strconv.ParseUint(lines[1], 10, 64)
	return c, err
}

// strangerSegment is a segment as the ledger has recorded it.
type strangerSegment struct {
	first, last, entries uint64
	root                 strangerHash
	shown                map[string]any
}

// strangerSegments checks what both kinds of proof have in common.
func strangerSegments(m map[string]any, publicKey string) (asOf uint64, out []strangerSegment, err error) {
	c, err := strangerOpen(m["checkpoint"], publicKey)
	if err != nil {
		return 0, nil, err
	}
	if asOf, err = strangerNumber(m["as_of"]); err != nil {
		return 0, nil, err
	}
	list, ok := m["segments"].([]any)
	if !ok {
		return 0, nil, errors.New("there are no segments")
	}
	next := asOf
	for _, item := range list {
		shown, _ := item.(map[string]any)
		entry, _ := shown["entry"].(map[string]any)
		r, err := strangerParse(entry["record"])
		if err != nil {
			return 0, nil, err
		}
		index, err := strangerNumber(entry["index"])
		if err != nil {
			return 0, nil, err
		}
		proof, err := strangerProof(entry["proof"])
		if err != nil {
			return 0, nil, err
		}
		value, err := strangerBytes(shown["value"])
		if err != nil {
			return 0, nil, err
		}
		if len(value) != 56 || sha256.Sum256(value) != r.valueHash {
			return 0, nil, errors.New("the value is not the record's")
		}
		s := strangerSegment{first: binary.BigEndian.Uint64(value), last: binary.BigEndian.Uint64(value[8:]),
			entries: binary.BigEndian.Uint64(value[16:]), root: strangerHash(value[24:]), shown: shown}
		if r.op != 3 || r.seq != index || r.key != fmt.Sprintf("%016x-%016x", s.first, s.last) || s.entries != s.last-s.first+1 ||
			s.last+1 != next || r.seq <= s.last {
			return 0, nil, errors.New("the entry does not record the next segment")
		}
		if err := strangerIncluded(r.leaf, index, c.size, proof, c.root); err != nil {
			return 0, nil, err
		}
		out, next = append(out, s), s.first
	}
	return asOf, out, nil
}

func (s *strangerSegment) parse(text any) (strangerRecord, error) {
	r, err := strangerParse(text)
	if err == nil && (r.seq < s.first || r.seq > s.last) {
		err = errors.New("the record is not of the segment")
	}
	return r, err
}

// strangerLatest verifies an answer of /v1/proof/latest. seq is the newest version among the first asOf entries; ok is false when there is
// none.
func strangerLatest(answer []byte, key, publicKey string) (asOf, seq uint64, ok, live bool, err error) {
	fail := func(text string) (uint64, uint64, bool, bool, error) { return 0, 0, false, false, errors.New(text) }
	m, err := strangerRead(answer, "key key_b64 as_of found seq checkpoint segments entry record index proof value leaves ordinal")
	if err != nil {
		return fail(err.Error())
	}
	encoded, isEncoded := m["key_b64"]
	if b, err := strangerBytes(encoded); m["key"] != any(key) && (!isEncoded || err != nil || string(b) != key) {
		return fail("the answer is of another key")
	}
	asOf, segments, err := strangerSegments(m, publicKey)
	if err != nil {
		return fail(err.Error())
	}
	next := asOf
	for i := range segments {
		if ok {
			return fail("there are segments behind the one that has the key")
		}
		s := &segments[i]
		next = s.first
		leaves, _ := s.shown["leaves"].([]any)
		var before []bool
		var ordinals []uint64
		var last strangerRecord
		for _, item := range leaves {
			leaf, _ := item.(map[string]any)
			ordinal, err := strangerNumber(leaf["ordinal"])
			if err != nil {
				return fail(err.Error())
			}
			proof, err := strangerProof(leaf["proof"])
			if err != nil {
				return fail(err.Error())
			}
			if last, err = s.parse(leaf["record"]); err != nil {
				return fail(err.Error())
			}
			if err := strangerIncluded(last.leaf, ordinal, s.entries, proof, s.root); err != nil {
				return fail(err.Error())
			}
			before, ordinals = append(before, last.op == 3 || last.key < key), append(ordinals, ordinal)
		}
		switch {
		case len(leaves) == 2 && ordinals[0]+1 == ordinals[1] && before[0] && !before[1]:
		case len(leaves) == 1 && ordinals[0] == 0 && !before[0]:
		case len(leaves) == 1 && ordinals[0] == s.entries-1 && before[0]:
		default:
			return fail("the leaves do not show the place of the key")
		}
		if last.op != 3 && last.key == key {
			ok, seq, live = true, last.seq, last.op == 1
		}
	}
	if !ok && next != 0 {
		return fail("segments are missing")
	}
	if m["found"] != any(live) || ok != (m["seq"] != nil) || ok && m["seq"] != any(json.Number(strconv.FormatUint(seq, 10))) {
		return fail("the answer does not say what it proves")
	}
	return asOf, seq, ok, live, nil
}

// strangerRange verifies an answer of /v1/proof/range: a part of the range that begins with start. newest are the newest versions among the
// first asOf entries, or those of the answer when asOf is 0; end is where the part ends.
func strangerRange(answer []byte, start string, asOf uint64, publicKey string) (of uint64, end string, newest []strangerRecord, next string, err error) {
	fail := func(text string) (uint64, string, []strangerRecord, string, error) {
		return 0, "", nil, "", errors.New(text)
	}
	m, err := strangerRead(answer, "start start_b64 end end_b64 as_of checkpoint segments next entry record index proof value first records "+
		"first_proof last_proof")
	if err != nil {
		return fail(err.Error())
	}
	bound := func(name string) (string, bool) {
		if s, ok := m[name].(string); ok {
			return s, true
		}
		b, err := strangerBytes(m[name+"_b64"])
		return string(b), err == nil
	}
	if s, ok := bound("start"); !ok || s != start {
		return fail("the answer begins elsewhere")
	}
	end, bounded := bound("end")
	if next, _ = m["next"].(string); (m["next"] != nil) != (next != "") || next != "" && !bounded {
		return fail("the answer ends nowhere")
	}
	of, segments, err := strangerSegments(m, publicKey)
	if err != nil {
		return fail(err.Error())
	}
	if asOf == 0 {
		asOf = of
	}
	if of < asOf || len(segments) > 0 && segments[len(segments)-1].first != 0 || len(segments) == 0 && of != 0 {
		return fail("segments are missing")
	}
	versions := map[string]strangerRecord{}
	for i := range segments {
		s := &segments[i]
		first, err := strangerNumber(s.shown["first"])
		if err != nil {
			return fail(err.Error())
		}
		firstProof, err := strangerProof(s.shown["first_proof"])
		if err != nil {
			return fail(err.Error())
		}
		lastProof, err := strangerProof(s.shown["last_proof"])
		if err != nil {
			return fail(err.Error())
		}
		list, _ := s.shown["records"].([]any)
		var leaves []strangerHash
		var head, last strangerRecord
		for i, item := range list {
			if last, err = s.parse(item); err != nil {
				return fail(err.Error())
			}
			if leaves = append(leaves, last.leaf); i == 0 {
				head = last
			}
			if last.op == 3 || last.key < start || bounded && last.key >= end || last.seq >= asOf {
				continue
			}
			if have, ok := versions[last.key]; !ok || have.seq < last.seq {
				versions[last.key] = last
			}
		}
		if err := strangerRun(leaves, first, s.entries, firstProof, lastProof, s.root); err != nil {
			return fail(err.Error())
		}
		if first != 0 && head.op != 3 && head.key >= start && (head.key != start || head.seq < asOf) {
			return fail("something may stand before the records")
		}
		beyond := last.op != 3 && bounded && (last.key >= end || last.key+"\x00" >= end && last.seq < asOf)
		if first+uint64(len(leaves)) != s.entries && !beyond {
			return fail("something may stand behind the records")
		}
	}
	for _, r := range versions {
		newest = append(newest, r)
	}
	sort.Slice(newest, func(i, j int) bool { return newest[i].key < newest[j].key })
	return of, end, newest, next, nil
}
