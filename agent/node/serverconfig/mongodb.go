package serverconfig

import (
	"cmp"
	"errors"
	"strconv"
	"strings"

	"sigs.k8s.io/yaml"
)

// wiredTigerCacheBytes returns the size of MongoDB's cache. The default depends on the memory that the server has found
// at its start, which is not known.
func (s *server) wiredTigerCacheBytes() (int64, error) {
	const (
		smallestBytes = 256 << 20
		largestGB     = 10_000
	)
	args, err := s.arguments()
	if err != nil {
		return 0, err
	}

	var file struct {
		Storage struct {
			WiredTiger struct {
				EngineConfig struct {
					CacheSizeGB  float64 `json:"cacheSizeGB"`
					ConfigString string  `json:"configString"`
				} `json:"engineConfig"`
			} `json:"wiredTiger"`
		} `json:"storage"`
	}
	if name := cmp.Or(flagValue(args, "--config"), flagValue(args, "-f")); name != "" {
		data, err := s.readFile(name)
		if err != nil {
			return 0, err
		}
		if yaml.Unmarshal(data, &file) != nil {
			return 0, errors.New("its configuration file is not plain YAML")
		}
	}

	config := file.Storage.WiredTiger.EngineConfig
	if strings.Contains(config.ConfigString+flagValue(args, "--wiredTigerEngineConfigString"), "cache_size") {
		return 0, errors.New("a configuration string of WiredTiger sets the size")
	}
	if value := flagValue(args, "--wiredTigerCacheSizeGB"); value != "" {
		config.CacheSizeGB, _ = strconv.ParseFloat(value, 64) // an error leaves no size
	}
	if gb := config.CacheSizeGB; gb > 0 && gb <= largestGB {
		return max(int64(gb*(1<<30)), smallestBytes), nil
	}
	return 0, errors.New("its arguments and files do not set wiredTigerCacheSizeGB")
}

// flagValue returns the last value of a flag, or "".
func flagValue(args []string, flag string) (value string) {
	for i, arg := range args {
		if rest, found := strings.CutPrefix(arg, flag+"="); found {
			value = rest
		} else if arg == flag && i+1 < len(args) {
			value = args[i+1]
		}
	}
	return value
}
