// Package prometheus gives scribe init the alert rules in this folder.
package prometheus
