package network

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
)

const (
	// maxFlows bounds the connections of an instance that do not belong to its listeners.
	maxFlows = 16384
	// maxSockets bounds all connections of an instance, for the legacy classifiers.
	maxSockets = 65536
	// serviceLink holds the addresses of all Services when kube-proxy uses IPVS. They are not the node's own.
	serviceLink = "kube-ipvs0"
	classFile   = "net_cls.classid"
	// classBase keeps Mooring's class IDs away from the small numbers that administrators choose.
	classBase = 0x6d000000
)

// classID is the net_cls class ID that marks an instance's sockets on cgroup v1, where sockets have no cgroup ID.
func classID(s *change.NetSockets) uint32 { return classBase + uint32(s.CgroupID) }

// cgroupGone reports whether an instance's cgroup has been deleted, or replaced by one with the same path.
func cgroupGone(s *change.NetSockets) bool {
	if s.Version != 1 {
		return !hasInode(s.Dir, s.CgroupID)
	}
	_, err := os.Stat(s.Dir)
	return errors.Is(err, fs.ErrNotExist)
}

func readClassID(s *change.NetSockets) (uint32, error) {
	text, err := os.ReadFile(filepath.Join(s.Dir, classFile))
	if err != nil {
		return 0, err
	}
	id, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 32)
	return uint32(id), err
}

func writeClassID(s *change.NetSockets, id uint32) error {
	if err := os.WriteFile(filepath.Join(s.Dir, classFile), fmt.Append(nil, id), 0); err != nil {
		return fmt.Errorf("set the class ID of the instance's sockets: %w", err)
	}
	return nil
}

// checkClassIDIsSafe rejects a node that also uses cgroup v2. Once any class ID is set, older kernels miscount the
// references of accepted sockets to their v2 cgroup, and free it while it is in use (cgroup_sk_alloc in
// kernel/cgroup/cgroup.c, CVE-2020-14356). The root cgroup is not counted. A test for the fix could crash the node.
func checkClassIDIsSafe(procRoot string) error {
	membership, err := os.ReadFile(filepath.Join(procRoot, "1/cgroup"))
	if err != nil {
		return fmt.Errorf("check whether the node uses cgroup v2: %w", err)
	}

	for line := range strings.Lines(string(membership)) {
		if path, unified := strings.CutPrefix(line, "0::"); unified && strings.TrimSpace(path) != "/" {
			return errors.New("the instance uses the host network, and marking its sockets can crash an older kernel " +
				"while cgroup v2 is mounted alongside v1: boot the node with systemd.legacy_systemd_cgroup_controller=1, " +
				"or use Linux 5.10 or later")
		}
	}
	return nil
}

// setClassID marks the open and future sockets of an instance on cgroup v1.
func setClassID(s *change.NetSockets) error {
	if s == nil || s.Version != 1 {
		return nil
	}
	return writeClassID(s, classID(s))
}

// resetClassID reverts setClassID, unless the cgroup is gone or has another class ID.
func resetClassID(s *change.NetSockets) error {
	if s == nil || s.Version != 1 {
		return nil
	}
	id, err := readClassID(s)
	if err == nil && id == classID(s) {
		err = writeClassID(s, 0)
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENODEV) {
		return nil
	}
	return err
}

// instanceSockets are the TCP sockets that an instance has when a fault starts.
type instanceSockets struct {
	listeners []netip.AddrPort
	flows     []netfaultNetFlow
	// ports has the local port of each connection, by socket cookie. Only the legacy classifiers need it.
	ports map[uint64]uint16
}

func (s instanceSockets) store(objs *netfaultObjects) error {
	for _, l := range s.listeners {
		key := netfaultNetEndpoint{Address: l.Addr().As16(), Port: uint32(l.Port())}
		if err := objs.NetListeners.Put(key, uint32(1)); err != nil {
			return fmt.Errorf("select listener %v: %w", l, err)
		}
	}

	for _, flow := range s.flows {
		if err := objs.NetFlows.Put(flow, uint32(1)); err != nil {
			return fmt.Errorf("select the connection from port %d: %w", flow.LocalPort, err)
		}
	}

	for cookie, port := range s.ports {
		if err := objs.NetSockets.Put(cookie, netfaultNetSocket{Port: port, Own: 1}); err != nil {
			return fmt.Errorf("select the socket at port %d: %w", port, err)
		}
	}
	return nil
}

