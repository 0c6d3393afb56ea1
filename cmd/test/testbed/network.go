package testbed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// NodeIP is the address of the API server, the scenario's clients, and the node of a one-node cluster.
// Pods and other nodes are in the same /16 network.
const NodeIP = "10.1.0.1"

const (
	bridgeName = "pods"
	uplinkName = "eth0"
	// podsPerBlock is how many pod addresses share their third byte.
	podsPerBlock = 250
)

var (
	networkMask = net.CIDRMask(16, 32)
	// serviceRange is the API server's --service-cluster-ip-range.
	serviceRange = &net.IPNet{IP: net.IPv4(10, 96, 0, 0), Mask: networkMask}
)

// network is the network namespace of the sandbox, a node or a pod.
type network struct {
	// link is the namespace's port on its parent's bridge. The sandbox has neither.
	link   string
	parent *network
	ip     string
}

var sandboxNetwork = &network{ip: NodeIP}

func podNetwork(node *network, number int) *network {
	ip := fmt.Sprintf("10.1.%d.%d", 1+number/podsPerBlock, 1+number%podsPerBlock)
	return &network{link: fmt.Sprint("pod", number), parent: node, ip: ip}
}

func (n *network) path() string {
	if n.parent == nil {
		return fmt.Sprintf("/proc/%d/ns/net", os.Getpid())
	}
	return "/run/netns-" + n.link
}

// enter calls f with a netlink handle and a descriptor of the namespace.
func (n *network) enter(f func(h *netlink.Handle, fd int) error) error {
	ns, err := netns.GetFromPath(n.path())
	if err != nil {
		return err
	}
	defer ns.Close()
	h, err := netlink.NewHandleAt(ns, unix.NETLINK_ROUTE)
	if err != nil {
		return err
	}
	defer h.Close()
	return f(h, int(ns))
}

func device(name string) netlink.Link {
	return &netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: name}}
}

// connect creates the namespace, with a link to its parent's bridge.
func (n *network) connect() error {
	if err := os.WriteFile(n.path(), nil, 0o600); err != nil {
		return err
	}
	if _, err := rig.Run(exec.Command("unshare", "--net="+n.path(), "true")); err != nil {
		return fmt.Errorf("create network namespace: %w", err)
	}

	return n.enter(func(_ *netlink.Handle, fd int) error {
		veth := netlink.NewVeth(netlink.NewLinkAttrs())
		veth.Name = n.link
		veth.PeerName = uplinkName
		veth.PeerNamespace = netlink.NsFd(fd)
		return n.parent.enter(func(h *netlink.Handle, _ int) error {
			return cmp.Or(h.LinkAdd(veth), h.LinkSetUp(veth), h.LinkSetMaster(veth, device(bridgeName)))
		})
	})
}

// remove deletes the link immediately. The namespace ends with its last process.
func (n *network) remove() error {
	err := n.parent.enter(func(h *netlink.Handle, _ int) error { return h.LinkDel(device(n.link)) })
	return errors.Join(err, unix.Unmount(n.path(), unix.MNT_DETACH))
}

func (n *network) createForPod() error {
	if err := n.connect(); err != nil {
		return err
	}
	// In hairpin mode, a pod can reach itself through a Service.
	err := n.parent.enter(func(h *netlink.Handle, _ int) error { return h.LinkSetHairpin(device(n.link), true) })
	return cmp.Or(err, n.configure(uplinkName, net.ParseIP(n.parent.ip)))
}

func (n *network) createForNode() error {
	if err := cmp.Or(n.connect(), n.createBridge()); err != nil {
		return err
	}
	return n.enter(func(h *netlink.Handle, _ int) error {
		return cmp.Or(h.LinkSetUp(device(uplinkName)), h.LinkSetMaster(device(uplinkName), device(bridgeName)))
	})
}

func (n *network) createBridge() error {
	err := n.enter(func(h *netlink.Handle, _ int) error {
		return h.LinkAdd(&netlink.Bridge{LinkAttrs: netlink.LinkAttrs{Name: bridgeName}})
	})
	return cmp.Or(err, n.configure(bridgeName, nil))
}

// configure enables loopback and a link, and routes Service addresses through that link and an optional gateway.
func (n *network) configure(name string, gateway net.IP) error {
	ip := net.ParseIP(n.ip).To4()
	// A fixed MAC address keeps ARP caches valid across a reboot. A bridge would also change its own with its ports.
	mac := append(net.HardwareAddr{2, 0}, ip...)
	return n.enter(func(h *netlink.Handle, _ int) error {
		link, err := h.LinkByName(name)
		if err != nil {
			return err
		}
		return errors.Join(
			h.LinkSetUp(device("lo")),
			h.LinkSetHardwareAddr(link, mac),
			h.LinkSetUp(link),
			h.AddrAdd(link, &netlink.Addr{IPNet: &net.IPNet{IP: ip, Mask: networkMask}}),
			h.RouteAdd(&netlink.Route{LinkIndex: link.Attrs().Index, Dst: serviceRange, Gw: gateway}))
	})
}

// Link returns the node's end of the pod's network link.
func (p *Pod) Link() (name string) {
	p.visit(func(r *runningPod) { name = r.network.link })
	return name
}

// Dial connects from the pod's address to an IP address. Unlike the node's traffic, that is subject to network faults.
func (p *Pod) Dial(ctx context.Context, network, address string) (c net.Conn, err error) {
	var path string
	p.visit(func(r *runningPod) { path = r.network.path() })
	there, err := netns.GetFromPath(path)
	if err != nil {
		return nil, err
	}
	defer there.Close()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	here, err := netns.Get()
	if err != nil {
		return nil, err
	}
	defer here.Close()
	if err := netns.Set(there); err != nil {
		return nil, err
	}

	c, err = new(net.Dialer).DialContext(ctx, network, address)
	if err := netns.Set(here); err != nil {
		panic(err) // other goroutines would inherit the namespace
	}
	return c, err
}
