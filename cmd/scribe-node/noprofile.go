//go:build !profile

package main

// offerProfiles does nothing in an ordinary build; see profile.go.
func offerProfiles() {}
