package install

import (
	"cmp"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
)

// Names of the options that the code refers to. Each is also a flag.
const (
	optAgentOnly   = "agent-only"
	optBefore119   = "before-1.19"
	optBefore121   = "before-1.21"
	optBefore130   = "before-1.30"
	optCanary      = "canary"
	optCertManager = "cert-manager"
	optDiskDelay   = "disk-delay"
	optExtender    = "extender"
	optMonitoring  = "monitoring"
	optNodeFaults  = "node-faults"
	optPodKill     = "pod-kill-namespaces"
	optPrometheus  = "prometheus"
	optPullSecrets = "image-pull-secret"
	optBucket      = "report-bucket"
	optVolume      = "report-volume"
	optTLSText     = "tls-text"
	optTLSByPolicy = "tls-text-by-policy"
	optUsers       = "record-users"
	optVerified    = "require-verified"
	optMetricsAuth = "secure-metrics"
)

// Enabled is the value of a Boolean option that is on.
const Enabled = "true"

// Option is an optional component or setting of an installation.
type Option struct {
	Name, Usage string
	// Boolean options are on or off. The other options are off when their value is empty.
	Boolean bool
	// Default is true for a Boolean option that is on unless the user has turned it off.
	Default bool

	component       string // directory of the Kustomize component that departs from the default, if there is one
	needsController bool
}

// Options lists the optional components and settings.
func Options() []Option {
	const (
		agent      = false
		controller = true
	)
	switched := func(name, component string, needsController bool, usage string) Option {
		return Option{Name: name, Usage: usage, Boolean: true, component: component, needsController: needsController}
	}
	toggle := func(name string, needsController bool, usage string) Option {
		return switched(name, "components/"+name, needsController, usage)
	}
	standard := func(name string, needsController bool, usage string) Option {
		o := switched(name, "components/no-"+name, needsController, usage+" (on by default)")
		o.Default = true
		return o
	}
	valued := func(name, component string, needsController bool, usage string) Option {
		return Option{Name: name, Usage: usage, component: component, needsController: needsController}
	}
	return []Option{
		toggle(optMonitoring, agent, "create ServiceMonitors, their token and alert rules for the Prometheus Operator"),
		switched("dashboards", "monitoring/dashboards", agent, "create Grafana dashboards as ConfigMaps"),
		standard(optUsers, controller, "record who changes Mooring resources"),
		toggle(optMetricsAuth, controller, "require TLS and a Kubernetes token for all metrics, not only for statement texts"),
		toggle("page", controller, "serve the controller's web UI for kubectl port-forward"),
		toggle("webhook", controller, "validate Mooring resources with an admission webhook"),
		toggle(optCanary, controller, "run the client that measures write downtime and lost commits in experiments"),
		toggle("records", agent, "write slow, failed and audited statements to the agents' logs"),
		standard(optTLSText, agent, "read statements inside TLS; false overrides every policy"),
		toggle(optTLSByPolicy, agent, "read statements inside TLS only where a policy sets tlsText"),
		standard(optVerified, agent, "require accept=damage for unverified harmful faults"),
		toggle(optExtender, controller, "serve the kube-scheduler extender (requires the Secret "+extenderSecret+")"),
		toggle("node-topologies", controller, "publish NodeResourceTopology objects for the scheduler"),
		toggle("volume-expansion", controller, "let the controller expand the PersistentVolumeClaims of databases"),
		toggle("socket-logins", agent, "let probes log in over a Unix socket as a user other than root"),
		valued(optNodeFaults, "components/node-faults", agent,
			"allow these node-wide `FAULTS`, comma-separated: "+strings.Join(nodeFaults, ", ")),
		valued(optPrometheus, "components/prometheus-guards", controller,
			"`URL` of the Prometheus server that experiment guards query"),
		valued(optPodKill, "", controller, "let experiments delete pods in these `NAMESPACES`, comma-separated"),
		valued(optVolume, "components/report-volume", controller,
			"also store reports in this PersistentVolumeClaim (`NAME`)"),
		valued(optBucket, "components/report-bucket", controller,
			"also store reports at this s3:// `URL` (requires the Secret "+bucketSecret+")"),
		valued(optPullSecrets, "", agent, "pull the images with these Secrets (`NAMES`, comma-separated)"),
		switched(optCertManager, "", controller, "let cert-manager issue and renew the certificates"),
		toggle("openshift", agent, "bind the security context constraints that OpenShift requires"),
		switched(optAgentOnly, "", agent, "install only the agents, without the controller, CRDs and certificates"),
		toggle(optBefore130, agent, "adapt to Kubernetes 1.29 or earlier (detected, except with --dry-run)"),
		toggle(optBefore121, agent, "adapt to Kubernetes 1.20 or earlier (detected, except with --dry-run)"),
		toggle(optBefore119, agent, "adapt to Kubernetes 1.18 or earlier (detected, except with --dry-run)"),
		toggle("pod-security-policy", agent, "create PodSecurityPolicies (Kubernetes 1.24 or earlier)"),
		// This component patches the previous one.
		toggle(optDiskDelay, agent, "make the agents privileged, so that the fault disk-delay can use device-mapper"),
	}
}

