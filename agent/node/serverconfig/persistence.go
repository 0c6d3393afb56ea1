package serverconfig

import (
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
)

// CheckPersistence returns an error unless a server is known to load its data again after a restart. The error is a
// clause that explains why.
func (r Reader) CheckPersistence(in *state.Instance) error {
	s := r.open(in)
	var err error
	switch {
	case !in.Engine.Description().OptionalPersistence:
	case in.Engine.Wire() == state.WireRedis:
		err = s.checkAppendOnly()
	default:
		err = s.checkWiredTigerFiles()
	}

	if err != nil {
		return err
	}
	return s.checkVolume()
}

// checkAppendOnly needs both the running and the configured state, because CONFIG SET can change either way. A
// snapshot is not enough: a primary that returns with older data makes its replicas discard the rest.
func (s *server) checkAppendOnly() error {
	if !s.hasOpenFile(".aof") {
		return errors.New("it writes no append-only file (appendonly)")
	}
	settings, err := s.redisSettings()
	if err != nil {
		return fmt.Errorf("it is unknown whether it starts with appendonly (%w)", err)
	}
	if !strings.EqualFold(settings["appendonly"], "yes") {
		return errors.New("its arguments and files do not set appendonly, so it would not load its append-only file")
	}
	return nil
}

func (s *server) hasOpenFile(suffix string) bool {
	dir := s.procPath("fd")
	entries, _ := os.ReadDir(dir) // a server that has exited has none
	for _, e := range entries {
		if name, _ := os.Readlink(filepath.Join(dir, e.Name())); strings.HasSuffix(name, suffix) {
			return true
		}
	}
	return false
}

// checkWiredTigerFiles detects MongoDB's in-memory storage engine.
func (s *server) checkWiredTigerFiles() error {
	if !s.hasOpenFile("/WiredTiger.wt") {
		return errors.New("it has no WiredTiger files, so its storage engine may keep the data in memory")
	}
	return nil
}

// checkVolume rejects data in a container's own file system, which every restart discards.
func (s *server) checkVolume() error {
	if s.ContainerID == "" || s.DataDir == "" {
		return nil
	}
	mounted := false
	err := host.EachMount(s.Host.ProcRoot(), s.MainPID, func(_, _, at string) {
		mounted = mounted || at != "/" && strings.HasPrefix(path.Clean(s.DataDir)+"/", at+"/")
	})
	if err == nil && !mounted {
		return fmt.Errorf("its data directory %q is not on a volume", s.DataDir)
	}
	return err
}
