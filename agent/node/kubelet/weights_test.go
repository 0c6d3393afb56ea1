package kubelet

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestWhichWeightsAKubeletMayReport(t *testing.T) {
	for name, c := range map[string]struct {
		api            APIServer
		container, pod bool
	}{
		"no Kubernetes":    {nil, false, false},
		"no answer yet":    {fakenode.APIServer{}, true, true},
		"no resizes":       {fakenode.APIServer{Kubelet: "v1.30.3", ServesResize: new(false)}, false, false},
		"resizes":          {fakenode.APIServer{Kubelet: "v1.35.2", ServesResize: new(true)}, true, false},
		"reports the pod":  {fakenode.APIServer{Kubelet: "v1.36.0-eks-1", ServesResize: new(true)}, true, true},
		"unknown version":  {fakenode.APIServer{ServesResize: new(true)}, true, true},
		"resize is hidden": {fakenode.APIServer{Kubelet: "v1.37.2", ServesResize: new(false)}, true, true},
	} {
		mo := NewMonitor(nil, c.api, slog.New(slog.DiscardHandler))
		assert.Equal(t, c.container, mo.MayReport(ContainerWeight), name)
		assert.Equal(t, c.pod, mo.MayReport(PodWeight), name)
	}
}