// listSockets finds the sockets of a rule's instance, or returns why they cannot be distinguished from others.
func listSockets(procRoot string, ns *namespace, r *change.NetRule) (out instanceSockets, err error) {
	pids, err := socketOwners(r)
	if err != nil {
		return out, err
	}
	if r.Sockets.Version == 1 && isLegacy(r) {
		if err := checkClassIDIsSafe(procRoot); err != nil {
			return out, err
		}
	}

	all, err := ns.tcpSockets()
	if err != nil {
		return out, err
	}

	addresses, err := ns.addresses()
	if err != nil {
		return out, err
	}

	inodes, err := socketInodes(procRoot, pids)
	if err != nil {
		return out, err
	}

	var foreign []netip.AddrPort
	for _, s := range all {
		switch {
		case s.State != netlink.TCP_LISTEN:
		case inodes[s.INode]:
			out.listeners = append(out.listeners, endpoints(s, addresses)...)
		default:
			foreign = append(foreign, endpoints(s, addresses)...)
		}
	}

	for _, l := range out.listeners {
		if slices.Contains(foreign, l) {
			return out, fmt.Errorf("another process on the host also listens on port %d, so the fault would affect it too: "+
				"give the instance its own port", l.Port())
		}
	}

	out.ports = map[uint64]uint16{}
	for _, s := range all {
		if s.State == netlink.TCP_LISTEN || !inodes[s.INode] {
			continue
		}

		local := netip.AddrPortFrom(toAddr(s.ID.Source), s.ID.SourcePort)
		if isLegacy(r) {
			out.ports[uint64(s.ID.Cookie[1])<<32|uint64(s.ID.Cookie[0])] = local.Port()
		}
		if !slices.Contains(out.listeners, local) {
			out.flows = append(out.flows, netfaultNetFlow{
				Local: local.Addr().As16(), Remote: toAddr(s.ID.Destination).As16(),
				LocalPort: local.Port(), RemotePort: s.ID.DestinationPort, Protocol: unix.IPPROTO_TCP,
			})
		}
	}
	return out, nil
}

// endpoints returns the addresses at which a listener can accept connections. The IPv6 wildcard includes IPv4.
func endpoints(listener *netlink.Socket, addresses []netip.Addr) (all []netip.AddrPort) {
	bound := toAddr(listener.ID.Source)
	if !bound.IsUnspecified() {
		return []netip.AddrPort{netip.AddrPortFrom(bound, listener.ID.SourcePort)}
	}
	for _, a := range addresses {
		if a.Is4() || bound.Is6() {
			all = append(all, netip.AddrPortFrom(a, listener.ID.SourcePort))
		}
	}
	return all
}

func toAddr(ip net.IP) netip.Addr {
	a, _ := netip.AddrFromSlice(ip)
	return a.Unmap()
}

// socketOwners returns the processes in a rule's cgroup, or why the kernel cannot identify their sockets.
func socketOwners(r *change.NetRule) (pids []string, err error) {
	s := r.Sockets
	err = filepath.WalkDir(s.Dir+"/", func(dir string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		procs, err := os.ReadFile(filepath.Join(dir, "cgroup.procs"))
		if s.Version == 1 && len(procs) > 0 && filepath.Clean(dir) != s.Dir {
			return fmt.Errorf("the processes in %s would not inherit the class ID: run the instance in a single cgroup", dir)
		}
		pids = append(pids, strings.Fields(string(procs))...)
		return err
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list the instance's processes: %w", err)
	}

	member := slices.Contains(pids, strconv.Itoa(r.Namespace.PID))
	if s.Version != 1 {
		if !member || !hasInode(s.Dir, s.CgroupID) {
			return nil, fmt.Errorf("the instance is no longer in cgroup %s: retry after the next discovery scan", s.Dir)
		}
		return pids, nil
	}
	if !member {
		return nil, fmt.Errorf("the instance uses the host network on cgroup v1 and is not in the net_cls cgroup %s, "+
			"so its traffic cannot be selected: run it in a container on a node that mounts net_cls, or use cgroup v2", s.Dir)
	}

	id, err := readClassID(s)
	if err == nil && id != 0 && id != classID(s) {
		err = fmt.Errorf("other software has set %s to %d, and the fault needs it to select the instance's traffic: "+
			"reset it to 0, or choose another kind of fault", filepath.Join(s.Dir, classFile), id)
	}
	return pids, err
}

// socketInodes returns the inode numbers of the sockets that some processes have open.
func socketInodes(procRoot string, pids []string) (map[uint32]bool, error) {
	inodes := map[uint32]bool{}
	for _, pid := range pids {
		dir := filepath.Join(procRoot, pid, "fd")
		entries, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, unix.ESRCH) {
			return nil, fmt.Errorf("list the instance's sockets: %w", err)
		}

		for _, entry := range entries {
			target, _ := os.Readlink(filepath.Join(dir, entry.Name())) // empty if it has been closed
			if number, ok := strings.CutPrefix(target, "socket:["); ok {
				inode, _ := strconv.ParseUint(strings.TrimSuffix(number, "]"), 10, 32)
				inodes[uint32(inode)] = true
			}
		}
	}
	return inodes, nil
}

func (ns *namespace) tcpSockets() (all []*netlink.Socket, err error) {
	err = ns.run(func() error {
		for _, family := range []uint8{unix.AF_INET, unix.AF_INET6} {
			some, err := retryDump(func() ([]*netlink.Socket, error) { return netlink.SocketDiagTCP(family) })
			if err != nil {
				return fmt.Errorf("list TCP sockets (kernel module tcp_diag): %w", err)
			}
			all = append(all, some...)
		}
		return nil
	})
	return all, err
}

// addresses returns the local addresses of the namespace.
func (ns *namespace) addresses() (out []netip.Addr, err error) {
	links, err := ns.links()
	if err != nil {
		return nil, err
	}

	all, err := retryDump(func() ([]netlink.Addr, error) { return ns.handle.AddrList(nil, netlink.FAMILY_ALL) })
	if err != nil {
		return nil, fmt.Errorf("list addresses: %w", err)
	}

	for _, a := range all {
		if l := linkByIndex(links, a.LinkIndex); l != nil && l.Attrs().Name != serviceLink {
			out = append(out, toAddr(a.IP))
		}
	}
	return out, nil
}
