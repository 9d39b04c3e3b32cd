package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

const (
	frameHead = 9
	// recvWindow is the flow-control window offered to the server, for the connection and for each
	// stream.
	recvWindow = 1 << 30
	// initialWindow is HTTP/2's initial flow-control window (RFC 9113 §6.9.2).
	initialWindow = 65_535
	// requestOverhead is an upper bound on a request's DATA, excluding its value.
	requestOverhead = 256
	// maxFrame is the frame payload size that every server accepts (RFC 9113 §4.2).
	maxFrame = 16 << 10
	// maxGRPCValue keeps a request within the window of a new stream.
	maxGRPCValue = 32 << 10
)

// grpc is one HTTP/2 connection to an etcd member, with up to depth concurrent Put or Range calls.
type grpc struct {
	load
	body        []byte // buffer for one request
	encoder     *hpack.Encoder
	encoded     bytes.Buffer
	header      []byte // the header block once all its fields are in the server's dynamic table
	decoder     *hpack.Decoder
	status      string // grpc-status and grpc-message of the block being decoded
	message     string
	window      int // remaining send window
	unacked     int // DATA bytes received since the last window update
	nextID      uint32
	streams     map[uint32]stream
	pages       map[int][]byte // the response so far, by slot
	firstHeader []byte         // the first call's header block, which fills the dynamic table
}

// A stream is a call in flight.
type stream struct {
	slot     int
	key      int
	received int
	mentions int // occurrences of the key in the response
}

func dialGRPC(l load, addr string) protocol {
	g := &grpc{load: l, window: initialWindow, nextID: 1, streams: make(map[uint32]stream), pages: make(map[int][]byte)}
	g.encoder = hpack.NewEncoder(&g.encoded)
	g.decoder = hpack.NewDecoder(4096, func(f hpack.HeaderField) {
		switch f.Name {
		case "grpc-status":
			g.status = f.Value
		case "grpc-message":
			g.message = f.Value
		}
	})
	path := "/etcdserverpb.KV/Put"
	if l.kind != put {
		path = "/etcdserverpb.KV/Range"
	}
	scheme, _, _ := strings.Cut(l.url(addr), ":")
	fields := []hpack.HeaderField{{Name: ":method", Value: "POST"}, {Name: ":scheme", Value: scheme}, {Name: ":path", Value: path},
		{Name: ":authority", Value: addr}, {Name: "content-type", Value: "application/grpc"}, {Name: "te", Value: "trailers"}}
	if l.token != "" {
		fields = append(fields, hpack.HeaderField{Name: "token", Value: l.token})
	}
	// The first block adds the fields to the dynamic table. All later blocks are the same few index
	// bytes.
	for range 2 {
		g.encoded.Reset()
		for _, f := range fields {
			g.encoder.WriteField(f)
		}
		if g.firstHeader == nil {
			g.firstHeader = bytes.Clone(g.encoded.Bytes())
		}
	}
	g.header = bytes.Clone(g.encoded.Bytes())
	return g
}

func (g *grpc) open(out []byte) []byte {
	out = append(out, http2.ClientPreface...)
	out = appendFrame(out, http2.FrameSettings, 0, 0, 12)
	out = binary.BigEndian.AppendUint16(out, uint16(http2.SettingEnablePush))
	out = binary.BigEndian.AppendUint32(out, 0)
	out = binary.BigEndian.AppendUint16(out, uint16(http2.SettingInitialWindowSize))
	out = binary.BigEndian.AppendUint32(out, recvWindow)
	return appendWindow(out, recvWindow-initialWindow)
}

func (g *grpc) ready() bool { return g.window >= requestOverhead+g.valueSize() }

func (g *grpc) request(out []byte, slot, key int, w *work) []byte {
	block := g.header
	if g.nextID == 1 {
		block = g.firstHeader
	}
	out = appendFrame(out, http2.FrameHeaders, http2.FlagHeadersEndHeaders, g.nextID, len(block))
	out = append(out, block...)
	// uncompressed flag and a placeholder for the length
	body := append(g.body[:0], 0, 0, 0, 0, 0)
	body = g.appendMessage(body, key, w)
	binary.BigEndian.PutUint32(body[1:], uint32(len(body)-5))
	g.body = body
	g.window -= len(body)
	for ; len(body) > maxFrame; body = body[maxFrame:] {
		out = append(appendFrame(out, http2.FrameData, 0, g.nextID, maxFrame), body[:maxFrame]...)
	}
	out = append(appendFrame(out, http2.FrameData, http2.FlagDataEndStream, g.nextID, len(body)), body...)
	g.streams[g.nextID] = stream{slot: slot, key: key}
	g.nextID += 2
	return out
}

