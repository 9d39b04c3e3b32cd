// Package dial opens the outgoing TCP connections of nodes, clients and commands.
//
// A net.Dialer has one timeout for the name lookup and the connection. That timeout must be short,
// so that a dead address is left quickly. But if the first name server is down, every lookup takes
// 5 or 10 seconds, and a short timeout then fails every attempt. This package separates the two:
//
//   - A lookup has its own deadline, [LookupTimeout]. Concurrent dials share it, and it finishes
//     even if they give up.
//   - [Dialer.Timeout] starts when the addresses are known. A timeout around a whole exchange comes
//     from [WithTimeout], whose clock stops during a lookup. Any other deadline of the context
//     applies to the lookup too.
//   - While a lookup is slow, a dial tries the addresses of the name's last lookup, if that is
//     recent. Only the first connection to a name therefore waits for a dead name server. A lookup
//     that answers promptly always decides, so this is no cache.
//
// The package also names the web proxy of a failed request; see [DescribeProxy].
//
// All functions are safe for concurrent use.
package dial
