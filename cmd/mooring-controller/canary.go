package main

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/cmd/internal/startup"
	"github.com/mooring-dev/mooring/controller/drills/canary"
)

func canaryCommand(stderr io.Writer, host string) *cobra.Command {
	var identity, kubeconfig string
	var logJSON bool
	cmd := &cobra.Command{
		Use:   "canary",
		Short: "Measure write downtime and lost commits during experiments",
		Long: "The canary commits numbered writes during each ChaosExperiment that has spec.canary, reads them back,\n" +
			"and reports the results in status.canary. Run one replica, on the pod network.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			config, err := kubeConfig(kubeconfig)
			if err != nil {
				return startup.Failure(err)
			}
			config.UserAgent = "mooring-canary/" + version
			log := logger(stderr, logJSON).With("component", "canary")
			log.Info("canary started", "version", version, "identity", identity)
			return startup.Failure(canary.Run(cmd.Context(), config, identity, log))
		},
	}
	f := cmd.Flags()
	f.StringVar(&identity, "identity", host, "name of this pod in the status of experiments")
	f.StringVar(&kubeconfig, "kubeconfig", "", "path to a kubeconfig file (default: in-cluster configuration)")
	f.BoolVar(&logJSON, "log-json", false, "write logs as JSON lines")
	return cmd
}
