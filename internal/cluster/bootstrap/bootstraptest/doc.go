// Package bootstraptest lets tests open the initial members of a cluster without running the
// bootstrap protocol.
package bootstraptest
