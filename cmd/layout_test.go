package cmd

import (
	"bytes"
	"encoding/json"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

const module = "github.com/mooring-dev/mooring"

// plugin is the prefix of the kubectl plugin's internal packages.
const plugin = "cmd/mooringctl/kube/internal/"

// diagnosis is the prefix of the parts of package explain.
const diagnosis = "agent/explain/internal/"

// arrows says which packages of ours each package may import outside its
// tests. A package that is not here fails the test: add it on purpose.
var arrows = map[string][]string{
	"controller/internal/integration":       {},
	"agent/explain/internal/wording/advice": {"agent/internal/supply", "agent/internal/waits", "agent/trend"},

	"agent":                         {"agent/internal/serverconfig", "agent/internal/dbconn", "agent/internal/catalog", "agent/internal/inspection", "agent/internal/errorlog", "agent/internal/recordstore", "agent/internal/planner", "agent/internal/plans", "agent/internal/lane", "agent/internal/stores", "agent/internal/pgfiles", "agent/active", "agent/atomicfile", "agent/cgroup", "agent/cri", "agent/crowd", "agent/digest", "agent/explain", "agent/internal/capacity", "agent/internal/collect", "agent/internal/fault", "agent/internal/format", "agent/internal/host", "agent/internal/isolation", "agent/internal/kubelet", "agent/internal/placement", "agent/internal/policy", "agent/internal/reject", "agent/internal/resize", "agent/internal/snapshot", "agent/internal/statement", "agent/internal/usable", "agent/internal/witness", "agent/internal/writer", "agent/journal", "agent/load", "agent/mapper", "agent/pages", "agent/pods", "agent/pool", "agent/profile", "agent/record", "agent/service", "agent/soak", "agent/sqltext", "agent/tlsdir", "agent/trend", "bpf", "chaos", "numa", "agent/internal/autoscale", "agent/internal/findings", "agent/internal/history", "agent/internal/recording", "agent/resource", "agent/internal/safeopen"},
	"agent/internal/autoscale":      {"agent/cgroup", "agent/pods", "agent/internal/host", "agent/peek", "agent/internal/sizing"},
	"agent/internal/sizing":         {},
	"agent/internal/sizing/replay":  {"agent/internal/sizing"},
	"controller/internal/autoscale": {"controller/internal/requester", "agent/operators", "controller/internal/disruption", "controller/internal/inventory", "controller/internal/kube", "controller/internal/lifecycle"},

	"agent/internal/reject":          {"agent/cgroup"},
	"agent/internal/witness":         {},
	"agent/internal/format":          {"agent/cgroup", "numa"},
	"agent/internal/host":            {"agent/atomicfile", "agent/cgroup", "agent/peek", "agent/pods", "numa"},
	"agent/internal/lane":            {},
	"agent/internal/snapshot":        {"agent/internal/reject"},
	"agent/internal/nodetest":        {"agent/active", "agent/cgroup", "agent/cri", "agent/digest", "agent/internal/host", "agent/keeper", "agent/load", "agent/pods", "numa"},
	"agent/internal/kubelet":         {"agent/cri", "agent/internal/format", "agent/internal/host", "agent/internal/reject", "agent/podresources", "agent/pods", "numa"},
	"agent/internal/writer":          {"agent/internal/kubelet", "agent/cgroup", "agent/cri", "agent/internal/format", "agent/internal/host", "agent/internal/reject", "agent/pods", "agent/service", "numa", "agent/keeper"},
	"agent/internal/policy":          {"agent/active", "agent/internal/format", "agent/internal/host", "agent/internal/reject", "agent/pods", "agent/pool", "numa"},
	"agent/internal/capacity":        {"agent/cgroup", "agent/internal/format", "agent/internal/host", "agent/internal/reject", "agent/internal/snapshot", "agent/internal/writer", "agent/pods", "agent/pool", "agent/profile", "numa"},
	"agent/internal/collect":         {"agent/internal/lane", "agent/active", "agent/cgroup", "agent/cri", "agent/internal/format", "agent/internal/host", "agent/internal/kubelet", "agent/pods", "agent/resource", "bpf", "numa"},
	"agent/internal/session":         {"agent/digest", "agent/record", "agent/sqltext", "bpf"},
	"agent/internal/serverconfig":    {"agent/internal/host", "agent/pages", "agent/peek", "agent/pods", "agent/servercache"},
	"agent/internal/usable":          {"agent/active", "agent/servercache"},
	"agent/internal/budget":          {},
	"agent/internal/dbconn":          {"agent/internal/budget", "agent/active"},
	"agent/internal/pgfiles":         {"agent/peek"},
	"agent/internal/stores":          {"agent/internal/dbconn", "agent/active", "agent/agentpb", "agent/state"},
	"agent/internal/supply":          {"agent/trend"},
	"agent/internal/unread":          {"agent/sqltext"},
	"agent/internal/catalog":         {"agent/internal/budget", "agent/internal/dbconn", "agent/active", "agent/sqltext"},
	"agent/internal/rules":           {"agent/internal/catalog", "agent/internal/sqlshape", "agent/internal/wildcard", "agent/sqltext"},
	"agent/internal/inspection":      {"agent/internal/budget", "agent/internal/dbconn", "agent/internal/catalog", "agent/internal/format", "agent/internal/host", "agent/internal/rules"},
	"agent/internal/indexadvice":     {"agent/sqltext", "agent/internal/catalog", "agent/internal/sqlshape"},
	"agent/internal/planner":         {"agent/internal/budget", "agent/internal/dbconn", "agent/active", "agent/internal/catalog", "agent/internal/indexadvice", "agent/internal/sqlshape", "agent/internal/textmatch", "agent/sqltext"},
	"agent/internal/plans":           {"agent/internal/budget", "agent/internal/catalog", "agent/internal/indexadvice", "agent/internal/planner", "agent/internal/sample", "agent/internal/sqlshape", "agent/sqltext", "agent/trend"},
	"agent/internal/sample":          {"agent/internal/sqlshape", "agent/sqltext"},
	"agent/internal/sqlshape":        {"agent/sqltext"},
	"agent/internal/textmatch":       {"agent/internal/wildcard", "agent/sqltext"},
	"agent/internal/wildcard":        {},
	"agent/internal/waits":           {},
	"agent/internal/activity":        {"agent/internal/waits", "agent/sqltext"},
	"agent/internal/statement":       {"agent/trend", "agent/internal/sample", "agent/internal/lane", "agent/internal/unread", "agent/digest", "agent/internal/activity", "agent/internal/format", "agent/internal/host", "agent/internal/session", "agent/record", "agent/resource", "agent/sqltext", "bpf"},
	"agent/internal/fault":           {"agent/internal/serverconfig", "agent/active", "agent/cgroup", "agent/command", "agent/internal/format", "agent/internal/host", "agent/internal/reject", "agent/internal/snapshot", "agent/journal", "agent/keeper", "agent/load", "agent/machine", "agent/mapper", "agent/peek", "agent/pods", "agent/proc", "agent/request", "agent/service", "agent/trend", "bpf", "chaos", "numa", "agent/internal/safeopen", "agent/internal/pidfd"},
	"agent/internal/resize":          {"agent/internal/serverconfig", "agent/internal/dbconn", "agent/active", "agent/cgroup", "agent/cri", "agent/digest", "agent/internal/capacity", "agent/internal/format", "agent/internal/host", "agent/internal/kubelet", "agent/internal/reject", "agent/internal/snapshot", "agent/internal/writer", "agent/pages", "agent/peek", "agent/pods", "agent/servercache", "agent/service", "agent/soak", "numa"},
	"agent/internal/placement":       {"agent/cgroup", "agent/cri", "agent/internal/capacity", "agent/internal/format", "agent/internal/host", "agent/internal/kubelet", "agent/internal/reject", "agent/internal/snapshot", "agent/internal/writer", "agent/pages", "agent/pods", "agent/pool", "agent/profile", "agent/trend", "numa"},
	"agent/internal/isolation":       {"agent/internal/kubelet", "agent/proc", "agent/cgroup", "agent/internal/format", "agent/internal/host", "agent/internal/kernfile", "agent/internal/neighbor", "agent/internal/recording", "agent/internal/runqueue", "agent/internal/writer", "agent/keeper", "agent/pods", "bpf", "numa"},
	"agent/internal/neighbor":        {},
	"agent/internal/recording":       {"agent/internal/neighbor"},
	"agent/internal/runqueue":        {},
	diagnosis + "evidence":           {diagnosis + "period", diagnosis + "threshold", diagnosis + "wording", "agent/trend"},
	"agent/explain":                  {diagnosis + "evidence", diagnosis + "ledger", diagnosis + "period", diagnosis + "symptom", diagnosis + "threshold", diagnosis + "wording", diagnosis + "wording/advice", "agent/sqltext", "agent/trend"},
	diagnosis + "threshold":          {},
	diagnosis + "period":             {"agent/internal/sqlshape", "agent/sqltext", diagnosis + "threshold", "agent/internal/supply", "agent/internal/waits", "agent/trend"},
	diagnosis + "symptom":            {diagnosis + "period", diagnosis + "threshold", diagnosis + "wording/advice", "agent/internal/supply", "agent/internal/waits", "agent/trend"},
	diagnosis + "ledger":             {diagnosis + "period", diagnosis + "symptom", diagnosis + "threshold"},
	diagnosis + "wording":            {"agent/sqltext", diagnosis + "ledger", diagnosis + "period", diagnosis + "symptom", diagnosis + "threshold", diagnosis + "wording/advice", "agent/internal/supply", "agent/internal/waits", "agent/trend"},
	"agent/tlsdir":                   {},
	"agent/trend":                    {"agent/internal/waits", "agent/state"},
	"agent/active":                   {"agent/internal/budget", "agent/internal/pgfiles", "agent/internal/textmatch", "agent/internal/unread", "agent/internal/waits", "agent/osthread", "agent/peek", "agent/sqltext", "agent/state", "agent/internal/safeopen"},
	"agent/agentpb":                  {"agent/internal/wildcard"},
	"agent/atomicfile":               {},
	"agent/cgroup":                   {"agent/internal/kernfile", "agent/change"},
	"agent/cgroup/fakekernel":        {},
	"agent/change":                   {},
	"agent/command":                  {"agent/change"},
	"agent/journal":                  {},
	"agent/keeper":                   {"agent/cgroup", "agent/change", "agent/command", "agent/mapper", "agent/proc"},
	"agent/load":                     {"agent/active", "agent/cgroup", "agent/change", "agent/peek", "agent/state", "agent/internal/safeopen", "agent/internal/pidfd"},
	"agent/machine":                  {"agent/change"},
	"agent/mapper":                   {"agent/change"},
	"agent/operators":                {"agent/state"},
	"agent/osthread":                 {},
	"agent/peek":                     {"agent/internal/safeopen"},
	"agent/internal/panics":          {},
	"agent/internal/pidfd":           {},
	"agent/internal/kernfile":        {},
	"agent/internal/safeopen":        {},
	"agent/pages":                    {"agent/internal/safeopen"},
	"agent/podresources":             {},
	"agent/pods":                     {"agent/internal/kernfile", "agent/operators", "agent/proc", "agent/osthread", "agent/peek", "agent/state"},
	"agent/servercache":              {"agent/state"},
	"agent/service":                  {"agent/change"},
	"agent/soak":                     {"agent/internal/sizing"},
	"agent/sqltext":                  {"agent/internal/wildcard"},
	"agent/cri":                      {},
	"agent/crowd":                    {},
	"agent/digest":                   {"agent/sqltext", "agent/state"},
	"agent/record":                   {"agent/sqltext"},
	"agent/pool":                     {"agent/state", "numa"},
	"agent/proc":                     {"agent/osthread", "agent/change", "agent/internal/pidfd"},
	"agent/profile":                  {"agent/internal/sizing", "agent/state"},
	"agent/request":                  {"agent/sqltext"},
	"agent/resource":                 {"agent/internal/kernfile", "agent/proc", "agent/state", "agent/internal/safeopen"},
	"agent/state":                    {},
	"bpf":                            {"agent/change", "agent/osthread", "agent/peek", "agent/proc", "agent/request", "bpf/internal/kernel", "bpf/internal/probe"},
	"bpf/internal/elftest":           {},
	"bpf/internal/kernel":            {},
	"bpf/internal/linux419":          {},
	"bpf/internal/probe":             {"agent/proc", "agent/peek", "bpf/internal/kernel"},
	"bpf/kerneltest":                 {"bpf/kerneltest/dbserver"},
	"bpf/kerneltest/cgroups":         {},
	"bpf/kerneltest/dbserver":        {"bpf/kerneltest/cgroups", "bpf/kerneltest/wire"},
	"bpf/kerneltest/fatal":           {},
	"bpf/kerneltest/hits":            {},
	"bpf/kerneltest/oldkernel":       {},
	"bpf/kerneltest/timing":          {},
	"bpf/kerneltest/wire":            {},
	"chaos":                          {"agent/change", "agent/request", "agent/state"},
	"controller":                     {"controller/query", "controller/internal/inspect", "agent/crowd", "agent/tlsdir", "controller/archive", "controller/fleet", "controller/internal/admission", "controller/internal/crdcheck", "controller/internal/diagnosis", "controller/internal/experiment", "controller/internal/inventory", "controller/internal/kube", "controller/internal/nodepool", "controller/internal/responder", "controller/internal/web", "controller/internal/wiring"},
	"controller/internal/wiring":     {"agent/crowd", "controller/archive", "controller/fleet", "controller/internal/admission", "controller/internal/autoscale", "controller/internal/disruption", "controller/internal/experiment", "controller/internal/extender", "controller/internal/inspect", "controller/internal/inventory", "controller/internal/killswitch", "controller/internal/kube", "controller/internal/leader", "controller/internal/lifecycle", "controller/internal/nodepool", "controller/internal/policy", "controller/internal/reporting", "controller/internal/requester", "controller/internal/resize", "controller/internal/responder", "controller/internal/schedule", "controller/internal/topology", "controller/internal/webhook", "controller/internal/workflow"},
	"controller/internal/admission":  {"controller/crd", "controller/internal/kube", "deploy"},
	"controller/internal/disruption": {"agent/operators", "chaos", "controller/faults", "controller/fleet", "controller/internal/inventory", "controller/internal/kube", "controller/internal/leader", "controller/internal/lifecycle", "controller/report"},
	"controller/internal/experiment": {"agent/operators", "agent/soak", "chaos", "controller/faults", "controller/fleet", "controller/internal/disruption", "controller/internal/inventory", "controller/internal/kube", "controller/internal/leader", "controller/internal/lifecycle", "controller/internal/requester", "controller/report"},
	"controller/internal/extender":   {},
	"controller/internal/fixture":    {"controller/internal/kube"},
	"controller/internal/crdcheck":   {"deploy"},
	"controller/internal/inspect":    {"controller/faults", "controller/fleet", "agent/operators", "controller/internal/inventory", "controller/internal/kube", "controller/report"},
	"controller/internal/inventory":  {"agent/explain", "agent/operators", "controller/fleet", "controller/internal/kube", "controller/internal/lifecycle", "controller/report"},
	"controller/internal/killswitch": {"controller/internal/requester", "controller/fleet", "controller/internal/inventory", "controller/internal/kube", "controller/internal/lifecycle"},
	"controller/internal/kube":       {},
	"controller/internal/leader":     {"controller/faults", "controller/internal/kube", "controller/internal/lifecycle"},
	"controller/internal/lifecycle":  {"controller/faults", "controller/internal/kube"},
	"controller/internal/nodepool":   {"controller/fleet", "controller/internal/inventory", "controller/internal/kube", "controller/internal/leader"},
	"controller/internal/policy":     {"agent/operators", "controller/fleet", "controller/internal/inventory", "controller/internal/kube", "controller/internal/leader", "agent/explain"},
	"controller/internal/reporting":  {"controller/archive", "controller/faults", "controller/fleet", "controller/internal/inventory", "controller/internal/kube", "controller/internal/lifecycle", "controller/report"},
	"controller/internal/requester":  {"controller/internal/kube", "controller/internal/lifecycle"},
	"controller/internal/resize":     {"controller/faults", "agent/operators", "agent/soak", "controller/fleet", "controller/internal/disruption", "controller/internal/inventory", "controller/internal/kube", "controller/internal/leader", "controller/internal/lifecycle", "controller/internal/requester", "controller/quota"},
	"controller/internal/schedule":   {"controller/faults", "controller/internal/killswitch", "controller/internal/kube", "controller/internal/lifecycle", "controller/internal/reporting", "controller/internal/requester"},
	"controller/internal/topology":   {"controller/fleet", "controller/internal/inventory", "controller/internal/kube"},
	"controller/internal/web":        {"agent/soak", "controller/fleet", "controller/internal/inventory", "controller/internal/kube", "controller/internal/lifecycle", "controller/internal/policy", "controller/internal/resize", "controller/page", "controller/report", "controller/internal/diagnosis", "controller/query"},
	"controller/internal/webhook":    {"controller/faults", "controller/internal/experiment", "controller/internal/inventory", "controller/internal/kube", "controller/internal/lifecycle", "controller/internal/requester", "controller/internal/schedule"},
	"controller/internal/workflow":   {"controller/faults", "controller/internal/disruption", "controller/internal/inventory", "controller/internal/kube", "controller/internal/leader", "controller/internal/lifecycle", "controller/internal/reporting", "controller/internal/requester", "controller/report"},
	"controller/archive":             {"agent/atomicfile"},
	"controller/canary":              {"agent/operators", "controller/faults", "controller/internal/inventory", "controller/internal/kube", "controller/internal/lifecycle"},
	"controller/crd":                 {"deploy"},
	"controller/faults":              {"agent/operators", "chaos", "controller/v1alpha1"},
	"controller/fleet":               {"agent/agentpb", "agent/tlsdir"},
	"controller/browsing":            {},
	"controller/page":                {"agent/soak", "controller/report", "controller/v1alpha1", "agent/explain", "controller/query"},
	"controller/query":               {},
	"controller/internal/responder":  {"controller/internal/kube", "controller/query"},
	"agent/internal/errorlog":        {"agent/internal/wildcard", "agent/peek"},
	"agent/internal/recordstore":     {"agent/record", "agent/sqltext"},
	"agent/internal/history":         {"agent/internal/recordstore", "agent/atomicfile", "agent/internal/findings", "agent/internal/format", "agent/trend"},
	"agent/internal/findings":        {"agent/explain", "agent/trend"},
	"controller/internal/diagnosis":  {"controller/internal/policy", "agent/operators", "agent/explain", "controller/fleet", "controller/internal/inventory", "controller/internal/kube", "controller/query"},
	plugin + "cmd/diagnose":          {plugin + "display", "agent/trend", plugin + "plugin", "cmd/mooringctl/screen", "controller/query", "controller/page"},
	"controller/quota":               {},
	"controller/report":              {"agent/agentpb", "agent/soak", "chaos", "controller/v1alpha1"},
	"controller/v1alpha1":            {},
	"exporter":                       {"agent/digest", "agent/sqltext", "agent/state", "numa"},
	"cmd/test/compat":                {},
	"cmd/test/expect":                {},
	"cmd/test/marked":                {},
	"numa":                           {},
	"numa/simulate":                  {"numa"},
	"cmd/internal/buildinfo":         {},
	"cmd":                            {},
	"cmd/mooring-controller":         {"cmd/internal/buildinfo", "cmd/internal/metricsauth", "cmd/internal/daemon", "controller", "controller/canary"},
	"cmd/mooring-agent":              {"agent/cgroup", "cmd/internal/buildinfo", "cmd/internal/metricsauth", "agent", "agent/crowd", "agent/keeper", "agent/load", "agent/pool", "cmd/internal/daemon", "exporter"},
	"cmd/mooringctl":                 {"cmd/internal/buildinfo", "agent/agentpb", "agent/explain", "agent/profile", "agent/soak", "agent/state", "agent/trend", "chaos", "cmd/mooringctl/certs", "cmd/mooringctl/kube", "cmd/mooringctl/screen", "controller/fleet", "controller/v1alpha1", "numa", "numa/simulate"},
	"cmd/mooringctl/screen":          {"controller/query", "agent/agentpb", "agent/explain", "agent/profile", "agent/sqltext", "agent/state", "agent/trend"},
	"cmd/mooringctl/adopt":           {"agent/operators", "cmd/mooringctl/manifest"},
	"cmd/mooringctl/certs":           {"agent/atomicfile"},
	"cmd/mooringctl/foreign":         {"chaos", "cmd/mooringctl/manifest", "controller/faults", "controller/v1alpha1"},
	"cmd/mooringctl/manifest":        {"controller/crd", "controller/v1alpha1"},
	"cmd/mooringctl/install":         {"controller/faults", "cmd/mooringctl/certs", "controller/v1alpha1", "deploy"},
	"cmd/mooringctl/kube":            {plugin + "plugin", plugin + "root", plugin + "specflags"},
	plugin + "cmd/adopt":             {"cmd/mooringctl/adopt", plugin + "display", plugin + "plugin", plugin + "resources", plugin + "system"},
	plugin + "cmd/advise":            {plugin + "display", plugin + "plugin", plugin + "system", "cmd/mooringctl/screen"},
	plugin + "cmd/chaos":             {"chaos", "cmd/mooringctl/foreign", plugin + "cmd/workflow", plugin + "display", plugin + "plugin", plugin + "progress", plugin + "reports", plugin + "resources", plugin + "scenario", plugin + "specflags", "cmd/mooringctl/screen", "controller/report"},
	plugin + "cmd/explain":           {"chaos", plugin + "display", plugin + "plugin", plugin + "scenario", "cmd/mooringctl/manifest", "cmd/mooringctl/screen", "controller/faults", "controller/report"},
	plugin + "cmd/get":               {"agent/operators", "cmd/mooringctl/adopt", plugin + "display", plugin + "plugin", plugin + "progress", plugin + "resources", plugin + "scenario", plugin + "system"},
	plugin + "cmd/inspect":           {plugin + "display", plugin + "plugin", "controller/query", "controller/report"},
	plugin + "cmd/install":           {"cmd/mooringctl/install", plugin + "display", plugin + "plugin", plugin + "system", "cmd/mooringctl/screen"},
	plugin + "cmd/resize":            {plugin + "plugin", plugin + "progress", plugin + "resources", plugin + "specflags", "cmd/mooringctl/screen"},
	plugin + "cmd/status":            {plugin + "display", plugin + "plugin", plugin + "resources", plugin + "system", "cmd/mooringctl/screen"},
	plugin + "cmd/ui":                {"controller/report", plugin + "plugin", "controller/page", "controller/query"},
	plugin + "cmd/wait":              {plugin + "plugin", plugin + "progress", plugin + "reports", plugin + "resources"},
	plugin + "cmd/workflow":          {plugin + "display", plugin + "plugin", plugin + "progress", plugin + "reports", plugin + "resources", "cmd/mooringctl/screen", "controller/report"},
	plugin + "display":               {"cmd/mooringctl/screen"},
	plugin + "plugintest":            {"agent/soak", plugin + "plugin", plugin + "root", plugin + "system", "controller/report", "controller/query"},
	plugin + "plugin":                {"cmd/internal/metricsauth", "cmd/mooringctl/manifest", "cmd/mooringctl/screen", "controller/query"},
	plugin + "progress":              {plugin + "display", plugin + "plugin", plugin + "reports", plugin + "resources", "cmd/mooringctl/screen", "controller/faults"},
	plugin + "reports":               {plugin + "display", plugin + "plugin", plugin + "resources", "controller/report"},
	plugin + "resources":             {plugin + "display", plugin + "plugin", plugin + "specflags", "cmd/mooringctl/screen", "controller/report"},
	plugin + "root":                  {plugin + "cmd/adopt", plugin + "cmd/advise", plugin + "cmd/chaos", plugin + "cmd/explain", plugin + "cmd/get", plugin + "cmd/install", plugin + "cmd/resize", plugin + "cmd/status", plugin + "cmd/wait", plugin + "plugin", plugin + "reports", plugin + "resources", plugin + "scenario", plugin + "specflags", plugin + "system", plugin + "cmd/diagnose", plugin + "cmd/inspect", plugin + "cmd/ui"},
	plugin + "scenario":              {"chaos", plugin + "display", plugin + "plugin", plugin + "resources", plugin + "specflags", "controller/faults", "deploy"},
	plugin + "specflags":             {"chaos", "cmd/mooringctl/screen", "controller/faults"},
	plugin + "system":                {"cmd/internal/metricsauth", "cmd/mooringctl/adopt", plugin + "plugin", "controller/query"},
	"deploy":                         {},
	"deploy/monitoring":              {},
	"cmd/test/suites":                {"agent/atomicfile", "bpf/kerneltest/dbserver"},
	"cmd/test/testcache":             {"bpf/kerneltest/dbserver"},
	"cmd/test/vmtest":                {},
	"cmd/test/demo":                  {"bpf/kerneltest/timing", "chaos", "cmd/test/internal/bed", "cmd/test/internal/figure", "bpf/kerneltest/dbserver", "controller/page", "controller/query"},
	"cmd/test/crash":                 {"bpf/kerneltest/cgroups", "bpf/kerneltest/dbserver", "bpf/kerneltest/hits", "bpf/kerneltest/wire", "chaos", "cmd/test/internal/bed", "cmd/test/internal/figure", "cmd/test/internal/steady"},
	"cmd/test/isolation":             {"bpf/kerneltest/dbserver", "cmd/test/internal/bed", "cmd/test/internal/steady"},
	"cmd/internal/rig":               {"bpf/kerneltest/cgroups"},
	"cmd/internal/rig/apiserver":     {"cmd/internal/rig"},
	"cmd/test/scenarios":             {},
	"cmd/test/internal/testbed":      {"bpf/kerneltest/cgroups", "bpf/kerneltest/dbserver", "cmd/internal/rig", "cmd/internal/rig/apiserver", "cmd/test/expect", "cmd/test/internal/lab", "controller/v1alpha1"},
	"cmd/test/internal/steady":       {},
	"cmd/test/internal/manual":       {},
	"cmd/test/soak":                  {"bpf/kerneltest/fatal", "cmd/test/internal/bed"},
	"cmd/test/hosts":                 {"bpf/kerneltest/cgroups", "bpf/kerneltest/dbserver", "bpf/kerneltest/oldkernel", "chaos", "cmd/test/internal/bed"},
	"cmd/test/accuracy":              {"bpf/kerneltest/dbserver", "cmd/test/internal/bed"},
	"cmd/test/internal/bed":          {"cmd/internal/rig", "bpf/kerneltest/cgroups", "bpf/kerneltest/dbserver", "cmd/test/internal/figure"},
	"cmd/test/parsertest":            {},
	"cmd/test/bench":                 {"cmd/internal/rig", "agent/agentpb", "agent/sqltext", "bpf", "bpf/kerneltest/dbserver", "bpf/kerneltest/wire", "cmd/test/internal/figure", "cmd/test/internal/lab"},
	"cmd/test/drivertest":            {},
	"cmd/test/internal/figure":       {},
	"cmd/internal/loglimit":          {},
	"cmd/internal/clidoc":            {},
	"cmd/internal/metricsauth":       {"agent/tlsdir"},
	"cmd/internal/daemon":            {"cmd/internal/loglimit"},
	"cmd/test/internal/lab":          {"bpf/kerneltest/cgroups", "bpf/kerneltest/dbserver", "cmd/test/internal/figure"},
	"cmd/test/internal/panels":       {"deploy/monitoring"},
	"cmd/test/monitorcheck":          {"cmd/internal/rig", "bpf", "bpf/kerneltest/dbserver", "cmd/test/internal/figure", "cmd/test/internal/lab", "cmd/test/internal/panels"},
	"cmd/test/scale":                 {"cmd/internal/rig/apiserver", "cmd/internal/rig", "agent/agentpb", "chaos", "cmd/test/internal/figure", "controller/report", "controller/v1alpha1"},
	"cmd/test/e2e":                   {"controller/query", "cmd/internal/rig", "agent/agentpb", "agent/profile", "agent/state", "bpf/kerneltest/dbserver", "cmd/test/e2e/node", "cmd/test/e2e/testbed", "cmd/test/internal/manual", "cmd/test/internal/steady", "cmd/test/internal/figure", "cmd/test/internal/panels", "cmd/internal/release", "controller/report", "controller/v1alpha1", "numa", "cmd/test/e2e/failover", "cmd/test/e2e/witness"},
	"cmd/internal/dist":              {"cmd/internal/release"},
	"cmd/internal/oci":               {},
	"cmd/internal/release":           {"cmd/internal/oci"},
	"cmd/test/e2e/failover":          {"cmd/internal/rig", "cmd/test/e2e/node", "cmd/test/e2e/testbed", "cmd/test/e2e/witness", "cmd/test/internal/figure"},
	"cmd/test/e2e/witness":           {},
	"cmd/test/e2e/node":              {"bpf/kerneltest/hits"},
	"cmd/test/e2e/pause":             {},
	"cmd/test/e2e/testbed":           {"cmd/internal/rig/apiserver", "cmd/internal/rig", "bpf/kerneltest/dbserver", "cmd/test/e2e/node", "cmd/internal/oci", "cmd/internal/release"},
}

// contracts define the types and counters that the layers share. Any package may import them without an entry in arrows.
var contracts = []string{"agent/agentpb", "agent/change", "agent/internal/panics", "agent/state", "controller/v1alpha1"}

// owners says which packages may import an outside module, so that an upgrade
// touches one directory. "" stands for test files only.
var owners = map[string][]string{
	"github.com/cilium/ebpf":                 {"agent/internal/runqueue", "bpf", "bpf/internal/kernel", "bpf/internal/linux419", "bpf/internal/probe", "bpf/kerneltest/fatal", "bpf/kerneltest/hits", "cmd/test/bench"},
	"github.com/google/nftables":             {"cmd/test/internal/testbed"},
	"github.com/hanwen/go-fuse/v2":           {"cmd/test/internal/testbed"},
	"github.com/vishvananda/netlink":         {"cmd/test/internal/testbed", "bpf", "agent/pods", "agent/resource", "cmd/test/e2e", "cmd/test/e2e/testbed"},
	"github.com/containerd/cgroups/v3":       {"agent/cgroup"},
	"github.com/opencontainers/runtime-spec": {"cmd/test/internal/testbed", "agent/cri"},
	"github.com/prometheus/procfs":           {"cmd/internal/rig", "numa", "agent/pods", "agent/resource"},
	"github.com/shirou/gopsutil/v3":          {"agent/pods"},
	"github.com/prometheus/client_golang":    {"exporter", "controller", "controller/internal/wiring", "controller/internal/policy", "controller/internal/experiment", "controller/internal/extender", "controller/internal/nodepool", "controller/internal/reporting", "controller/internal/topology", "controller/internal/webhook", "controller/internal/crdcheck", "controller/internal/inspect", "controller/internal/autoscale"},
	"k8s.io/client-go":                       {"controller/internal/inspect", "cmd/internal/rig/apiserver", "cmd/test/internal/testbed", "agent/pods", "cmd/mooringctl/install", plugin + "plugin", "cmd/test/e2e", "cmd/test/e2e/testbed", "cmd/test/scale", "cmd/mooring-controller", "controller", "controller/internal/wiring", "controller/internal/kube", "controller/internal/policy", "controller/internal/web", "controller/internal/webhook", "controller/canary", "cmd/test/e2e/failover", "cmd/internal/metricsauth"},
	"sigs.k8s.io/controller-runtime":         {"cmd/test/internal/testbed", "cmd/mooring-controller", "cmd/mooringctl/install", plugin + "cmd/adopt", plugin + "cmd/chaos", plugin + "cmd/get", plugin + "cmd/install", plugin + "cmd/resize", plugin + "cmd/status", plugin + "cmd/wait", plugin + "cmd/workflow", plugin + "plugin", plugin + "plugintest", plugin + "progress", plugin + "resources", plugin + "root", plugin + "scenario", plugin + "system", "cmd/test/e2e", "cmd/test/e2e/testbed", "cmd/test/scale", "controller", "controller/internal/wiring", "controller/internal/admission", "controller/internal/autoscale", "controller/internal/disruption", "controller/internal/experiment", "controller/internal/fixture", "controller/internal/inventory", "controller/internal/killswitch", "controller/internal/kube", "controller/internal/leader", "controller/internal/nodepool", "controller/internal/policy", "controller/internal/reporting", "controller/internal/resize", "controller/internal/schedule", "controller/internal/topology", "controller/internal/web", "controller/internal/webhook", "controller/internal/workflow", "controller/canary", "cmd/test/e2e/failover", "controller/query", "controller/internal/responder", "controller/internal/crdcheck", "controller/internal/inspect", "controller/internal/requester"},
	"google.golang.org/grpc":                 {"controller/internal/inspect", "agent", "agent/agentpb", "agent/cri", "agent/podresources", "cmd/mooringctl", "cmd/test/bench", "cmd/test/crash", "cmd/test/soak", "cmd/test/internal/bed", "cmd/test/scale", "controller/fleet", "controller/internal/experiment", "controller/internal/inventory", "controller/internal/resize", "agent/internal/nodetest", "controller/internal/diagnosis"},
	"github.com/coreos/go-systemd/v22":       {"agent/service"},
	"github.com/containerd/nri":              {"agent/cri", "agent/internal/nodetest"},
	"k8s.io/cri-api":                         {"agent/cri", "agent/internal/nodetest"},
	"k8s.io/kube-scheduler":                  {"controller/internal/extender"},
	"k8s.io/kubelet":                         {"agent/podresources"},
	"github.com/godbus/dbus/v5":              {"agent/service"},
	"github.com/jackc/pgx/v5":                {"agent/active", "controller/canary", "cmd/test/e2e/witness", "cmd/test/internal/steady", "cmd/test/e2e"},
	"github.com/go-sql-driver/mysql":         {"agent/active", "controller/canary", "cmd/test/e2e/witness"},
	"go.mongodb.org/mongo-driver/v2":         {"cmd/test/internal/testbed", "agent/active", "controller/canary"},
	"github.com/gomodule/redigo":             {"controller/canary", "cmd/test/e2e/witness"},
	"github.com/xdg-go/scram":                {"agent/active"},
	"gopkg.in/natefinch/lumberjack.v2":       {"agent/record"},
	"golang.org/x/time":                      {"cmd/internal/metricsauth", "agent/internal/plans", "agent/record", "controller/internal/policy"},
	"github.com/stretchr/testify":            {"cmd/test/internal/testbed", "", "bpf/kerneltest", "agent/internal/nodetest", plugin + "plugintest"},
	"pgregory.net/rapid":                     {""},
	"github.com/robfig/cron/v3":              {"cmd/mooringctl/manifest", "controller/faults", "controller/internal/schedule"},
	"github.com/minio/minio-go/v7":           {"controller/archive"},
	"github.com/johannesboyne/gofakes3":      {""},
	"github.com/google/go-containerregistry": {"cmd/internal/oci", "cmd/internal/release", "cmd/test/e2e/testbed"},
	"go.etcd.io/bbolt":                       {"agent/internal/history"},
	"github.com/grafana":                     {"deploy/monitoring"},
	"golang.org/x/crypto/x509roots/fallback": {"controller/archive"},
	"golang.org/x/term":                      {"cmd/mooringctl", "cmd/mooringctl/screen"},
	"golang.org/x/text":                      {"agent/internal/session", "cmd/mooringctl/screen"},
	"github.com/spf13/cobra":                 {"cmd/internal/clidoc", "cmd/internal/daemon", "cmd/mooring-agent", "cmd/mooringctl", "cmd/mooringctl/kube", plugin + "cmd/adopt", plugin + "cmd/advise", plugin + "cmd/chaos", plugin + "cmd/explain", plugin + "cmd/get", plugin + "cmd/install", plugin + "cmd/resize", plugin + "cmd/status", plugin + "cmd/wait", plugin + "cmd/workflow", plugin + "plugin", plugin + "reports", plugin + "resources", plugin + "root", "cmd/mooring-controller", "cmd/test/compat", plugin + "cmd/diagnose", plugin + "cmd/inspect", plugin + "cmd/ui"},
}

// starters may start other programs. Everything else that needs one is wrong. Of what
// is shipped there is one, for the commands that a node's operator allows.
var starters = []string{"cmd/internal/rig", "cmd/internal/rig/apiserver", "cmd/test/internal/testbed", "agent/command", "cmd/test/isolation", "cmd/test/hosts", "cmd/test/vmtest", "cmd/test/suites", "cmd/test/testcache", "cmd/test/demo", "cmd/test/crash", "cmd/test/accuracy", "cmd/test/internal/bed", "cmd/test/bench", "cmd/internal/dist", "bpf/kerneltest", "bpf/kerneltest/cgroups", "bpf/kerneltest/dbserver", "cmd/test/e2e", "cmd/test/e2e/failover", "cmd/test/e2e/node", "cmd/test/e2e/testbed", "cmd/test/internal/lab", "cmd/test/monitorcheck", "cmd/test/scale", "controller/browsing"}

type pkg struct {
	ImportPath string
	Name       string
	Dir        string
	Doc        string
	Imports    []string
	GoFiles    []string
	Deps       []string
}

// short is the import path below the module, "" for the root.
func (p pkg) short() string { return strings.TrimPrefix(strings.TrimPrefix(p.ImportPath, module), "/") }

// listPackages runs once, because it takes seconds.
var listPackages = sync.OnceValues(func() ([]byte, error) {
	cmd := exec.Command("go", "list", "-json=ImportPath,Name,Dir,Doc,Imports,GoFiles,Deps", "./...")
	cmd.Dir, cmd.Stderr = "..", os.Stderr
	return cmd.Output()
})

func packages(t *testing.T) []pkg {
	t.Helper()
	out, err := listPackages()
	require.NoError(t, err)
	var all []pkg
	for d := json.NewDecoder(bytes.NewReader(out)); ; {
		var p pkg
		err := d.Decode(&p)
		if errors.Is(err, io.EOF) {
			return all
		}
		require.NoError(t, err)
		all = append(all, p)
	}
}

func TestPackagesImportOnlyWhatTheTableAllows(t *testing.T) {
	for _, p := range packages(t) {
		allowed, known := arrows[p.short()]
		require.True(t, known, "package %q is not in the import table", p.short())
		for _, i := range p.Imports {
			if ours, ok := strings.CutPrefix(i, module+"/"); ok && !slices.Contains(contracts, ours) {
				require.Contains(t, allowed, ours, "%s imports %s", p.short(), ours)
			}
		}
	}
}

func TestAgentDependsOnlyOnControllerContracts(t *testing.T) {
	for _, p := range packages(t) {
		if p.short() != "cmd/mooring-agent" {
			continue
		}
		for _, d := range p.Deps {
			if strings.HasPrefix(d, module+"/controller") {
				require.Contains(t, contracts, strings.TrimPrefix(d, module+"/"))
			}
		}
	}
}

func TestOnlyTheCLILinksAuthProviders(t *testing.T) {
	for _, p := range packages(t) {
		if filepath.Dir(p.short()) == "cmd" {
			linked := slices.Contains(p.Deps, "k8s.io/client-go/plugin/pkg/client/auth/oidc")
			require.Equal(t, p.short() == "cmd/mooringctl", linked, p.short())
		}
	}
}

func TestOutsideModulesHaveOneOwner(t *testing.T) {
	for _, p := range packages(t) {
		for _, i := range p.Imports {
			for mod, who := range owners {
				if i == mod || strings.HasPrefix(i, mod+"/") {
					require.Contains(t, who, p.short(), "%s imports %s", p.short(), i)
				}
			}
			if i == "os/exec" {
				require.Contains(t, starters, p.short(), "%s starts programs", p.short())
			}
		}
	}
}

func TestShippedBinariesHoldNoTestCode(t *testing.T) {
	for _, p := range packages(t) {
		if p.short() != "cmd/mooring-agent" && p.short() != "cmd/mooring-controller" && p.short() != "cmd/mooringctl" {
			continue
		}
		for _, d := range p.Deps {
			require.NotEqual(t, "testing", d, "%s links testing", p.short())
			require.False(t, strings.HasPrefix(d, "github.com/stretchr/testify"), "%s links testify", p.short())
			require.False(t, strings.HasPrefix(d, "github.com/grafana/"), "%s links the Grafana SDK", p.short())
		}
		if p.short() != "cmd/mooring-agent" {
			require.NotContains(t, p.Deps, "github.com/cilium/ebpf", "%s links eBPF", p.short())
		}
	}
}

func TestEveryPackageHasADocComment(t *testing.T) {
	for _, p := range packages(t) {
		if len(p.GoFiles) == 0 {
			continue
		}
		want := "Package " + p.Name + " "
		if p.Name == "main" {
			want = "Command " + filepath.Base(p.Dir) + " "
		}
		require.True(t, strings.HasPrefix(p.Doc, want), "%s: its doc begins %q, not %q", p.short(), p.Doc, want)
	}
}

// architecture is the page that lists the packages.
const architecture = "docs/architecture.md"

func TestArchitectureListsEveryPackage(t *testing.T) {
	listed, directories := listedPackages(t)
	existing := goDirectories(t)
	for _, dir := range existing {
		if slices.Contains(listed, dir) || slices.Contains(directories, dir) {
			continue
		}
		name, table := dir, "the table whose heading has no directory"
		for _, parent := range directories {
			if rest, ok := strings.CutPrefix(dir, parent+"/"); ok && len(rest) < len(name) {
				name, table = rest, "the table for "+parent
			}
		}
		t.Errorf(`package %s is not listed: in the section "Packages" of %s, add %#q to the row of its job in %s`,
			dir, architecture, name, table)
	}
	for i, dir := range listed {
		if !slices.Contains(existing, dir) {
			t.Errorf("%s lists %s, which is not a package: correct or remove it", architecture, dir)
		}
		if slices.Index(listed, dir) < i {
			t.Errorf("%s lists %s twice: keep it under its main job", architecture, dir)
		}
	}
}

// listedPackages returns the packages in the tables of the architecture page, and the directories in their headings.
func listedPackages(t *testing.T) (listed, directories []string) {
	page, err := os.ReadFile("../" + architecture)
	require.NoError(t, err)
	_, section, found := strings.Cut(string(page), "\n## Packages\n")
	require.True(t, found, `%s has no section "Packages"`, architecture)
	section, _, _ = strings.Cut(section, "\n## ")
	code := regexp.MustCompile("`([^`]+)`")
	var directory string
	for line := range strings.Lines(section) {
		names := code.FindAllStringSubmatch(line, -1)
		switch {
		case strings.HasPrefix(line, "### ") && len(names) == 0:
			directory = ""
		case strings.HasPrefix(line, "### "):
			directory = names[0][1]
			directories = append(directories, directory)
		case strings.HasPrefix(line, "|"):
			for _, name := range names {
				listed = append(listed, filepath.Join(directory, name[1]))
			}
		}
	}
	return listed, directories
}

// goDirectories returns the directories with Go files. Unlike go list, it sees all build tags and nested modules.
func goDirectories(t *testing.T) (all []string) {
	err := fs.WalkDir(os.DirFS(".."), ".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil || path == ".":
			return err
		case d.IsDir() && (path == "bin" || path == "dist" || d.Name() == "testdata" || strings.HasPrefix(d.Name(), ".")):
			return fs.SkipDir
		case filepath.Ext(path) == ".go" && !slices.Contains(all, filepath.Dir(path)):
			all = append(all, filepath.Dir(path))
		}
		return nil
	})
	require.NoError(t, err)
	return all
}

