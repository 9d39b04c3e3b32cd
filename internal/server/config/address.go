package config

import (
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

type addrValue struct{ p *string }

func (v addrValue) setText(s string) bool {
	if !isValidAddr(s, true) {
		return false
	}
	*v.p = s
	return true
}
func (v addrValue) formatText() string { return *v.p }
func (v addrValue) describeValid() string {
	return "host:port, with a port from 0 to 65535, such as 127.0.0.1:8001"
}
func (v addrValue) acceptsType(t any) bool { return isString(t) }

// isValidAddr reports whether s is host:port. Only a listen address may omit the host or use port 0.
func isValidAddr(s string, listen bool) bool {
	host, port, err := net.SplitHostPort(s)
	if err != nil || strings.ContainsAny(host, " \t\r\n/\\@?#\x00") {
		return false
	}
	n, err := strconv.ParseUint(port, 10, 16)
	return err == nil && (listen || (n > 0 && host != ""))
}

// advertiseValue is an address for other machines to dial, or empty.
type advertiseValue struct{ p *string }

func (v advertiseValue) setText(s string) bool {
	if s != "" && (!isValidAddr(s, false) || isWildcardAddr(s)) {
		return false
	}
	*v.p = s
	return true
}
func (v advertiseValue) formatText() string { return *v.p }
func (v advertiseValue) describeValid() string {
	return "a host:port that other machines can reach, such as 10.0.0.1:8001"
}
func (v advertiseValue) acceptsType(t any) bool { return isString(t) }

// isWildcardAddr reports whether addr can be listened on but not dialed, such as 0.0.0.0:8001.
func isWildcardAddr(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil || host == "" {
		return true
	}
	ip := net.ParseIP(host)
	return ip != nil && ip.IsUnspecified()
}

// hostValue is a host name as it appears in a certificate, or empty.
type hostValue struct{ p *string }

func (v hostValue) setText(s string) bool {
	if strings.ContainsAny(s, " \t\r\n/\\@?#:,\x00") || len(s) > 253 {
		return false
	}
	*v.p = s
	return true
}
func (v hostValue) formatText() string     { return *v.p }
func (v hostValue) describeValid() string  { return "a name without a port, such as ledger.example.com" }
func (v hostValue) acceptsType(t any) bool { return isString(t) }

// joinValue is a list of members' HTTP addresses, each host:port or a URL without path, query or
// user.
type joinValue struct{ p *string }

func (v joinValue) setText(s string) bool {
	var list []string
	if !(listValue{&list}).setValid(s, func(item string) bool { return isValidAddr(item, false) || isValidURL(item) }) {
		return false
	}
	*v.p = strings.Join(list, ",")
	return true
}
func (v joinValue) formatText() string { return *v.p }
func (v joinValue) describeValid() string {
	return "a member's HTTP address, such as 10.0.0.1:8001, or a list of them"
}
func (v joinValue) acceptsType(t any) bool { return isList(t) }

// urlValue is an http or https URL, or empty.
type urlValue struct{ p *string }

func (v urlValue) setText(s string) bool {
	if s != "" && !isValidURL(s) {
		return false
	}
	*v.p = s
	return true
}
func (v urlValue) formatText() string { return *v.p }
func (v urlValue) describeValid() string {
	return "a URL such as https://s3.example.com, without user, path or query"
}
func (v urlValue) acceptsType(t any) bool { return isString(t) }

// isValidURL reports whether s is a bare HTTP or HTTPS URL. It rejects user info because URLs are
// logged.
func isValidURL(s string) bool {
	u, err := url.Parse(s)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != "" && u.User == nil &&
		(u.Path == "" || u.Path == "/") && u.RawQuery == "" && u.Fragment == ""
}

// peersValue is the list of initial members: 1=host:port,2=host:port.
type peersValue struct{ p *[]Peer }

func (v peersValue) setText(s string) bool {
	var peers []Peer
	seen := make(map[string]bool) // ids and addresses
	for item := range strings.SplitSeq(s, ",") {
		if s == "" {
			break
		}
		number, addr, _ := strings.Cut(strings.TrimSpace(item), "=")
		id, ok := parseID(number)
		if !ok || !isValidAddr(addr, false) || seen[addr] || seen[strconv.FormatUint(id, 10)] {
			return false
		}
		seen[addr], seen[strconv.FormatUint(id, 10)] = true, true
		peers = append(peers, Peer{ID: id, RaftAddr: addr})
	}
	slices.SortFunc(peers, func(a, b Peer) int {
		if a.ID < b.ID {
			return -1
		}
		return 1
	})
	*v.p = peers
	return true
}

// ParsePeers parses a list in the format of cluster.initial, such as
// 1=10.0.0.1:9001,2=10.0.0.2:9001, and sorts it by ID.
func ParsePeers(s string) ([]Peer, error) {
	var peers []Peer
	if v := (peersValue{&peers}); !v.setText(s) || len(peers) == 0 {
		return nil, fmt.Errorf("must be %s, not %.80q", v.describeValid(), s)
	}
	return peers, nil
}

func (v peersValue) formatText() string {
	items := make([]string, len(*v.p))
	for i, p := range *v.p {
		items[i] = strconv.FormatUint(p.ID, 10) + "=" + p.RaftAddr
	}
	return strings.Join(items, ",")
}
func (v peersValue) describeValid() string {
	return "a list of raft addresses such as 1=10.0.0.1:9001,2=10.0.0.2:9001, each id and address once"
}
func (v peersValue) acceptsType(t any) bool { return isList(t) }
