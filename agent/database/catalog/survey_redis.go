package catalog

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/reply"
)

// maxRedisClients limits CLIENT LIST, during which the server does nothing else.
const maxRedisClients = 500

// redisInfo returns the value of the first field that a section has.
func (s *survey) redisInfo(section string, fields ...string) (string, error) {
	info, err := reply.QueryRow[string](s, "INFO", section)
	if err != nil {
		return "", err
	}
	for _, field := range fields {
		if _, rest, ok := strings.Cut(info, "\n"+field+":"); ok {
			value, _, _ := strings.Cut(rest, "\r")
			return value, nil
		}
	}
	return "", reply.ErrMalformed
}

func redisSettings(s *survey) (err error) {
	s.Version, err = s.redisInfo("server", "valkey_version", "redis_version")
	if err != nil {
		return err
	}

	perCommand := len(s.listedNames())
	if !AtLeast(s.Version, 7) {
		perCommand = 1
	}
	for names := range slices.Chunk(s.listedNames(), perCommand) {
		row, err := reply.QueryRow[[]string](s, append([]string{"CONFIG", "GET"}, names...)...)
		f, _ := errors.AsType[*activeprobe.Failure](err)
		if f != nil && f.Answered {
			s.addRedisInfoSettings()
		}
		if f != nil && f.Detail == "ERR" {
			return &cut{Gap{"the command CONFIG is disabled", "review the settings yourself, and exempt the check", true}}
		}
		if err != nil {
			return err
		}
		for i := 0; i+1 < len(row); i += 2 {
			s.addSetting(row[i], Setting{Value: row[i+1]})
		}
	}
	return nil
}

// addRedisInfoSettings adds the settings that INFO shows, for an account that cannot use CONFIG GET. The part stays
// incomplete, so a setting that cannot be read is left out.
func (s *survey) addRedisInfoSettings() {
	for _, x := range []struct{ setting, section, field string }{
		{"maxmemory", "memory", "maxmemory"},
		{"maxmemory-policy", "memory", "maxmemory_policy"},
		{"maxclients", "clients", "maxclients"},
		{"appendonly", "persistence", "aof_enabled"},
	} {
		value, err := s.redisInfo(x.section, x.field)
		if err != nil {
			continue
		}

		if x.setting == "appendonly" {
			value = map[string]string{"0": "no", "1": "yes"}[value]
		}
		s.addSetting(x.setting, Setting{Value: value})
	}
}

func redisSessions(s *survey) error {
	clients, err := s.redisInfo("clients", "connected_clients")
	if err != nil {
		return err
	}
	if countOf(clients) > maxRedisClients {
		return cutBy(
			fmt.Sprintf("listing more than %d clients would delay them", maxRedisClients), "inspect again when there are fewer",
		)
	}

	list, err := reply.QueryRow[string](s, "CLIENT", "LIST")
	if err != nil {
		return err
	}

	for line := range strings.Lines(list) {
		client := map[string]string{}
		for field := range strings.FieldsSeq(line) {
			name, value, _ := strings.Cut(field, "=")
			client[name] = value
		}
		// M is this replica's connection to its primary. A client that has not logged in also shows the default user.
		if strings.Contains(client["flags"], "M") || client["user"] == "" || client["cmd"] == "NULL" {
			continue
		}

		if strings.Contains(client["flags"], "S") {
			client["name"] = "replica"
		}
		s.addSession(client["user"], client["name"], withoutPort(client["addr"]), strings.Contains(client["flags"], "U"))
	}
	return nil
}

func surveyRedis(s *survey) {
	if _, err := s.redisInfo("server", "valkey_version"); err == nil {
		s.Fork = state.Valkey
	}
	s.read(Accounts, redisAccounts)
	s.read(Passwords, redisPasswords)
}

// redisAccounts avoids ACL LIST and ACL GETUSER, whose replies contain the hashes of passwords.
func redisAccounts(s *survey) error {
	if !AtLeast(s.Version, 7) {
		return cutBy("before version 7, Redis shows privileges only together with password hashes", "upgrade, or exempt the check")
	}

	names, err := reply.QueryRow[[]string](s, "ACL", "USERS")
	for _, name := range names {
		answer, err := reply.QueryRow[string](s, "ACL", "DRYRUN", name, "ACL", "SETUSER", name)
		if err != nil {
			return err
		}
		if err := s.addAccount(Account{Name: name, CanLogin: true, Superuser: answer == "OK"}); err != nil {
			return err
		}
	}
	return err
}

// redisPasswords logs out, and tries a command as any new client could.
func redisPasswords(s *survey) error {
	if !AtLeast(s.Version, 6, 2) {
		return cutBy("before version 6.2, Redis shows passwords only as hashes", "upgrade, or exempt the check")
	}
	defer s.disconnect()
	if _, err := s.Ask("RESET"); err != nil {
		return err
	}

	_, err := s.Ask("DBSIZE")
	if f, ok := errors.AsType[*activeprobe.Failure](err); ok &&
		(f.Reason == activeprobe.ReasonAuth || f.Reason == activeprobe.ReasonDenied) {
		return nil
	}
	if err != nil {
		return err
	}

	i := slices.IndexFunc(s.Accounts, func(a Account) bool { return a.Name == "default" })
	if i < 0 {
		i = len(s.Accounts)
		s.Accounts = append(s.Accounts, Account{Name: "default", CanLogin: true})
	}

	s.Accounts[i].NoPassword = true
	return nil
}
