package rpc

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/reply"
	"github.com/mooring-dev/mooring/agent/node/serverconfig"
	"github.com/mooring-dev/mooring/deploy/probes"
)

// doubtUnsavedAccount keeps the probe from passing on Redis, unless the server would have its account after a restart.
func (a *Components) doubtUnsavedAccount(ctx context.Context, in *state.Instance, features []*agentpb.LoginFeature) {
	err := a.checkRedisAccount(ctx, in)
	if err == nil {
		return
	}

	doubt := fmt.Sprintf(
		"a restart can lose the account: %v; keep an aclfile on a volume, or declare the account in the configuration", err)
	for _, f := range features {
		if f.Name == string(probes.Probe) {
			f.Unknown = cmp.Or(f.Unknown, sanitizeUTF8(doubt))
		}
	}
}

func (a *Components) checkRedisAccount(ctx context.Context, in *state.Instance) error {
	loan, err := a.Probes.Prober().Lend(ctx, in.MainPID)
	if err != nil {
		return err
	}
	account := serverconfig.RedisAccount{Name: loan.Login.Username, PasswordHash: sha256.Sum256(loan.Login.Password)}
	loan.Wipe()

	if account.Name == "" || account.Name == "default" {
		return nil // it always exists, with the password that the server's owner has configured
	}

	conn, _, err := a.Dialer().Dial(ctx, in, "")
	if err != nil {
		return err
	}
	defer conn.Close()

	info, err := reply.QueryRow[string](conn, "INFO", "server")
	if err != nil {
		return err
	}
	for line := range strings.Lines(info) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		switch name {
		case "config_file":
			account.ConfigFile = value
		case "uptime_in_seconds":
			seconds, _ := strconv.Atoi(value) // it is a number
			// The server rounds both its start and the present time to seconds.
			account.Started = time.Now().Add(-time.Duration(seconds-1) * time.Second)
		}
	}

	return serverconfig.Reader{Host: a.Host, Pods: a.Pods}.CheckRedisAccount(in, account)
}