func TestFileConventions(t *testing.T) {
	newCall := regexp.MustCompile(`unix\.(Openat2|Pidfd)`)
	note := regexp.MustCompile(`\b(TODO|FIXME|XXX)\b`)
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		require.NoError(t, err)
		if d.IsDir() && (d.Name() == ".git" || d.Name() == "bin" || d.Name() == "dist" && filepath.Dir(path) == ".." || d.Name() == "testdata") {
			return filepath.SkipDir
		}
		generated := strings.HasSuffix(path, ".pb.go") || strings.HasSuffix(path, "_bpfel.go") || strings.HasSuffix(path, "zz_generated.deepcopy.go")
		if d.IsDir() || generated || filepath.Ext(path) != ".go" && filepath.Ext(path) != ".c" {
			return nil
		}
		b, err := os.ReadFile(path)
		require.NoError(t, err)
		if !strings.HasSuffix(path, "layout_test.go") {
			require.Nil(t, note.Find(b), "%s leaves a note for later", path)
			require.NotRegexp(t, `\bt\.Skip(f|Now)?\(`, string(b), "%s skips", path)
		}
		if dir := filepath.Base(filepath.Dir(path)); dir != "safeopen" && dir != "pidfd" && !strings.HasSuffix(path, "_test.go") {
			require.Empty(t, string(newCall.Find(b)), "%s fails on Linux 4.19: use package safeopen or pidfd", path)
		}
		if strings.HasSuffix(path, ".bpf.c") {
			require.True(t, strings.HasPrefix(string(b), "//go:build ignore\n"), "%s would be built by cgo", path)
			require.Contains(t, string(b), "GPL-2.0-only OR BSD-2-Clause", path)
		}
		if filepath.Ext(path) == ".go" {
			f, err := parser.ParseFile(token.NewFileSet(), path, b, parser.SkipObjectResolution)
			require.NoError(t, err)
			require.NotContains(t, functions(f), "init", "%s registers behind the reader's back", path)
		}
		return nil
	})
	require.NoError(t, err)
}