var nodeFaults = []string{"node-isolate", "node-restart", "node-power-off", "node-restart-no-sync"}

// Request is what the user specified on the command line.
type Request struct {
	Namespace string
	// Registry and Tag are empty if they were not specified.
	Registry, Tag string
	// AgentDigest and ControllerDigest pin the images, if they are set.
	AgentDigest, ControllerDigest string
	// Version is the version of the CLI.
	Version string
	// Options contains only the options that were specified. An empty value turns an option off.
	Options map[string]string
}

// settings determine the rendered manifests.
type settings struct {
	namespace                   string
	agentImage, controllerImage string
	// options has no entry for an option that was never set.
	options map[string]string
	// predatesUsers is true for a controller that records no users, although the user has not turned that off.
	predatesUsers bool
	// version is the version of the CLI that selected the images.
	version string
}

func (s settings) has(option string) bool {
	if value, set := s.options[option]; set {
		return value != ""
	}
	return slices.ContainsFunc(Options(), func(o Option) bool { return o.Name == option && o.Default && s.supports(o) })
}

// supports reports whether the installation has the programs that an option needs.
func (s settings) supports(o Option) bool { return !o.needsController || !s.has(optAgentOnly) }

func (s settings) list(option string) []string {
	return strings.FieldsFunc(s.options[option], func(r rune) bool { return r == ',' })
}

var (
	tagPattern      = regexp.MustCompile(`^\w[\w.-]{0,127}$`)
	registryPattern = regexp.MustCompile(`^([\w.-]+|\[[\da-fA-F:]+\])(:\d+)?(/[a-z\d][a-z\d._-]*)*/?$`)
)

// validate checks what can be checked without a cluster.
func (r Request) validate() error {
	if len(validation.IsDNS1123Label(r.Namespace)) > 0 {
		return usagef("--system-namespace %q is not a valid namespace name", r.Namespace)
	}
	if r.Registry != "" && !registryPattern.MatchString(r.Registry) {
		return usagef("--registry %q is invalid; specify a host and an optional lowercase path, without a scheme "+
			"or tag, such as registry.example.com/mooring", r.Registry)
	}

	s := settings{options: r.Options}
	for _, fault := range s.list(optNodeFaults) {
		if !slices.Contains(nodeFaults, fault) {
			return usagef("--%s: unknown fault %q; choose from %s", optNodeFaults, fault, strings.Join(nodeFaults, ", "))
		}
	}

	for _, option := range []string{optPodKill, optPullSecrets, optVolume} {
		names := s.list(option)
		if option == optVolume && s.has(option) {
			names = []string{s.options[option]}
		}
		for _, name := range names {
			if len(validation.IsDNS1123Subdomain(name)) > 0 {
				return usagef("--%s: %q is not a valid Kubernetes name", option, name)
			}
		}
	}

	if v := r.Options[optPrometheus]; v != "" && !isURL(v, "http", "https") {
		return usagef("--%s %q is invalid; specify a URL such as http://prometheus.monitoring:9090", optPrometheus, v)
	}
	if v := r.Options[optBucket]; v != "" && !isURL(v, "s3") {
		return usagef("--%s %q is invalid; specify a URL such as s3://mooring-reports", optBucket, v)
	}
	return nil
}

