package install

import (
	"context"
	"fmt"
	"maps"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/version"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	admissionName = "mooring-admission"
	admissionPort = 9756
)

// versionOptions adapt the manifests to servers before Kubernetes 1.minor.
var versionOptions = []struct {
	name  string
	minor uint
}{{optBefore130, 30}, {optBefore121, 21}, {optBefore119, 19}}

// adaptTo returns the options with the version options that the user did not specify set for the server.
func adaptTo(server *version.Version, specified map[string]string) (map[string]string, error) {
	if server.LessThan(version.MajorMinor(1, 16)) {
		return nil, fmt.Errorf("the cluster runs Kubernetes %s, but Mooring requires 1.16 or later; upgrade the cluster",
			server)
	}

	options := map[string]string{}
	maps.Copy(options, specified)
	for _, o := range versionOptions {
		required := server.LessThan(version.MajorMinor(1, o.minor))
		value, ok := options[o.name]
		switch {
		case ok && required && value == "":
			return nil, fmt.Errorf("the cluster runs Kubernetes %s, so --%s cannot be turned off; omit the flag",
				server, o.name)
		case required:
			options[o.name] = Enabled
		case !ok:
			options[o.name] = ""
		}
	}
	return options, nil
}

// usesAdmissionWebhook reports whether the controller enforces what newer API servers enforce themselves.
func (s settings) usesAdmissionWebhook() bool { return s.has(optBefore130) && !s.has(optAgentOnly) }

// removeRules removes the CEL rules from a CRD. Kubernetes 1.25 to 1.28 cannot compile them, and earlier versions do
// not know the field.
func removeRules(value any) {
	switch value := value.(type) {
	case map[string]any:
		delete(value, "x-kubernetes-validations")
		for _, v := range value {
			removeRules(v)
		}
	case []any:
		for _, v := range value {
			removeRules(v)
		}
	}
}

func admissionConfiguration() *object {
	return reference("admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration", "", admissionName)
}

// pendingWebhook returns what is pending until the admission webhook responds, or "" if it does or is not installed.
func (c *Cluster) pendingWebhook(ctx context.Context) (string, error) {
	configuration, err := c.get(ctx, admissionConfiguration())
	if configuration == nil {
		return "", err
	}

	pool := reference(mooringAPI, "NodePool", "", "")
	pool.SetGenerateName("mooring-install-")
	pool.Object["spec"] = map[string]any{"nodeSelector": map[string]any{}}
	err = c.client.Create(ctx, pool, client.DryRunAll)
	if apierrors.IsInternalError(err) {
		// The URL in the middle of the message contains the secret path.
		cause := err.Error()[strings.LastIndex(err.Error(), ": ")+1:]
		return fmt.Sprintf("the API server to reach port %d of the leading controller pod (%s)", admissionPort,
			strings.TrimSpace(cause)), nil
	}
	return "", c.apiError("test the admission webhook", err)
}
