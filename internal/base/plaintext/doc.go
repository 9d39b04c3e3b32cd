// Package plaintext decodes the text files that users edit or create with shell redirection.
package plaintext
