package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// runAlone implements -verify and -against. Each round starts a new node that has the machine to
// itself, so that one node's flushes and compactions never slow another. The two builds alternate
// in going first.
func (m *measurement) runAlone(dir string) error {
	phases := []phase{{"PUT", "PUT", false}}
	if *verify {
		phases = []phase{{"verify", "VERIFY", false}, {"verify, in segments", "VERIFY", true}}
	}
	for _, p := range phases {
		m.names = append(m.names, p.name)
	}
	m.node = &server{name: "scribe", url: "http://127.0.0.1:18001", ledger: true, followed: *follow && !*verify}
	servers := []*server{m.node}
	if *against != "" {
		m.reference = &server{name: "other", url: m.node.url, ledger: true, program: *against}
		servers = append(servers, m.reference)
	}
	for range *rounds {
		for _, s := range servers {
			if err := m.onNewNode(s, filepath.Join(dir, "data"), phases); err != nil {
				return err
			}
		}
		slices.Reverse(servers)
	}
	m.print()
	return nil
}

func (m *measurement) onNewNode(s *server, data string, phases []phase) error {
	defer os.RemoveAll(data)
	stop, err := s.startNode(data, "--raft-listen", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer stop()
	if err := s.fill(); err != nil {
		return err
	}
	// Wait for a checkpoint of the keys, so that a follower does not read them during the run.
	time.Sleep(time.Second)
	for _, p := range phases {
		unfollow := func() error { return nil }
		if s.followed {
			unfollow = s.follow()
		}
		if err := errors.Join(m.runOnce(p, s), unfollow()); err != nil {
			return err
		}
	}
	return nil
}

// cpuTime returns the server's user and system time, or 0 without Linux's /proc.
func (s *server) cpuTime() time.Duration {
	b, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", s.pid))
	_, rest, _ := strings.Cut(string(b), ") ")
	var user, system time.Duration // fields 14 and 15, in hundredths of a second
	if fields := strings.Fields(rest); len(fields) > 12 {
		fmt.Sscan(fields[11]+" "+fields[12], &user, &system)
	}
	return (user + system) * 10 * time.Millisecond
}
