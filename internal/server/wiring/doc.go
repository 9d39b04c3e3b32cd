// Package wiring converts a configuration to the options of a node, its signer, its cold tier and
// its HTTP API, and makes an open node the backend of that API. scribe-node and package embedded both
// use it, so that they treat a data directory alike. It opens no port and does not link the AWS SDK.
package wiring
