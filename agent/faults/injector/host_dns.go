package injector

import (
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

const (
	dnsPort = 53
	// maxResolvConf bounds the read of a file that the database controls.
	maxResolvConf = 64 << 10
)

// checkHostDNS rejects a DNS fault on the host network that would miss some of the instance's queries.
func checkHostDNS(procRoot string, r *change.NetRule) error {
	if r.Sockets == nil || r.DNSCode == 0 && !r.DNSAddress.IsValid() && !slices.Equal(r.Ports, []uint16{dnsPort}) {
		return nil
	}
	if len(r.Peers) > 0 {
		return errors.New("on the host network, kube-proxy translates a DNS Service's address before the fault sees it: " +
			"remove peers")
	}

	conf, err := readResolvConf(filepath.Join(procRoot, strconv.Itoa(r.Namespace.PID), "root"))
	if err != nil {
		return fmt.Errorf("read the instance's /etc/resolv.conf: %w", err)
	}

	for line := range strings.Lines(conf) {
		if f := strings.Fields(line); len(f) > 1 && f[0] == "nameserver" {
			if a, err := netip.ParseAddr(f[1]); err == nil && !a.IsLoopback() && !slices.Contains(r.Spared, a) {
				return nil
			}
		}
	}

	return errors.New("the instance uses the host network and only name servers on its own node, " +
		"which faults never affect: choose another kind of fault")
}

// readResolvConf follows symbolic links within root. A missing file counts as empty.
func readResolvConf(root string) (string, error) {
	dir, err := os.Open(root)
	if err != nil {
		return "", err
	}
	defer dir.Close()
	how := &unix.OpenHow{Flags: unix.O_PATH | unix.O_CLOEXEC, Resolve: unix.RESOLVE_IN_ROOT | unix.RESOLVE_NO_MAGICLINKS}
	fd, err := safefile.OpenAt(int(dir.Fd()), "etc/resolv.conf", how)
	if errors.Is(err, unix.ENOENT) {
		return "", nil
	}

	if err != nil {
		return "", err
	}
	defer unix.Close(fd)
	// Opening a pipe or a device could block or have side effects.
	path := "/proc/self/fd/" + strconv.Itoa(fd)
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return "", err
	}

	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxResolvConf))
	return string(text), err
}
