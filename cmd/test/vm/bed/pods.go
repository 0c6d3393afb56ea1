package bed

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

// Pod is the cgroups of a pod with the containers "main" and "sidecar". Its name is also its UID.
type Pod struct{ Namespace, Name string }

// Dir returns the cgroup of a container, or that of the pod for "".
func (p Pod) Dir(container string) string {
	return kerneltest.CgroupDir(filepath.Join("kubepods", "pod"+p.Name, container))
}

// File reads a control file in Dir(container).
func (p Pod) File(container, name string) string {
	return (&Database{CgroupDir: p.Dir(container)}).File(name)
}

// Declared returns the pod's declaration as a database.
func (p Pod) Declared(engine string) *agentpb.Declared {
	return &agentpb.Declared{
		Namespace: p.Namespace, Pod: p.Name, PodUid: p.Name, Container: "main", Engine: engine, Cluster: p.Name,
		Policy: p.Namespace + "/" + p.Name, Numa: "none",
	}
}

// Run starts a program in the sidecar.
func (p Pod) Run(cmd *exec.Cmd) (stop func(), err error) {
	cmd.Stderr = os.Stderr
	return func() {
		_ = cmd.Process.Kill() // fails if it has exited
		_ = cmd.Wait()
	}, kerneltest.StartInCgroup(p.Dir("sidecar"), cmd)
}

func (p Pod) create() error {
	err := errors.Join(kerneltest.CreateCgroup(p.Dir("main")), kerneltest.CreateCgroup(p.Dir("sidecar")))
	if err != nil || kerneltest.CgroupV1() {
		return err
	}
	enable := map[string]string{"cgroup.subtree_control": "+cpuset +cpu +io +memory +pids"}
	return errors.Join(WriteControls(kerneltest.CgroupDir("kubepods"), enable), WriteControls(p.Dir(""), enable))
}

// Node stands in for the API server and the controller. It lasts as long as this program.
type Node struct{ agentpb.AgentClient }

// NewNode creates pods, and makes the agent's next start find them.
func (d *Bed) NewNode(pods ...Pod) (*Node, error) {
	var items []string
	for _, p := range pods {
		if err := p.create(); err != nil {
			return nil, err
		}
		items = append(items, fmt.Sprintf(`{"metadata": {"namespace": %q, "name": %[2]q, "uid": %[2]q},
			"spec": {"nodeName": "node"}, "status": {"phase": "Running", "qosClass": "Guaranteed", "containerStatuses":
			[{"name": "main", "containerID": "containerd://main", "state": {"running": {}}}]}}`, p.Namespace, p.Name))
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/api/v1/pods", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if r.URL.Query().Has("watch") {
			<-r.Context().Done()
			return
		}

		fmt.Fprintf(w, `{"kind": "PodList", "apiVersion": "v1", "items": [%s]}`, strings.Join(items, ","))
	})
	const kubeconfig = "/run/mooring-kubeconfig"
	config := fmt.Appendf(nil, "clusters: [{name: c, cluster: {server: %q}}]\n"+
		"contexts: [{name: c, context: {cluster: c}}]\ncurrent-context: c\n", httptest.NewServer(mux).URL)
	d.Agent.Args = []string{"--kubernetes", "--kubeconfig", kubeconfig, "--node", "node", "--runtime", "off", "--discover", "5s"}
	node, err := Connect()
	return node, errors.Join(err, os.WriteFile(kubeconfig, config, 0o600))
}

// Connect returns a client of the agent, which need not run yet.
func Connect() (*Node, error) {
	conn, err := grpc.NewClient("unix://"+Socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	return &Node{agentpb.NewAgentClient(conn)}, err
}

// Configure sends a policy, and waits until the agent has found its instances and enforces all of it.
func (n *Node) Configure(ctx context.Context, rules *agentpb.IsolationRules, declared ...*agentpb.Declared) error {
	rules.NodePool = fmt.Sprint("pool-", time.Now().UnixNano())
	policy := &agentpb.Policy{Digest: rules.GetNodePool(), Instances: declared, Isolation: rules}
	if _, err := n.Apply(ctx, &agentpb.ApplyRequest{Desired: &agentpb.ApplyRequest_Policy{Policy: policy}}); err != nil {
		return fmt.Errorf("send the policy: %w", err)
	}

	return Await(ctx, "the policy to be enforced", func() (bool, error) {
		s, err := n.Status(ctx, &agentpb.StatusRequest{})
		graded := 0
		for _, in := range s.GetInstances() {
			if problems := in.GetIsolation().GetUnenforced(); len(problems) > 0 && !kerneltest.CgroupV1() {
				return false, fmt.Errorf("%s: %q", in.GetId(), problems)
			}
			if in.GetIsolation().GetGrade() != "" {
				graded++
			}
		}
		return s.GetIsolationPool() == rules.GetNodePool() && graded == len(declared), err
	})
}

// Findings returns the active findings about noisy neighbors.
func (n *Node) Findings(ctx context.Context) (active []*agentpb.NoisyNeighbor, err error) {
	s, err := n.Status(ctx, &agentpb.StatusRequest{})
	for _, in := range s.GetInstances() {
		for _, f := range in.GetIsolation().GetNeighbors() {
			if f.GetUntil() == nil {
				active = append(active, f)
			}
		}
	}
	return active, err
}