func TestTopLevelIsFixed(t *testing.T) {
	want := []string{"CHANGELOG.md", "CONTRIBUTING.md", "LICENSE", "Makefile", "README.md", "agent", "bin",
		"bpf", "chaos", "cmd", "controller", "deploy", "dist", "docs", "exporter", "go.mod", "go.sum", "numa"}
	entries, err := os.ReadDir("..")
	require.NoError(t, err)
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), ".") {
			require.True(t, slices.Contains(want, e.Name()), "%q does not belong at the top", e.Name())
		}
	}
}

func TestCmdShowsWhatShips(t *testing.T) {
	var commands []string
	for _, p := range packages(t) {
		if filepath.Dir(p.short()) == "cmd" {
			commands = append(commands, filepath.Base(p.short()))
		}
	}
	require.ElementsMatch(t, []string{"mooring-agent", "mooring-controller", "mooringctl"}, commands, "test rigs belong in cmd/test")
}

// TestKernelTestsDeclareTheirInputs guards the result cache, which hashes only a package's testdata by default.
func TestKernelTestsDeclareTheirInputs(t *testing.T) {
	var outside []string
	for _, p := range packages(t) {
		files, err := filepath.Glob(filepath.Join(p.Dir, "*kernel_test.go"))
		require.NoError(t, err)
		for _, file := range files {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			for _, path := range regexp.MustCompile(`"\.\./[^"]*"`).FindAllString(string(text), -1) {
				outside = append(outside, p.short()+" "+path)
			}
		}
	}
	require.Equal(t, []string{`cmd/mooring-agent "../../bin/mooringctl"`}, outside,
		"move the file to testdata, or add it to the inputs in cmd/test/vmtest/kernel-tests.sh and here")
}

