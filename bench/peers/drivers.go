package main

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

const driverNames = "scribe, before, etcd, immudb, redis, bare, etcd-clientv3, etcd-stubs, etcd-gateway, scribe-wrk"

// driverNamed returns the driver with the given name. A name starts with the system that it drives.
// A gRPC driver's name may end with a number of connections, as in etcd:48.
func driverNamed(name string, members int, o Options, dir string) (driver, error) {
	o.EtcdConns = cmp.Or(o.EtcdConns, 2*members)
	name, conns, given := strings.Cut(name, ":")
	if given {
		var err error
		if o.EtcdConns, err = strconv.Atoi(conns); err != nil || o.EtcdConns < 1 {
			return nil, fmt.Errorf("%s:%s: not a number of connections", name, conns)
		}
	}
	switch name {
	case "etcd":
		if o.Value > maxGRPCValue {
			return nil, fmt.Errorf("the etcd driver supports a -value of at most %d", maxGRPCValue)
		}
		return lean{conns: o.EtcdConns, dial: dialGRPC, alpn: "h2"}, nil
	case "etcd-clientv3":
		return etcdGo{conns: o.EtcdConns}, nil
	case "etcd-stubs":
		return etcdGo{conns: o.EtcdConns, stubs: true}, nil
	case "etcd-gateway":
		return wrk{dir: dir, gateway: true}, nil
	case "immudb":
		return goClients{system: name}, nil
	case "redis":
		return lean{dial: dialRESP}, nil
	case "bare":
		return lean{dial: dialBare}, nil
	case "scribe", "before":
		return lean{dial: dialHTTP1, alpn: "http/1.1"}, nil
	case "scribe-wrk":
		return wrk{dir: dir}, nil
	}
	return nil, fmt.Errorf("no driver %q: there are %s", name, driverNames)
}

// driverFor is like driverNamed, but replaces the event loop in the rows that need wrk, a watcher,
// or a feature of the system's own client, such as transactions.
func driverFor(r row, name string, o Options, dir string) (driver, error) {
	d, err := driverNamed(name, r.members, o, dir)
	loop, isLoop := d.(lean)
	if systemOf(name) == "before" {
		// The builds are comparable only if they do the same work, so no driver can tell them apart.
		name = "scribe"
	}
	switch {
	case r.isProof():
		return wrk{dir: dir}, err
	case r.name == "watch" && systemOf(name) == "etcd":
		return catchUp(watchEtcd), err
	case r.name == "watch":
		return catchUp(watchScribe), err
	case r.isGo():
		canVerify := systemOf(name) == "scribe" || systemOf(name) == "immudb" // The others make the plain call.
		return goClients{system: systemOf(name), op: r.op(), verifies: r.isVerified() && canVerify, isBusy: r.op() != "put",
			conns: loop.conns, clients: r.clients()}, err
	case r.isVerified():
		return goClients{op: r.op(), verifies: true}, err
	case !isLoop || r.name != "transfer":
		return d, err
	case systemOf(name) == "etcd":
		return transfers{conns: loop.conns, connect: connectEtcd}, nil
	}
	return transfers{connect: connectScribe}, nil
}

func systemOf(driver string) string {
	system, _, _ := strings.Cut(driver, ":")
	system, _, _ = strings.Cut(system, "-")
	return system
}

// takesPart reports whether a driver supports the workload of a row.
func takesPart(name string, r row) bool {
	system := systemOf(name)
	switch {
	case system == "immudb":
		// immudb has no consensus, and its client makes only one verified call at a time.
		hasClientPerCaller := r.clients() == goCallers || r.name == "go-verified-one-put"
		return r.members == 1 && hasClientPerCaller
	case strings.Contains(name, "-"): // a client other than the event loop
		return (r.name == "put" || r.name == "get") && !r.half
	case r.op() == "many", r.op() == "transact", r.isProof():
		return isNode(system)
	case r.name == "transfer", r.setup().secure, r.setup().versions > 0:
		return isNode(system) || system == "etcd"
	case r.isVerified():
		return isNode(system)
	case r.name == "raft":
		return name == "scribe" || name == "etcd"
	case system == "redis":
		return r.members == 1 && r.name != "stale"
	case r.name == "stream":
		return isNode(system)
	}
	return true
}

func isNode(system string) bool { return system == "scribe" || system == "before" }
