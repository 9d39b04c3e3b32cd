package httpserver

import "net/http"

// MarkEvictable declares that the response to r is not worth a connection slot, for example because
// it is a rejection. From then on the connection can be evicted like one that has sent no request,
// unless it also carries other requests. A caller therefore cannot hold the slots by withholding a
// body or by not reading the response. If all slots are in use, the response also closes the
// connection, so that a client cannot keep the connection busy with a stream of such requests.
//
// A handler calls MarkEvictable at most once, before it sends the response headers. It does nothing
// for a request that was not received by a Server.
func MarkEvictable(w http.ResponseWriter, r *http.Request) {
	var c *conn
	if fast, ok := w.(*response); ok {
		c = fast.conn
	} else if c, ok = r.Context().Value(connKey{}).(*conn); !ok {
		return
	}
	if full := c.slots.markEvictable(c); full {
		w.Header().Set("Connection", "close")
	}
}
