package servercache

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// checkTiDB rejects a memory limit that does not exceed a tidb_server_memory_limit given in bytes. It
// accepts any limit if the setting is a percentage or is unavailable, as before TiDB 6.4.
func checkTiDB(s Server, limit int64) error {
	all, err := showValues(s, "SHOW /* mooring */ GLOBAL VARIABLES LIKE 'tidb_server_memory_limit'")
	if err != nil {
		return nil
	}

	text := all["tidb_server_memory_limit"]
	digits := strings.TrimRight(text, "KMGTiB")
	shift := map[string]int{"K": 10, "M": 20, "G": 30, "T": 40}[strings.TrimRight(text[len(digits):], "iB")]
	n, err := strconv.ParseFloat(digits, 64) // fails for a percentage
	if err != nil || math.Ldexp(n, shift) < float64(limit) {
		return nil
	}

	return fmt.Errorf("tidb_server_memory_limit is %.40s, so the server would be OOM-killed at %dMi before it cancels a statement: "+
		"set it to a percentage first, which applies to each server's own limit", text, limit>>20)
}
