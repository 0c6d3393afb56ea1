package servercache

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/database/reply"
)

// readInnoDB reads the state of the buffer pool. In MySQL and older MariaDB, the size is a multiple of
// the chunk size times the number of pool instances, and a background thread resizes it. Since MariaDB
// 10.11.12, 11.4.6 and 11.8.2, the size is a multiple of 1 MiB, and SET waits for the resize.
func readInnoDB(s Server) (Cache, error) {
	v, err := showValues(s, "SHOW /* mooring */ GLOBAL VARIABLES LIKE 'innodb%'")
	if err != nil {
		return Cache{}, err
	}

	st, err := showValues(s, "SHOW /* mooring */ GLOBAL STATUS LIKE 'innodb%'")
	if err != nil {
		return Cache{}, err
	}

	c := Cache{Bytes: number(v, "innodb_buffer_pool_size"), Unit: 1 << 20, MaxBytes: number(v, "innodb_buffer_pool_size_max")}
	if c.Bytes <= 0 {
		return c, fmt.Errorf("the server does not report innodb_buffer_pool_size")
	}
	if chunk := number(v, "innodb_buffer_pool_chunk_size"); chunk > 0 {
		c.Unit = chunk * max(number(v, "innodb_buffer_pool_instances"), 1)
	}

	page := max(number(v, "innodb_page_size"), 4<<10)
	c.UsedBytes = (number(st, "innodb_buffer_pool_pages_total") - number(st, "innodb_buffer_pool_pages_free")) * page
	// Freed pages, such as those of a dropped table, still occupy memory.
	came := (number(st, "innodb_pages_read") + number(st, "innodb_pages_created")) * page
	c.TouchedBytes = min(max(came, c.UsedBytes), c.Bytes)
	// These status messages mark the end of a resize. The status may be stale just after a request, so
	// the page count is checked too.
	status := st["innodb_buffer_pool_resize_status"]
	over := status == "" || strings.HasPrefix(status, "Completed") || strings.HasPrefix(status, "Size did not change")
	if strings.Contains(status, "failed") || strings.Contains(status, "aborted") {
		// The message remains until the next resize.
		c.GaveUp = strings.Map(printable, status)
		return c, nil
	}

	total := number(st, "innodb_buffer_pool_pages_total") * page
	c.Changing = !over || total > c.Bytes || total < c.Bytes-c.Bytes/8
	return c, nil
}

func setInnoDB(s Server, bytes int64) error {
	// Otherwise MariaDB would cancel the statement after the session's two-second timeout. MySQL does
	// not have this variable, and its timeout applies only to SELECT.
	_, _ = s.Ask("SET /* mooring */ SESSION max_statement_time=0")
	_, err := s.Ask("SET /* mooring */ GLOBAL innodb_buffer_pool_size=" + strconv.FormatInt(bytes, 10))
	if err != nil && strings.HasSuffix(err.Error(), "error 1221") {
		// MariaDB 10.11.12 and later stops withdrawing pages after a timeout, for example under
		// concurrent reads. A retry continues from that point.
		return fmt.Errorf("%w: %w", errRetry, err)
	}
	return err
}

// showValues returns the result of a SHOW statement as a map with lowercase names.
func showValues(s Server, sql string) (map[string]string, error) {
	type variable struct {
		Name  string
		Value string
	}
	variables, err := reply.Query[variable](s, sql)
	if err != nil {
		return nil, err
	}

	values := make(map[string]string, len(variables))
	for _, v := range variables {
		values[strings.ToLower(v.Name)] = v.Value
	}
	return values, nil
}

// number parses a value. It returns 0 if the value is missing, invalid or negative.
func number(all map[string]string, name string) int64 {
	n, err := strconv.ParseInt(all[name], 10, 64)
	if err != nil || n < 0 {
		return 0
	}
	return n
}

func printable(r rune) rune {
	if r < ' ' || r > '~' {
		return -1
	}
	return r
}
