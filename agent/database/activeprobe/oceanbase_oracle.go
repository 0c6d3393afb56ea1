package activeprobe

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// The statements for a tenant in Oracle mode. A DATE has whole seconds, and so has the lag.
const (
	oracleLogStreams = `/* mooring */ SELECT LS_ID AS "id", ROLE AS "role", ACCESS_MODE AS "mode", GREATEST(0, ROUND(` +
		`(CAST(SYS_EXTRACT_UTC(SYSTIMESTAMP) AS DATE) - DATE '1970-01-01') * 86400 - END_SCN / 1000000000)) AS "age" ` +
		`FROM SYS.V$OB_LOG_STAT`
	oracleWrite = "/* mooring */ MERGE INTO mooring.heartbeat h USING (SELECT '%s' AS id FROM DUAL) n ON (h.id = n.id) " +
		"WHEN MATCHED THEN UPDATE SET ts = SYSTIMESTAMP, seq = seq + 1 " +
		"WHEN NOT MATCHED THEN INSERT (id, ts, seq) VALUES (n.id, SYSTIMESTAMP, 1)"
)

// Offsets and bits in the packets of a login, including their header (ob_mysql_packet.h in OceanBase).
const (
	oracleCapabilityAt = 7
	oracleCapability   = 1 << 3 // bit 27, OB_CLIENT_SUPPORT_ORACLE_MODE
	oracleStatusAt     = 7
	oracleStatus       = 1 << 2 // OB_SERVER_STATUS_RESERVED_OR_ORACLE_MODE
)

// oracleLogin adds the capability that a tenant in Oracle mode requires to a cleartext login, and reads the tenant's
// mode from the reply. The driver has no option for either.
type oracleLogin struct {
	net.Conn
	done, oracle bool
}

// Write implements net.Conn.
func (c *oracleLogin) Write(b []byte) (int, error) {
	if c.done || len(b) <= oracleCapabilityAt || b[3] != 1 {
		return c.Conn.Write(b)
	}
	login := slices.Clone(b)
	defer clear(login) // it contains the password's hash
	login[oracleCapabilityAt] |= oracleCapability
	return c.Conn.Write(login)
}

// Read implements net.Conn.
func (c *oracleLogin) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if !c.done && n > oracleStatusAt && b[3] > 0 && b[4] == 0 {
		c.oracle = b[oracleStatusAt]&oracleStatus != 0
		c.done = true
	}
	return n, err
}

// explainOracleTLS adds the remedy if a tenant in Oracle mode has rejected an encrypted login.
func explainOracleTLS(err error, t Target) error {
	var f *Failure
	if errors.As(err, &f) && f.Detail == "error 1235" && t.Spec.TLS == state.TLSVerifyCA {
		f.Detail += " (disable the probe's tls setting for a tenant in Oracle mode)"
	}
	return err
}

// Write implements session.
func (s oceanBase) Write(id string) error {
	if !s.oracle {
		return s.mysqlSession.Write(id)
	}
	// The driver would escape a parameter with backslashes, which are ordinary characters here.
	return s.exec(fmt.Sprintf(oracleWrite, strings.ReplaceAll(id[:min(len(id), 255)], "'", "''")))
}
