package injector

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestAVolumeIsThePodsOwnOrADirectoryBesideOthers(t *testing.T) {
	const volumes = "/var/lib/kubelet/pods/"
	for name, c := range map[string]struct {
		container, host string
		shared          string
	}{
		"a volume of a CSI driver": {
			container: "1 0 253:99 / /data rw - ext4 /dev/dm-1 rw\n",
			host: "2 0 253:99 / /var/lib/kubelet/plugins/kubernetes.io/csi/driver/4f/globalmount rw - ext4 /dev/dm-1 rw\n" +
				"3 0 253:99 / " + volumes + "u1/volumes/kubernetes.io~csi/pv-1/mount rw - ext4 /dev/dm-1 rw\n",
		},
		"a subPath of it": {
			container: "1 0 253:99 /pgdata /data rw - ext4 /dev/dm-1 rw\n",
			host: "3 0 253:99 / " + volumes + "u1/volumes/kubernetes.io~csi/pv-1/mount rw - ext4 /dev/dm-1 rw\n" +
				"4 0 253:99 /pgdata " + volumes + "u1/volume-subpaths/pv-1/db/0 rw - ext4 /dev/dm-1 rw\n",
		},
		"a disk that is a local volume": {
			container: "1 0 253:99 / /data rw - xfs /dev/sdb rw\n",
			host: "2 0 253:99 / /mnt/disks/one rw - xfs /dev/sdb rw\n" +
				"3 0 253:99 / " + volumes + "u1/volumes/kubernetes.io~local-volume/pv-1 rw - xfs /dev/sdb rw\n",
		},
		"a directory of local-path-provisioner": {
			container: "1 0 253:99 /pvc-1_shop_orders /data rw - ext4 /dev/sdb rw\n",
			host:      "2 0 253:99 / /data rw - ext4 /dev/sdb rw\n",
			shared:    `other data outside the volume directory "/pvc-1_shop_orders"`,
		},
		"a directory that is a local volume": {
			container: "1 0 253:99 /one /data rw - ext4 /dev/sdb rw\n",
			host: "2 0 253:99 / /mnt/all rw - ext4 /dev/sdb rw\n2 0 253:99 /one /mnt/disks/one rw - ext4 /dev/sdb rw\n" +
				"3 0 253:99 /one " + volumes + "u1/volumes/kubernetes.io~local-volume/pv-1 rw - ext4 /dev/sdb rw\n",
			shared: `other data outside the volume directory "/one"`,
		},
		"a volume that another pod has, too": {
			container: "1 0 253:99 / /data rw - ext4 /dev/dm-1 rw\n",
			host: "3 0 253:99 / " + volumes + "u1/volumes/kubernetes.io~csi/pv-1/mount rw - ext4 /dev/dm-1 rw\n" +
				"4 0 253:99 /backup " + volumes + "u2/volume-subpaths/pv-1/copy/0 rw - ext4 /dev/dm-1 rw\n",
			shared: "a volume of the pod with UID u2",
		},
	} {
		t.Run(name, func(t *testing.T) {
			proc := t.TempDir()
			const others = "9 0 8:1 /etc/hosts /etc/hosts rw - ext4 /dev/sda1 rw\n"
			fakenode.Write(t, filepath.Join(proc, "42/mountinfo"), others+c.container)
			fakenode.Write(t, filepath.Join(proc, "1/mountinfo"), others+c.host)
			require.NoError(t, os.Mkdir(filepath.Join(proc, "1/root"), 0o755))
			a := &testAgent{inspector: &Inspector{host: host.New(host.Config{ProcRoot: proc, StateDir: t.TempDir()})}}
			in := &state.Instance{PodUID: "u1", MainPID: 42, DataDevice: state.Device{Major: 253, Minor: 99}}
			got, err := a.inspector.otherData(in, in.DataDevice)
			require.NoError(t, err)
			if c.shared == "" {
				require.Empty(t, got)
			} else {
				require.Contains(t, got, c.shared)
				require.Contains(t, a.inspector.VolumeUsers(in, in.DataDevice)[in.DataDevice], c.shared)
			}
		})
	}
}
