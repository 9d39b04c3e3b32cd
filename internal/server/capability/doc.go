// Package capability names the optional methods of an httpapi.Backend that are not part of the
// public API. Package httpapi finds them by type assertion, so a renamed method would silently
// disable a feature. Each backend therefore asserts at compile time what it implements.
package capability