func isURL(value string, schemes ...string) bool {
	u, err := url.Parse(value)
	return err == nil && u.Hostname() != "" && slices.Contains(schemes, u.Scheme)
}

func (r Request) tag() string { return cmp.Or(r.Tag, strings.ReplaceAll(r.Version, "+", "_")) }

// resolve applies the request to the installed settings, which are empty on the first run.
func (r Request) resolve(installed settings) (settings, error) {
	s := installed
	s.namespace = r.Namespace
	s.version = r.Version
	s.options = map[string]string{}
	maps.Copy(s.options, installed.options)
	if installed.predatesUsers {
		delete(s.options, optUsers)
	}
	if r.Options[optTLSText] == Enabled {
		delete(s.options, optTLSByPolicy)
	}
	maps.Copy(s.options, r.Options)

	switch {
	case !tagPattern.MatchString(r.tag()):
		return s, usagef("%q is not a valid image tag; specify --tag with letters, digits, '_', '.' and '-'", r.tag())
	case r.Registry != "":
		registry := strings.TrimSuffix(r.Registry, "/")
		s.agentImage = registry + "/" + agentName + ":" + r.tag()
		s.controllerImage = registry + "/" + controllerName + ":" + r.tag()
	case installed.agentImage == "":
		return s, usagef("--registry is required; specify the registry that contains the images %s and %s, "+
			"such as --registry registry.example.com/mooring", agentName, controllerName)
	case r.Tag != "" || installed.version != r.Version:
		s.agentImage = repository(installed.agentImage) + ":" + r.tag()
		s.controllerImage = repository(installed.controllerImage) + ":" + r.tag()
	}
	if err := r.pinImages(&s, installed); err != nil {
		return s, err
	}
	return s, s.checkCombination()
}

func (s settings) checkCombination() error {
	for _, o := range Options() {
		if s.has(o.Name) && !s.supports(o) {
			return usagef("--%s requires the controller; omit it or specify --%s=false", o.Name, optAgentOnly)
		}
	}

	switch {
	case s.has(optVolume) && s.has(optBucket):
		return usagef(`reports go to a volume or to a bucket, not both; specify --%s="" or --%s=""`, optVolume, optBucket)
	case s.has(optBefore121) && !s.has(optBefore130):
		return usagef("--%s requires --%s", optBefore121, optBefore130)
	case s.has(optBefore119) && !s.has(optBefore130):
		return usagef("--%s requires --%s", optBefore119, optBefore130)
	case s.has(optBefore119) && !s.has(optBefore121) && !s.has(optAgentOnly):
		return usagef("--%s requires --%s", optBefore119, optBefore121)
	}
	return nil
}

// repository returns an image reference without its tag and digest.
func repository(image string) string {
	image, _, _ = strings.Cut(image, "@")
	if i := strings.LastIndex(image, ":"); i > strings.LastIndex(image, "/") {
		return image[:i]
	}
	return image
}

// siblingImage returns the image with the given name that has the same registry and tag as image.
func siblingImage(image, name string) string {
	repo := repository(image)
	tag, _, _ := strings.Cut(image[len(repo):], "@")
	return repo[:strings.LastIndex(repo, "/")+1] + name + tag
}