// TestLintCoversEveryFile fails for a file whose build tags hide it from "make lint".
func TestLintCoversEveryFile(t *testing.T) {
	makefile, err := os.ReadFile("../Makefile")
	require.NoError(t, err)
	sets := regexp.MustCompile(`(?m)^LINT_TAGS = (.+)$`).FindSubmatch(makefile)
	require.NotNil(t, sets)
	hidden := map[string]int{}
	tagSets := strings.Fields(string(sets[1]))
	for _, tags := range tagSets {
		list := exec.Command("go", "list", "-e", "-find", "-tags", tags, "-f", `{{range .IgnoredGoFiles}}{{$.Dir}}/{{.}} {{end}}`, "../...")
		out, err := list.Output()
		require.NoError(t, err)
		for file := range strings.FieldsSeq(string(out)) {
			hidden[file]++
		}
	}
	for file, times := range hidden {
		// bpf2go generates these for other architectures.
		if !strings.HasSuffix(file, "_bpfel.go") {
			require.Less(t, times, len(tagSets), "add the build tag of %s to LINT_TAGS in the Makefile", file)
		}
	}
}

// functions are the names of the plain functions that f declares.
func functions(f *ast.File) []string {
	var names []string
	for _, d := range f.Decls {
		if fn, ok := d.(*ast.FuncDecl); ok && fn.Recv == nil {
			names = append(names, fn.Name.Name)
		}
	}
	return names
}
