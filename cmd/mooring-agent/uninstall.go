package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/agent/daemon"
	"github.com/mooring-dev/mooring/cmd/internal/startup"
)

// uninstallCommand returns the command that removes the agent's changes and files from this node.
func uninstallCommand(cfg *daemon.Config, stderr io.Writer) *cobra.Command {
	var purge, stay bool
	cmd := &cobra.Command{
		Use:   "uninstall",
		Short: "Roll back the agent's changes and remove its files from this node",
		Long: "uninstall rolls back open operations, restores the CPUs and memory nodes of pinned instances, and removes\n" +
			"the agent's cgroups, socket and state files. Stop the agent first. Resized instances keep their limits,\n" +
			"and the history and the records are kept unless you specify --purge. It is safe to run uninstall again.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := cfg.Validate(); err != nil {
				return err
			}
			if err := daemon.Uninstall(cmd.Context(), *cfg, purge, startup.Logger(stderr, false), cmd.OutOrStdout()); err != nil {
				return startup.Failure(err)
			}
			fmt.Fprintln(cmd.OutOrStdout(), "Mooring cleanup of this node is complete")
			if stay {
				<-cmd.Context().Done()
			}
			return nil
		},
	}
	f := cmd.Flags()
	f.StringVar(&cfg.StateDir, "state-dir", cfg.StateDir, "directory of the journal and other state")
	f.StringVar(&cfg.Socket, "socket", cfg.Socket, "Unix socket of the agent")
	f.StringVar(&cfg.ProcRoot, "proc-root", cfg.ProcRoot, "mount point of the host's proc file system")
	f.StringVar(&cfg.SysRoot, "sys-root", cfg.SysRoot, "mount point of the host's sysfs")
	f.StringVar(&cfg.CgroupRoot, "cgroup-root", cfg.CgroupRoot, "mount point of the host's cgroup file system")
	f.BoolVar(&purge, "purge", false, "also delete the history, records, inspections and usage profiles")
	f.BoolVar(&stay, "stay", false, "wait for SIGTERM after the cleanup, so that a DaemonSet pod is not restarted")
	return cmd
}
