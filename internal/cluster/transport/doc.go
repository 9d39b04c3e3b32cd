// Package transport carries Raft messages and opaque payloads between cluster members over TCP or
// TLS. See docs/reference/format/transport.md for the wire format.
//
// The transport knows the members (see SetPeers) and the encoding of Raft messages, and leaves the
// meaning of requests and bulk payloads to the node. It dials three connections to each peer, so
// that large frames never delay a heartbeat: one for messages and small requests, one for entries
// and large requests, and one for bulk data. Frames flow in one direction on a connection, and only
// keepalive replies flow back. Traffic to other regions is compressed and rate limited (region.go).
//
// # Goroutines
//
// One goroutine accepts connections. Each accepted connection has a goroutine that reads it and
// calls the Handler. Each peer and class has a sender goroutine that dials, writes queued frames
// and redials, and while connected a second goroutine that reads keepalive replies. Close stops and
// joins all of them. The Handler must not block, because that stalls its connection and Close.
//
// # Invariants
//
//   - A frame is delivered at most once. It is written to only one connection, and a connection
//     accepts each frame number once.
//   - Frames from one sender and class arrive in the order they were queued, possibly with gaps. An
//     older connection is closed, and its reader has exited, before a newer one from the same
//     sender and class is accepted.
//   - The Handler receives frames only from connections whose hello was accepted: from this
//     cluster, addressed to this node, from a different ID, and allowed by Options.Admit. A
//     message's From, To and cluster match its connection.
//   - While a node is connected and alive, its ID and instance are accepted from another address
//     only if SetPeers lists that address (duplicate.go).
//   - A frame is accepted only if it has the next number and its checksums are valid under the
//     connection's salt, to which both sides contribute a fresh nonce. The first invalid frame
//     closes the connection.
//   - Sending never blocks. Queues are limited in frames and bytes, and overflow is dropped and
//     counted. A message and its entries must not be modified after they are queued, because they
//     are encoded later.
//   - The memory that an unknown peer can consume is bounded. The number of connections and the
//     hello are limited, and a payload uses at most twice the decompressed bytes received.
//   - SendSecret sends only over mutual TLS, and never compresses.
//
// # Security
//
// The checksums detect accidents, not forgery. Without mutual TLS, anyone with network access can
// impersonate a member. Options.TLS never falls back to plain TCP. Whether Options.Secure and
// Options.Dial fall back is up to the caller.
package transport
