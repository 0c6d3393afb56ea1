package testbed

import (
	"os"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/cmd/test/kit/apiserver"
)

const extenderName = "mooring-extender"

// installWithScheduler installs Mooring with its extender, and starts kube-scheduler with the shipped configuration.
func (b *Bed) installWithScheduler() {
	require.False(b.T, b.options.NoInstall, "Options.NoInstall needs a one-node cluster")
	server := b.API.Path("extender")
	b.check(b.API.Authority.WriteTLSDir(server, apiserver.Subject{Name: extenderName, DNS: []string{extenderName}}))
	b.Kubectl("create", "namespace", systemNamespace)
	b.Kubectl("create", "secret", "generic", extenderName+"-tls", "-n", systemNamespace, "--from-file="+server)
	b.startInstall(slices.Concat(b.options.InstallFlags, []string{"--extender"}))
	b.check(b.proxy.start())
	b.startScheduler()
	b.AwaitMooring()
	b.Until("the extender has an endpoint", func() bool { return b.proxy.forwards(b.extenderIP()) })
	// The other nodes start cordoned, so that losing one of them never loses a controller.
	for _, k := range b.kubelets[1:] {
		b.uncordon(k.name)
		b.awaitSchedulable(k.name)
	}
}

func (b *Bed) extenderIP() string {
	service, err := b.API.Client.CoreV1().Services(systemNamespace).Get(b.T.Context(), extenderName, metav1.GetOptions{})
	b.check(err)
	return service.Spec.ClusterIP
}

func (b *Bed) startScheduler() {
	dir := b.API.Path("scheduler")
	b.check(b.API.Authority.WriteTLSDir(dir, apiserver.Subject{Name: "kube-scheduler"}))
	shipped, err := os.ReadFile("../../../deploy/components/extender/scheduler.yaml")
	b.check(err)
	config := strings.NewReplacer(
		"CLUSTER-IP", b.extenderIP(),
		"/etc/kubernetes/mooring", dir,
		"/etc/kubernetes/scheduler.conf", b.API.Kubeconfig,
		"httpTimeout: 1s", "httpTimeout: 30s", // on a slow machine, the scheduler would ignore the extender
	).Replace(string(shipped))
	b.check(os.WriteFile(dir+"/config.yaml", []byte(config), 0o600))
	b.check(b.API.StartComponent("kube-scheduler", "--config="+dir+"/config.yaml"))
}
