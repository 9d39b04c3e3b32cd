// Package percent encodes keys for URLs. Unlike package url, it never writes a space as "+", which
// the API takes literally.
package percent
