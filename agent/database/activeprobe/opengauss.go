package activeprobe

import (
	"context"
	"crypto/hmac"
	"crypto/md5"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"net"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// gaussVersion is the openGauss protocol version 3.51 (PG_PROTOCOL_LATEST in
// src/include/libpq/pqcomm.h). With version 3.0, the server does not send the hash iteration count.
const gaussVersion = 3<<16 | 51

const (
	// gaussRead is postgresRead with the function names of PostgreSQL 9.2. An account that is not a
	// superuser can see only whether a WAL receiver exists. The replay location is a record of term and lsn
	// (builtin_funcs.ini in openGauss).
	gaussRead = `/* mooring */ SELECT r, current_setting('transaction_read_only') = 'on',
CASE WHEN r AND w.receiver_pid IS NOT NULL THEN d::bigint END,
CASE WHEN r AND w.receiver_pid IS NOT NULL AND d <= 0 THEN 0
WHEN r THEN extract(epoch FROM clock_timestamp() - pg_last_xact_replay_timestamp()) END
FROM (SELECT pg_is_in_recovery() AS r,
pg_xlog_location_diff(pg_last_xlog_receive_location(), (pg_last_xlog_replay_location()).lsn) AS d) s
LEFT JOIN pg_stat_get_wal_receiver() w ON true`
	gaussWrite = `/* mooring */ INSERT INTO mooring.heartbeat (id, ts, seq) VALUES ($1, clock_timestamp(), 1)
ON DUPLICATE KEY UPDATE ts = clock_timestamp(), seq = heartbeat.seq + 1`
)

// loginOpenGauss logs in to openGauss. The PostgreSQL driver does not support its sha256 method, so this
// function authenticates first and then passes the connection to the driver.
func loginOpenGauss(conn net.Conn, t Target, l *Login) (session, error) {
	cfg, err := driverConfig(t)
	if err != nil {
		return nil, err
	}
	cfg.DialFunc = func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }
	if t.Spec.TLS == state.TLSVerifyCA {
		offered, err := offersTLS(conn)
		if err != nil {
			return nil, err
		}
		if !offered {
			return nil, &Failure{Reason: ReasonTLS, Detail: "the server does not support TLS"}
		}
	}

	conn, err = withTLS(conn, t, l)
	if err != nil {
		return nil, err
	}

	hello := &pgproto3.StartupMessage{ProtocolVersion: gaussVersion, Parameters: maps.Clone(cfg.RuntimeParams)}
	hello.Parameters["user"] = l.Username
	hello.Parameters["database"] = cfg.Database
	if err := sendMessage(conn, hello); err != nil {
		return nil, err
	}
	if err := authenticateGauss(conn, l); err != nil {
		return nil, err
	}
	pg, err := pgconn.Construct(&pgconn.HijackedConn{Conn: conn, ParameterStatuses: map[string]string{}, TxStatus: 'I', Config: cfg})
	if err != nil {
		return nil, &Failure{Reason: ReasonError, Detail: "the driver cannot be configured"}
	}
	return newPostgres(pg, t), nil
}

// authenticateGauss answers authentication requests until the server sends ReadyForQuery.
func authenticateGauss(conn net.Conn, l *Login) error {
	for {
		kind, body, err := receiveMessage(conn)
		if err != nil {
			return err
		}

		switch kind {
		case 'R':
			answer, err := gaussAnswer(body, l)
			if err != nil {
				return err
			}
			if answer == "" {
				continue
			}
			if err := sendMessage(conn, &pgproto3.PasswordMessage{Password: answer}); err != nil {
				return err
			}
		case 'E':
			var refusal pgproto3.ErrorResponse
			if refusal.Decode(body) != nil {
				return errProtocol
			}
			return postgresFailure(pgconn.ErrorResponseToPgError(&refusal), false)
		case 'Z':
			return nil
		case 'S', 'K', 'N': // ParameterStatus, BackendKeyData, NoticeResponse
		default:
			return errProtocol
		}
	}
}

// gaussAnswer returns the response to an authentication request, or "" if none is needed
// (sendAuthRequest in src/common/backend/libpq/auth.cpp).
func gaussAnswer(asked []byte, l *Login) (string, error) {
	const (
		letIn    = 0
		byMD5    = 5
		bySHA256 = 10
		// byMD5ForSHA256 is what an md5 rule asks of an account whose password is stored with sha256.
		byMD5ForSHA256 = 11
		storedSHA256   = 2
	)
	if len(asked) < 4 {
		return "", errProtocol
	}

	kind := binary.BigEndian.Uint32(asked)
	rest := asked[4:]
	switch {
	case kind == letIn:
		return "", nil
	case kind == byMD5 && len(rest) == 4:
		inner := md5.Sum([]byte(string(l.Password) + l.Username))
		outer := md5.Sum(append(hex.AppendEncode(nil, inner[:]), rest...))
		return "md5" + hex.EncodeToString(outer[:]), nil
	case kind == bySHA256 && len(rest) == 80 && binary.BigEndian.Uint32(rest) == storedSHA256:
		// The request has a salt (64 hex digits), a token (8 hex digits) and the iteration count.
		salt, err1 := hex.DecodeString(string(rest[4:68]))
		token, err2 := hex.DecodeString(string(rest[68:76]))
		if times := binary.BigEndian.Uint32(rest[76:]); err1 == nil && err2 == nil && times > 0 && times <= maxHashIterations {
			return gaussProof(l.Password, salt, token, int(times))
		}
		return "", errProtocol
	case kind == byMD5ForSHA256:
		return "", &Failure{Reason: ReasonAuth, Detail: "the password is stored with sha256, but the rule in pg_hba.conf " +
			"says md5: change the rule to sha256"}
	}

	return "", &Failure{
		Reason: ReasonAuth,
		Detail: fmt.Sprintf("the account uses an unsupported authentication method (%d): use sha256", kind),
	}
}

// gaussProof computes the client proof for a password (RFC 5802, and crypt_verify in
// src/common/backend/libpq/crypt.cpp).
func gaussProof(password, salt, token []byte, times int) (string, error) {
	salted, err := pbkdf2.Key(sha1.New, unsafeString(password), salt, times, sha256.Size)
	if err != nil {
		return "", &Failure{Reason: ReasonError, Detail: "the password cannot be hashed"}
	}
	key := hmacSHA256(salted, []byte("Client Key"))
	stored := sha256.Sum256(key)
	proof := hmacSHA256(stored[:], token)
	subtle.XORBytes(proof, proof, key)
	return hex.EncodeToString(proof), nil
}

func hmacSHA256(key, text []byte) []byte {
	h := hmac.New(sha256.New, key)
	h.Write(text)
	return h.Sum(nil)
}

// sendMessage sends one message.
func sendMessage(conn net.Conn, m pgproto3.FrontendMessage) error {
	b, err := m.Encode(nil)
	if err != nil {
		return &Failure{Reason: ReasonError, Detail: "the login is too long to be sent"}
	}
	_, err = conn.Write(b)
	return err
}

// receiveMessage reads one message of at most 64 KiB.
func receiveMessage(conn net.Conn) (kind byte, body []byte, err error) {
	var head [5]byte
	if _, err := io.ReadFull(conn, head[:]); err != nil {
		return 0, nil, err
	}
	n := binary.BigEndian.Uint32(head[1:])
	if n < 4 || n > 64<<10 {
		return 0, nil, errProtocol
	}
	body = make([]byte, n-4)
	_, err = io.ReadFull(conn, body)
	return head[0], body, err
}
