package transport

import (
	"bytes"
	"testing"
)

type echoer struct{ inbox }

func (echoer) ReceiveCall(payload []byte) []byte { return payload }

// TestCall checks that a call reaches a node of another cluster, but only with valid certificates
// on both sides.
func TestCall(t *testing.T) {
	ca := newAuthority(t)
	node := func(id, certified uint64) *testNode {
		return start(t, id, func(o *Options) {
			o.TLS, o.VerifyPeer, o.Handler = ca.config(t, certified), verifyName, echoer{}
			o.Cluster[0] += byte(id)
		})
	}
	a, b, impostor := node(1, 1), node(2, 2), node(3, 4)
	for name, tc := range map[string]struct {
		from, to  *testNode
		size      int
		responded bool
	}{
		"the largest":      {a, b, MaxCallBytes, true},
		"too large":        {a, b, MaxCallBytes + 1, false},
		"from an impostor": {impostor, b, 1, false},
		"to an impostor":   {a, impostor, 1, false},
	} {
		payload, reply := bytes.Repeat([]byte{7}, tc.size), make(chan []byte, 1)
		tc.from.Call(tc.to.id, tc.to.Addr().String(), payload, func(b []byte) { reply <- b })
		if got := <-reply; bytes.Equal(got, payload) != tc.responded {
			t.Errorf("%s: a reply of %d bytes", name, len(got))
		}
	}
}

func FuzzReadCall(f *testing.F) {
	f.Add(appendCall(nil, []byte("news")))
	f.Fuzz(func(t *testing.T, b []byte) {
		if payload, err := readCall(bytes.NewReader(b)); err == nil && !bytes.HasPrefix(b, appendCall(nil, payload)) {
			t.Errorf("%x is read as %x", b, payload)
		}
	})
}
