//go:build profile

package main

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime/pprof"
	"syscall"
)

// offerProfiles records a CPU profile from each SIGUSR1 to the next SIGUSR2, if CPU_PROFILE names a
// file. The file has the suffix .part until it is complete. It requires the profile build tag,
// which bench/peers uses.
func offerProfiles() {
	file := os.Getenv("CPU_PROFILE")
	if file == "" {
		return
	}
	startNotifierWith, stop := make(chan os.Signal, 1), make(chan os.Signal, 1)
	signal.Notify(startNotifierWith, syscall.SIGUSR1)
	signal.Notify(stop, syscall.SIGUSR2)
	go func() {
		for range startNotifierWith {
			if err := profileUntil(stop, file); err != nil {
				fmt.Fprintln(os.Stderr, "scribe-node: CPU profile:", err)
			}
		}
	}()
}

func profileUntil(stop <-chan os.Signal, file string) error {
	f, err := os.Create(file + ".part")
	if err != nil {
		return err
	}
	if err := pprof.StartCPUProfile(f); err != nil {
		return errors.Join(err, f.Close())
	}
	<-stop
	pprof.StopCPUProfile()
	return errors.Join(f.Close(), os.Rename(f.Name(), file))
}
