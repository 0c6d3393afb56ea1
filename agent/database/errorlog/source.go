package errorlog

import (
	"cmp"
	"errors"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

const (
	// A server opens its log early, so only the first descriptors are searched.
	maxDescriptors = 16
	maxListBytes   = 4096
	// podLogs is where the kubelet has the runtime write the output of containers.
	podLogs = "/var/log/pods"
	hostPID = 1
)

// source is a file in the root directory of a process.
type source struct {
	pid  int
	path string
}

// sourcesOf lists the files that may be the log of a server, the most likely first.
func (m *Monitor) sourcesOf(in *state.Instance) (all []source) {
	if tableOf(in.Engine) == postgres && in.DataDir != "" {
		// The logging collector lists its files as "stderr log/postgresql.log".
		list, _ := m.files.Read(m.procRoot, in.MainPID, path.Join(in.DataDir, "current_logfiles"), maxListBytes)
		for line := range strings.Lines(string(list)) {
			_, name, _ := strings.Cut(strings.TrimSpace(line), " ")
			if !path.IsAbs(name) {
				name = path.Join(in.DataDir, name)
			}
			all = append(all, source{in.MainPID, name})
		}
	}

	for fd := 1; fd < maxDescriptors; fd++ {
		name, _ := os.Readlink(filepath.Join(m.procRoot, strconv.Itoa(in.MainPID), "fd", strconv.Itoa(fd)))
		isOutput := fd <= 2 && path.IsAbs(name) && !strings.HasPrefix(name, "/dev/")
		if s := (source{in.MainPID, name}); (isOutput || isLogName(name) || mysqlJSONName.MatchString(name)) && !slices.Contains(all, s) {
			all = append(all, s)
		}
	}
	if name, err := m.containerLog(in); err == nil {
		all = append(all, source{hostPID, name})
	}

	if tableOf(in.Engine) == redis {
		all = append(all, m.redisLogs(in)...)
	}
	return all
}

// redisLogs lists the files in the usual places of Redis's logfile, which it opens only to append a line.
func (m *Monitor) redisLogs(in *state.Instance) (all []source) {
	for _, dir := range []string{in.DataDir, "/var/log/redis", "/var/log/valkey"} {
		if dir == "" {
			continue
		}
		names, _ := m.files.List(m.procRoot, in.MainPID, dir) // most do not exist
		slices.Sort(names)
		for _, name := range names {
			if isLogName(name) && !strings.Contains(name, "sentinel") && len(all) < maxDescriptors {
				all = append(all, source{in.MainPID, path.Join(dir, name)})
			}
		}
	}
	return all
}

// mysqlJSONName is that of log_sink_json, such as mysqld.err.00.json.
var mysqlJSONName = regexp.MustCompile(`\.\d\d\.json$`)

// isLogName leaves out the logs of statements, and those of storage engines, which have numbers as names.
func isLogName(name string) bool {
	stem, ok := strings.CutSuffix(path.Base(name), ".log")
	other := func(word string) bool { return strings.Contains(stem, word) }
	return ok && strings.Trim(stem, "0123456789") != "" && !slices.ContainsFunc([]string{"slow", "audit", "general"}, other)
}

// podCgroup matches the innermost pod in a cgroup's path, as either cgroup driver names it.
var podCgroup = regexp.MustCompile(`.*[/-]pod([0-9a-f_-]{32,36})[./]`)

// kubeletUID returns the UID by which the kubelet names a pod's directories. The instance has no UID without a policy,
// and that of the mirror pod for a static pod.
func kubeletUID(in *state.Instance) string {
	if found := podCgroup.FindStringSubmatch(in.Cgroup.Path); found != nil {
		return strings.ReplaceAll(found[1], "_", "-")
	}
	return in.PodUID
}

// containerLog returns the file of the container's latest run, such as 3.log.
func (m *Monitor) containerLog(in *state.Instance) (string, error) {
	uid := kubeletUID(in)
	if uid == "" || in.Container == "" {
		return "", errors.ErrUnsupported
	}

	dir := path.Join(podLogs, in.Namespace+"_"+in.Pod+"_"+uid, in.Container)
	names, err := safefile.Await(&m.files, timeout, dir, func() ([]string, error) { return safefile.List(m.procRoot, hostPID, dir) })
	latest := -1
	for _, name := range names {
		if run, err := strconv.Atoi(strings.TrimSuffix(name, ".log")); err == nil {
			latest = max(latest, run)
		}
	}
	if latest < 0 {
		return "", cmp.Or(err, os.ErrNotExist)
	}
	return path.Join(dir, strconv.Itoa(latest)+".log"), nil
}
