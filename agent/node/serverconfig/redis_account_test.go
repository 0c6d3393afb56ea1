package serverconfig

import (
	"crypto/sha256"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestARedisAccountMustSurviveARestart(t *testing.T) {
	hash := sha256.Sum256([]byte("secret"))
	saved := fmt.Sprintf("user default on nopass\nuser mooring on #%x +info\n", hash)
	const emptyDir = "1 0 0:9 / / rw - overlay overlay rw\n2 1 8:1 /pods/u/volumes/kubernetes.io~empty-dir/d /data rw - ext4 /dev/sda1 rw\n"
	const (
		absent    = "neither its ACL file"
		temporary = "not on a persistent volume"
	)

	for name, c := range map[string]struct {
		process
		configFile string
		// unchanged is true if the files are older than the server.
		unchanged bool
		doubt     string
	}{
		"no file":  {process: process{args: "--port 6379"}, doubt: absent},
		"ACL file": {process: process{args: "--aclfile /data/acl", files: files{"root/data/acl": saved}}},
		"relative": {process: process{args: "--aclfile acl", files: files{"root/data/db/acl": saved}}},
		"argument": {process: process{args: "--user mooring on >secret +info"}},
		"start script": {
			process:    process{command: shell("/start.sh"), files: files{"root/data/conf": "aclfile /data/acl", "root/data/acl": saved}},
			configFile: "/data/conf",
		},
		"hidden arguments":  {process: process{command: shell("/start.sh")}, doubt: "cannot be read"},
		"previous password": {process: process{args: "--user mooring on >earlier"}, doubt: absent},
		"removed password":  {process: process{args: "--user mooring on >secret resetpass"}, doubt: absent},
		"disabled":          {process: process{args: "--user mooring off >secret"}, doubt: absent},
		"other account":     {process: process{args: "--user app on >secret"}, doubt: absent},
		"in the container":  {process: process{args: "/etc/conf", files: files{"root/etc/conf": saved}}, doubt: temporary},
		"in the image":      {process: process{args: "/etc/conf", files: files{"root/etc/conf": saved}}, unchanged: true},
		"in an emptyDir": {
			process: process{args: "--aclfile /data/acl", files: files{"root/data/acl": saved, "mountinfo": emptyDir}},
			doubt:   temporary,
		},
	} {
		t.Run(name, func(t *testing.T) {
			c.engine = state.Redis
			reader, in := c.start(t)
			account := RedisAccount{Name: "mooring", PasswordHash: hash, ConfigFile: c.configFile}
			if c.unchanged {
				account.Started = time.Now().Add(time.Hour)
			}

			err := reader.CheckRedisAccount(in, account)
			if c.doubt == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.doubt)
			}
		})
	}
}
