// Package console serves the files of the web console, which are embedded in the binary. The
// console runs in the browser and uses only the public HTTP API, so its files need no credentials.
//
// The sources are in web. `make console` builds them into dist, which is committed so that a Go
// build needs no Node.js.
//
// # Invariants
//
//   - The content security policy allows scripts, styles and requests only from the node itself,
//     and no inline code.
//   - Every URL is relative, so the console also works under the path prefix of a reverse proxy.
//   - Browsers revalidate every file, so an upgraded node serves its new console immediately.
package console
