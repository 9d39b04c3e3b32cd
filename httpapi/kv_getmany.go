package httpapi

import (
	"bytes"
	"math"
	"mime"
	"net/http"
	"strconv"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/server/listwire"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/internal/storage/system"
)

// maxLookupTime is how long one response looks up keys. Each key can cost a request to the object
// store, so a long list of cold keys would otherwise outlast the client's timeout.
const maxLookupTime = 2 * time.Second

// These many keys are read without waiting for a turn, like a single key. The larger number applies
// if max_value_size is at most smallBytes, as in a request that stands for concurrent point reads.
const (
	maxPointKeys      = 16
	maxSmallPointKeys = 256
)

// getMany serves POST /v1/get.
func (h listHandler) getMany(c *call) error {
	c.body.unread = true // until the body has been read
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	pin, err := q.parseReadPoint()
	if err != nil {
		return err
	}
	asJSON, err := q.getBool("json")
	if err != nil {
		return err
	}
	maxValue, isLimited, err := q.getUint("max_value_size")
	if err != nil {
		return err
	}
	if !isLimited {
		maxValue = math.MaxUint64
	}
	keys, err := readKeyList(c)
	if err != nil {
		return err
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	if pin.byTime {
		if pin.newest, err = c.read.meansNewest(pin.micros); err != nil {
			return err
		}
	}
	size, _, err := pin.resolveSize(h.reads)
	if err == nil && size == 0 {
		err = c.read.checkAvailable()
	}
	isSettled := pin.bySeq && pin.seq < size
	for i := 0; i < len(keys) && err == nil && c.read.localOnly && !isSettled; i++ {
		err = c.read.checkDecided(keys[i], append(bytes.Clone(keys[i]), 0))
	}
	if err != nil {
		return err
	}
	if len(keys) > maxPointKeys && (len(keys) > maxSmallPointKeys || maxValue > smallBytes) {
		if err := c.admitScan(); err != nil {
			return err
		}
	}
	w := listWriter{c: c, binary: prefersMediaType(c.req.Header, listwire.MediaType), asJSON: asJSON,
		capacity: smallBytes, buf: c.resp.out[:0]}
	if err := w.addVersions(h.reads, keys, size, maxValue); err != nil {
		return err
	}
	return w.close()
}

// readKeyList reads the keys in the body, and checks that the caller may read all of them.
func readKeyList(c *call) ([][]byte, error) {
	decode := request.DecodeKeyList
	if media, _, err := mime.ParseMediaType(c.req.Header.Get("Content-Type")); media == listwire.MediaType {
		decode = request.DecodeBinaryKeyList
	} else if err != nil || media != mediaJSON {
		return nil, &problem{status: http.StatusUnsupportedMediaType, code: codeMediaType,
			detail: "the Content-Type of a list of keys must be " + mediaJSON + " or " + listwire.MediaType}
	}
	body, err := c.body.readAll(request.MaxKeyListBytes, request.KeyListTooLarge)
	if err != nil {
		return nil, err
	}
	c.body.unread = false
	keys, err := decode(body)
	for i, key := range keys {
		if err := c.auth.checkKey(key); err != nil {
			return nil, classifyError(err, false).atOp(i)
		}
	}
	return keys, err
}

// appendReadPoint opens the response with the fields that identify the state that was read.
func appendReadPoint(dst []byte, at resumePoint) []byte {
	dst = append(dst, `{"as_of_seq":`...)
	if at.Size == 0 {
		dst = append(dst, "null"...)
	} else {
		dst = strconv.AppendUint(dst, at.Size-1, 10)
	}
	if at.tagged {
		dst = append(at.AppendTo(append(dst, `,"position":"`...)), '"')
	}
	return dst
}

// addVersions encodes the response, with the version of each key among the first size entries, or
// null if the key is not live. Like a page of a list, it ends early if it grows too large or memory
// is scarce, but never before the first key. Values longer than maxValue are omitted.
func (w *listWriter) addVersions(r EntryReader, keys [][]byte, size, maxValue uint64) error {
	at := w.c.read.pointAt(size)
	if !w.binary {
		w.buf = append(appendReadPoint(w.buf, at), `,"entries":[`...)
	}
	comma, versions, n := "", feed.NewPeeker(w.c.req.Request.Context(), r, keys, size, maxLookupTime), 0
	for ; versions.HasNext() && !w.sent; n, comma = n+1, "," {
		if w.c.turn.mustWait(0) {
			if err := w.c.turn.wait(); err != nil {
				return err
			}
		}
		if w.c.subjects.hasMissed {
			w.c.subjects.readAhead(versions.Rest(maxReadAhead), nil)
		}
		e, err := versions.Next()
		if err != nil {
			return err
		}
		if e == nil || system.IsRecord(&e.Record) {
			w.addAbsent(comma)
			continue
		}
		w.walk = &filteredWalk{Walk: feed.At(r, e), c: w.c, reader: r}
		w.values = e.ValueSize <= maxValue
		if !w.reserveEntry(encodedLen(w.walk.Entry(), w.values)) && n > 0 {
			break
		}
		err = w.addEntry(comma, "")
		w.walk.Close()
		if err != nil {
			return err
		}
	}
	w.walk = nil
	w.endVersions(at, len(keys)-n)
	return nil
}

func (w *listWriter) addAbsent(comma string) {
	if w.binary {
		w.buf = listwire.AppendAbsent(w.buf)
	} else {
		w.buf = append(append(w.buf, comma...), "null"...)
	}
}

// endVersions completes the response for the state at, which omits the last remaining keys.
func (w *listWriter) endVersions(at resumePoint, remaining int) {
	if w.binary {
		t := listwire.Trailer{Size: at.Size, Remaining: uint64(remaining)}
		if at.tagged {
			t.Position = at.String()
		}
		w.buf = listwire.AppendTrailer(w.buf, &t)
		return
	}
	w.buf = append(w.buf, ']')
	if remaining > 0 {
		w.buf = strconv.AppendInt(append(w.buf, `,"remaining":`...), int64(remaining), 10)
	}
	w.buf = append(w.buf, "}\n"...)
}
