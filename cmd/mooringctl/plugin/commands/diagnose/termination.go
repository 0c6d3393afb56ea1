package diagnose

import (
	"context"
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/mooring-dev/mooring/controller/api/query"
)

// logTimeout is for all logs together, because the node of a server that is down may not answer.
const logTimeout = 10 * time.Second

// addLogs reads the logs of ended containers with the user's credentials, so they never pass through Mooring.
func (r *request) addLogs(ctx context.Context, reply *query.Reply) {
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	for _, in := range reply.Instances {
		t := in.Termination
		if t == nil {
			continue
		}

		switch log, err := r.session.TailLog(ctx, t.Pod, t.Container, t.Previous); {
		case apierrors.IsForbidden(err):
			t.LogError = "you need the permission to get pods/log"
		case err != nil:
			t.LogError = err.Error()
		case strings.HasPrefix(log, "unable to retrieve container logs"): // the kubelet sends this with status 200
			t.LogError = "the node no longer has it"
		default:
			t.Log = errorLines(log)
		}
	}
}

func (r *request) termination(t *query.Termination) string {
	if t == nil {
		return ""
	}

	log := "No error was recognized at the end of its log."
	if t.LogError != "" {
		log = "Its log cannot be read: " + t.LogError
	} else if len(t.Log) > 0 {
		log = "Last errors in its log, without values:\n  " + strings.Join(t.Log, "\n  ")
	}

	command := fmt.Sprintf("kubectl logs -n %s %s -c %s", r.session.Namespace, t.Pod, t.Container)
	if t.Previous {
		command += " --previous"
	}
	return fmt.Sprintf("%s: %s\n%s\nFull log: %s", t.Pod, t, log, command)
}
