package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// operate uses the plug-in of kubectl as an operator would, and looks at what
// Mooring itself needs.
func (s *stage) operate(ctx context.Context) error {
	file := filepath.Join(s.Dir, "planned.yaml")
	text := experimentText("by-file", cluster.Namespace, "{policy: orders, role: replica}", freezeRest)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		return fmt.Errorf("write experiment: %w", err)
	}

	// The plugin deletes its own dry runs, so the wait command needs one that was applied.
	applied := experimentText("planned", cluster.Namespace, "{policy: orders, role: replica}",
		"fault: {networkDelay: {delay: 100ms}}\n  duration: 5s\n  dryRun: true")
	if err := s.Apply(ctx, []byte(applied)); err != nil {
		return err
	}

	for _, c := range []struct {
		says string
		args []string
	}{
		{"orders", []string{"status", "-A"}},
		{"statements-fentry", []string{"doctor", node.Name}},
		{"orders-", []string{"chaos", "run", "-n", cluster.Namespace, "--policy", "orders", "--role", "replica", "--fault", "net-delay",
			"--set", "delay=100ms",
			"--set", "replication=true", "--duration", "5s", "--name", "dry", "--dry-run", "--watch"}},
		{"planned", []string{"wait", "experiment", "planned", "-n", cluster.Namespace, timeoutFlag()}},
		{"orders-", []string{"plan", file}},
		{"orders-0", []string{"get", "instances", "-A", "-o", "wide"}},
		{"numa", []string{"describe", "instance", "orders-0", "-n", cluster.Namespace}},
	} {
		out, err := s.program(ctx, s.ctl(), c.args...)
		if err != nil {
			return err
		}
		s.show("kubectl mooring "+strings.Join(c.args, " "), out)
		s.figures.Equal("kubectl mooring "+c.args[0]+" answers", truth(strings.Contains(strings.ToLower(out), c.says)), "", 1)
	}

	if err := s.strangers(); err != nil {
		return err
	}
	if err := s.release(ctx); err != nil {
		return err
	}

	for _, program := range []string{"mooring-agent", "mooring-controller"} {
		used, err := s.resident(ctx, "/"+program)
		if err != nil {
			return err
		}
		s.figures.Noted(program+" resident memory", "MiB", used)
	}
	return nil
}

// release has somebody who may only change experiments try to let a suspended one begin.
func (s *stage) release(ctx context.Context) error {
	if err := s.Apply(ctx, []byte(experimentText("tomorrow", cluster.Namespace, "{policy: orders, role: replica}",
		"fault: {freeze: {}}\n  duration: 5s\n  suspend: true"))); err != nil {
		return err
	}
	if _, err := s.Kubectl(ctx, "create", "rolebinding", "-n", cluster.Namespace, "operators", "--clusterrole=mooring-operator",
		"--user=olga"); err != nil {
		return err
	}
	if err := s.Eventually(ctx, "the role binding to take effect", func(ctx context.Context) error {
		_, err := s.Kubectl(ctx, "auth", "can-i", "patch", "chaosexperiments", "-n", cluster.Namespace, "--as=olga")
		return err
	}); err != nil {
		return err
	}

	change := func(spec string) (string, error) {
		return s.Kubectl(ctx, "patch", "chaos", "-n", cluster.Namespace, "tomorrow", "--as=olga", "--type=merge", "-p",
			`{"spec":{`+spec+`}}`)
	}
	_, err := change(`"suspend":false`)
	s.say("an operator lets a suspended experiment begin: %v", err)
	s.figures.Equal("an operator lets no experiment begin",
		truth(err != nil && strings.Contains(err.Error(), "requires permission to create chaosexperiments")), "", 1)
	if _, err := change(`"abort":true`); err != nil {
		return err
	}

	e, err := s.ended(ctx, "tomorrow")
	if err != nil {
		return err
	}

	s.figures.Equal("an operator aborts one that is suspended", truth(e.Status.Phase == v1alpha1.ExperimentAborted), "", 1)
	return nil
}

// reported reads the report of an experiment that ended a while ago.
func (s *stage) reported(ctx context.Context) error {
	const name = "replica-behind"
	var out string
	err := s.Eventually(ctx, "the report of "+name, func(ctx context.Context) (err error) {
		out, err = s.program(ctx, s.ctl(), "chaos", "report", name, "-n", cluster.Namespace)
		return err
	})
	if err != nil {
		return err
	}

	s.show("kubectl mooring chaos report "+name+" -n "+cluster.Namespace, out)
	s.figures.Equal("the report names its target", truth(strings.Contains(out, "orders-1") || strings.Contains(out, "orders-2")), "", 1)
	return nil
}

var residentLine = regexp.MustCompile(`VmRSS:\s+(\d+) kB`)

// resident is the resident memory in MiB of the only process that runs a program.
func (s *stage) resident(ctx context.Context, program string) (float64, error) {
	out, err := s.Node.Must(ctx, "for p in $(pgrep -f '^"+program+" --'); do cat /proc/$p/status; done")
	if err != nil {
		return 0, err
	}
	all := residentLine.FindAllStringSubmatch(out, -1)
	if len(all) != 1 {
		return 0, fmt.Errorf("%d processes run %s", len(all), program)
	}
	kib, err := strconv.ParseFloat(all[0][1], 64)
	return kib / 1024, err
}

// strangers tries to talk to the agent without being the controller.
func (s *stage) strangers() error {
	ca, err := os.ReadFile(filepath.Join(s.certs("agent"), "ca.crt"))
	if err != nil {
		return fmt.Errorf("read certificate: %w", err)
	}

	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(ca) {
		return errors.New("ca.crt holds no certificate")
	}

	greet := func(who string) (bool, error) {
		c := &tls.Config{RootCAs: roots, ServerName: "mooring-agent", MinVersion: tls.VersionTLS13, NextProtos: []string{"h2"}}
		if who != "" {
			pair, err := tls.LoadX509KeyPair(filepath.Join(s.certs(who), "tls.crt"), filepath.Join(s.certs(who), "tls.key"))
			if err != nil {
				return false, fmt.Errorf("read certificate: %w", err)
			}
			c.Certificates = []tls.Certificate{pair}
		}

		conn, err := tls.Dial("tcp", node.IP+":9751", c)
		if err != nil {
			return false, nil
		}
		defer conn.Close()
		// With TLS 1.3 the server's verdict on a certificate comes with its first bytes.
		_, err = conn.Read(make([]byte, 1))
		return err == nil, nil
	}
	for _, c := range []struct {
		name, who string
		welcome   bool
	}{
		{"the agent listens to a controller", "controller", true},
		{"the agent refuses a peer with another certificate of the same authority", "agent", false},
		{"the agent refuses a peer without a certificate", "", false},
	} {
		ok, err := greet(c.who)
		if err != nil {
			return err
		}
		s.figures.Equal(c.name, truth(ok == c.welcome), "", 1)
	}
	return nil
}