// appendMessage appends a PutRequest or a RangeRequest. Field 1 of both is the key.
func (g *grpc) appendMessage(out []byte, key int, w *work) []byte {
	out = append(out, 1<<3|2, keyBytes)
	switch {
	case g.kind == page:
		start, end := g.bounds(key)
		out = append(append(append(out, start...), 2<<3|2, keyBytes), end...) // field 2: range_end
		return append(out, 3<<3, pageKeys)                                    // field 3: limit
	case g.kind == put:
		out = binary.AppendUvarint(append(appendKey(out, key), 2<<3|2), uint64(w.size)) // field 2: value
		return w.appendValue(out, key)
	case g.stale:
		return append(appendKey(out, key), 7<<3, 1) // field 7: serializable
	}
	return appendKey(out, key)
}

func (g *grpc) consume(in, out []byte, done func(int, string)) (int, []byte, error) {
	took := 0
	for len(in)-took >= frameHead {
		head := in[took : took+frameHead]
		length := int(head[0])<<16 | int(head[1])<<8 | int(head[2])
		if len(in)-took < frameHead+length {
			break
		}
		payload := in[took+frameHead : took+frameHead+length]
		id := binary.BigEndian.Uint32(head[5:]) &^ (1 << 31)
		var err error
		if out, err = g.frame(http2.FrameType(head[3]), http2.Flags(head[4]), id, payload, out, done); err != nil {
			return took, out, err
		}
		took += frameHead + length
	}
	if g.unacked > recvWindow/2 {
		out = appendWindow(out, g.unacked)
		g.unacked = 0
	}
	return took, out, nil
}

func (g *grpc) frame(kind http2.FrameType, flags http2.Flags, id uint32, payload, out []byte,
	done func(int, string)) ([]byte, error) {
	switch kind {
	case http2.FrameData:
		s, ok := g.streams[id]
		if !ok {
			return out, fmt.Errorf("DATA for stream %d, which is not open", id)
		}
		if g.kind == page {
			g.pages[s.slot] = append(g.pages[s.slot][:s.received], payload...)
		}
		s.received += len(payload)
		s.mentions += mentions(payload[:min(len(payload), requestOverhead)], s.key)
		g.streams[id] = s
		g.unacked += len(payload)
	case http2.FrameHeaders:
		if !flags.Has(http2.FlagHeadersEndHeaders) || flags&(http2.FlagHeadersPadded|http2.FlagHeadersPriority) != 0 {
			return out, fmt.Errorf("HEADERS frame has unsupported flags %#x", flags)
		}
		g.status, g.message = "", ""
		if _, err := g.decoder.Write(payload); err != nil {
			return out, err
		}
		if err := g.decoder.Close(); err != nil {
			return out, err
		}
		if flags.Has(http2.FlagHeadersEndStream) {
			s, ok := g.streams[id]
			if !ok {
				return out, fmt.Errorf("a response for stream %d, which is not open", id)
			}
			delete(g.streams, id)
			done(s.slot, g.checkResponse(s))
		}
	case http2.FrameSettings:
		if !flags.Has(http2.FlagSettingsAck) {
			out = appendFrame(out, http2.FrameSettings, http2.FlagSettingsAck, 0, 0)
		}
	case http2.FramePing:
		if !flags.Has(http2.FlagPingAck) {
			out = append(appendFrame(out, http2.FramePing, http2.FlagPingAck, 0, len(payload)), payload...)
		}
	case http2.FrameWindowUpdate:
		if id == 0 && len(payload) == 4 {
			g.window += int(binary.BigEndian.Uint32(payload))
		}
	case http2.FrameRSTStream:
		// A server may reset a stream after responding, if it has not yet seen the end of the
		// request (RFC 9113 §8.1).
		if s, ok := g.streams[id]; ok {
			delete(g.streams, id)
			done(s.slot, fmt.Sprintf("the stream was reset: %x", payload))
		}
	case http2.FrameGoAway, http2.FrameContinuation, http2.FramePushPromise:
		return out, fmt.Errorf("%v: %.200q", kind, payload)
	}
	return out, nil
}

// checkResponse returns the reason why a response is wrong, or "". A RangeResponse is longer than
// its value and contains the key twice: as the key, and at the start of the value.
func (g *grpc) checkResponse(s stream) string {
	if g.status == "0" && g.kind == page && s.received > 5 {
		return g.checkProtoPage(g.pages[s.slot][5:s.received], s.key)
	}
	if g.status == "0" && ((g.kind == put && s.received > 0) || (s.received > g.valueSize() && s.mentions == 2)) {
		return ""
	}
	return fmt.Sprintf("grpc-status %q, %d bytes: %s", g.status, s.received, g.message)
}

func appendFrame(out []byte, kind http2.FrameType, flags http2.Flags, id uint32, length int) []byte {
	out = append(out, byte(length>>16), byte(length>>8), byte(length), byte(kind), byte(flags))
	return binary.BigEndian.AppendUint32(out, id)
}

// appendWindow appends a WINDOW_UPDATE frame for the connection.
func appendWindow(out []byte, more int) []byte {
	return binary.BigEndian.AppendUint32(appendFrame(out, http2.FrameWindowUpdate, 0, 0, 4), uint32(more))
}
