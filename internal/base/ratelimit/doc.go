// Package ratelimit bounds how many bytes a second go somewhere: to members that copy a snapshot, through a merge, from the
// disk for the scrubber.
//
// A Limiter is a token bucket that can go below zero. A piece of any size is let through as soon as nothing is owed, and is
// paid back by a longer wait before the next one, so the largest piece need not fit into the burst. (In that it differs from
// golang.org/x/time/rate, which refuses what is larger than the burst, and is the better choice where pieces are small and
// the caller may block.)
//
// The caller tells the time and does the waiting. The package knows no clock, and a test or a simulation runs it under its
// own.
package ratelimit
