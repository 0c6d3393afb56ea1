package discovery

import (
	"bytes"
	"io"
	"os"
	"strings"
)

// maxMounts limits how many bytes of a mountinfo file are read.
const maxMounts = 1 << 20

// containerName returns the name of the container that runs a pod's process, or "" if it is unknown.
func (v *view) containerName(pid int, uid string) string {
	f, err := os.Open(v.proc.path(pid, "mountinfo"))
	if err != nil {
		return ""
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, maxMounts))
	if err != nil {
		return ""
	}
	return containerInMounts(data, uid)
}

// containerInMounts finds a container's name in /proc/PID/mountinfo (see proc(5)). The kubelet mounts a
// termination message file from <kubelet root>/pods/<uid>/containers/<name>/<hash> into each container.
// The fourth field contains that path, relative to its file system. The result is "" if the mounts name
// several containers.
func containerInMounts(data []byte, uid string) string {
	var sources []string
	for line := range bytes.Lines(data) {
		if fields := strings.Fields(string(line)); len(fields) >= 5 {
			sources = append(sources, fields[3])
		}
	}
	return containerInSources(sources, uid)
}

// containerInSources is containerInMounts for the source paths of a container's mounts.
func containerInSources(sources []string, uid string) string {
	before := "/pods/" + uid + "/"
	name := ""
	for _, source := range sources {
		if strings.Count(source, before) != 1 {
			continue
		}

		_, rest, _ := strings.Cut(source, before)
		elems := strings.Split(rest, "/")
		if len(elems) != 3 || elems[0] != "containers" || !isPathElement(elems[1]) {
			continue
		}
		if name != "" && name != elems[1] {
			return ""
		}
		name = elems[1]
	}
	return name
}
