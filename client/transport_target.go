package client

import (
	"encoding/base64"
	"errors"
	"path"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/internal/base/percent"
	"github.com/scribe-ledger/scribe/tlog"
)

// keyPath returns prefix followed by the percent-encoded key. Slashes stay unencoded if the key is
// a clean path. In a key such as a//b or ../c, every slash and dot is encoded, because some proxies
// would normalize the path to a different key.
func keyPath(prefix, key string) string {
	plain := "./"
	if path.Clean("/"+key) != "/"+key {
		plain = ""
	}
	return prefix + string(percent.Append(make([]byte, 0, 128), key, plain))
}

// A query builds a query string. It cannot use url.Values, because the API does not decode a plus
// as a space.
type query struct{ b strings.Builder }

func (q *query) add(name, text string) {
	if q.b.Len() == 0 {
		q.b.WriteByte('?')
	} else {
		q.b.WriteByte('&')
	}
	q.b.WriteString(name + "=" + percent.Encode(text))
}

func (q *query) addUint(name string, n uint64) { q.add(name, strconv.FormatUint(n, 10)) }

// addIfSet adds the pairs of name and text whose text is not empty.
func (q *query) addIfSet(pairs ...string) {
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			q.add(pairs[i], pairs[i+1])
		}
	}
}

func (q *query) addReadPoint(seq *uint64, t time.Time) {
	if seq != nil {
		q.addUint("as_of_seq", *seq)
	}
	if !t.IsZero() {
		AsOfTime(t).addTo(q)
	}
}

func (q *query) addFlag(name string, set bool) {
	if set {
		q.add(name, "1")
	}
}

func (q *query) String() string { return q.b.String() }

// A Selector selects a version of a key. The zero value selects the newest.
type Selector struct {
	name, text string
	seq        uint64 // for seq and as_of_seq
	time       time.Time
}

// AtSeq selects the version with exactly this seq.
func AtSeq(seq uint64) Selector {
	return Selector{name: "seq", text: strconv.FormatUint(seq, 10), seq: seq}
}

// AsOfSeq selects the newest version at or before this seq.
func AsOfSeq(seq uint64) Selector {
	return Selector{name: "as_of_seq", text: strconv.FormatUint(seq, 10), seq: seq}
}

// AsOfTime selects the newest version at or before this time.
func AsOfTime(t time.Time) Selector {
	return Selector{name: "as_of_time", text: t.UTC().Format("2006-01-02T15:04:05.999999999Z07:00"), time: t}
}

// isExact reports whether s always selects the same version.
func (s Selector) isExact() bool { return s.name == "seq" }

func (s Selector) isByTime() bool { return s.name == "as_of_time" }

// before returns the seq from which s selects no version, or 0 if there is no such seq.
func (s Selector) before() uint64 {
	if s.name == "as_of_seq" {
		return s.seq + 1
	}
	return 0
}

// canSelect reports whether r could be the version that s selects.
func (s Selector) canSelect(r *tlog.Record) bool {
	switch s.name {
	case "seq":
		return r.Seq == s.seq
	case "as_of_seq":
		return r.Seq <= s.seq
	case "as_of_time":
		return !time.UnixMicro(r.Time).After(s.time)
	}
	return true
}

func (s Selector) addTo(q *query) {
	if s.name != "" {
		q.add(s.name, s.text)
	}
}

// Consistency sets the required freshness of a read.
type Consistency struct {
	// Stale reads the responding node's applied state, even if it lags. The default is a
	// linearizable read.
	Stale bool
	// MaxStaleness limits how far that state may lag; 0 means no limit. With Options.Verifiers, a
	// signed time proves the limit (see the package documentation).
	MaxStaleness time.Duration
}

func (s Consistency) addTo(q *query) {
	if !s.Stale {
		return
	}
	q.add("consistency", "stale")
	if s.MaxStaleness > 0 {
		q.add("max_staleness", s.MaxStaleness.String())
	}
}

// splitBytes returns the JSON form of a byte string: text if it is valid UTF-8, otherwise base64
// for the field with the suffix _b64.
func splitBytes(s string) (text, b64 *string) {
	if utf8.ValidString(s) {
		return &s, nil
	}
	encoded := base64.StdEncoding.EncodeToString([]byte(s))
	return nil, &encoded
}

// timeLayout is the API's time format.
const timeLayout = "2006-01-02T15:04:05.000000Z"

func parseTime(s string) (time.Time, error) {
	t, err := time.Parse(time.RFC3339Nano, s)
	if err != nil {
		return t.UTC(), err
	}
	if t.Nanosecond()%1000 != 0 {
		return t.UTC(), errors.New("time is not a whole number of microseconds")
	}
	return t.UTC(), nil
}

func nilIfZero[T comparable](v T) *T {
	if v == *new(T) {
		return nil
	}
	return &v
}
