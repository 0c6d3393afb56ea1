package plugin

import (
	"errors"
	"strings"

	"github.com/spf13/pflag"
	"k8s.io/client-go/tools/clientcmd"
)

// ConnectionHelp describes the flags of AddConnectionFlags.
const ConnectionHelp = `All commands also accept kubectl's connection and login flags, such as --server, --user, --token, --as
and --as-group; see ` + "`kubectl options`" + `. The exception is --cluster, which selects a database cluster.
To select a Kubernetes cluster, use --context.`

// connectionAnnotation marks the flags of AddConnectionFlags.
const connectionAnnotation = "connection"

// AddConnectionFlags adds kubectl's connection and login flags. They are hidden, because they would outnumber the
// flags of most commands.
func (c *Client) AddConnectionFlags(to *pflag.FlagSet) {
	names := clientcmd.RecommendedConfigOverrideFlags("")
	names.ClusterOverrideFlags.APIServer.ShortName = "s"
	// The plugin has flags of its own with these names. client-go skips a flag without a name.
	names.ContextOverrideFlags.ClusterName.LongName = ""
	names.ContextOverrideFlags.Namespace.LongName = ""
	names.CurrentContext.LongName = ""
	names.Timeout.LongName = ""
	fs := pflag.NewFlagSet("", pflag.ContinueOnError)
	clientcmd.BindOverrideFlags(&c.overrides, fs, names)
	// kubectl has this flag, but client-go does not bind it.
	fs.Func("as-user-extra", "user extra to impersonate, as KEY=VALUE; can be repeated", func(text string) error {
		key, value, ok := strings.Cut(text, "=")
		if !ok || key == "" {
			return errors.New("use KEY=VALUE")
		}
		user := &c.overrides.AuthInfo
		if user.ImpersonateUserExtra == nil {
			user.ImpersonateUserExtra = map[string][]string{}
		}
		user.ImpersonateUserExtra[key] = append(user.ImpersonateUserExtra[key], value)
		return nil
	})
	fs.VisitAll(func(f *pflag.Flag) {
		f.Hidden = true
		_ = fs.SetAnnotation(f.Name, connectionAnnotation, []string{"true"}) // fails only without the flag
	})
	to.AddFlagSet(fs)
}
