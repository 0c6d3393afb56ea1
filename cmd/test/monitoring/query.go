package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/cmd/test/monitoring/panels"
)

// server is one Prometheus.
type server struct{ name, address string }

// prometheis starts two servers that scrape the agent, one that stores classic
// histograms and one that stores native ones, and one that scrapes the example.
func prometheis(dir string, o options, all *rig.Group) (live []server, made server, err error) {
	example, err := serve(o.example)
	if err != nil {
		return nil, made, err
	}

	made = server{"example", "127.0.0.1:29763"}
	if err := made.start(dir, o.rules, example, all); err != nil {
		return nil, made, err
	}

	live = []server{{"classic", "127.0.0.1:29761"}, {"native", "127.0.0.1:29762"}}
	for _, s := range live {
		if err := s.start(dir, o.rules, agentAddress, all); err != nil {
			return nil, made, err
		}
	}
	return live, made, nil
}

// start has the server scrape one target.
func (s server) start(dir, rules, target string, all *rig.Group) (err error) {
	program := rig.Cached("control/usr/bin/prometheus")
	if _, err := os.Stat(program); err != nil {
		return fmt.Errorf("find Prometheus (cmd/test/setup.sh control unpacks it): %w", err)
	}

	rules, err = filepath.Abs(rules)
	if err != nil {
		return fmt.Errorf("find rules: %w", err)
	}

	config := fmt.Sprintf(`global: {scrape_interval: 5s, evaluation_interval: 5s}
rule_files: ["%s/*.yaml"]
scrape_configs:
- job_name: mooring-agent
  honor_labels: true
  static_configs:
  - {targets: ["%s"], labels: {node: here}}
`, rules, target)
	path := filepath.Join(dir, s.name+".yml")
	if err := os.WriteFile(path, []byte(config), 0o644); err != nil {
		return fmt.Errorf("write configuration: %w", err)
	}
	args := []string{
		"--config.file", path, "--storage.tsdb.path", filepath.Join(dir, s.name), "--web.listen-address", s.address, "--log.level=warn",
	}
	if s.name == "native" {
		args = append(args, "--enable-feature=native-histograms")
	}
	_, err = all.Start("prometheus-"+s.name, exec.Command(program, args...))
	return err
}

// askAll asks every query of every dashboard and counts those without data. Those for which the
// agent needs what this machine does not have are asked of made instead.
func (s server) askAll(ctx context.Context, made server, figures *lab.Figures) error {
	all := panels.All()
	empty := 0
	excused := 0
	for _, q := range all {
		n, err := s.ask(ctx, q.Expr)
		if err == nil && n == 0 && q.Needs != "" {
			n, err = made.ask(ctx, q.Expr)
			if n > 0 {
				excused++
				fmt.Printf("%-8s by the example: %s (%s)\n", s.name, q.Where, q.Needs)
			}
		}
		if err != nil {
			return fmt.Errorf("%s: %s: %w", s.name, q.Where, err)
		}

		if n == 0 {
			empty++
			fmt.Printf("%-8s NO DATA: %s\n         %s\n", s.name, q.Where, q.Expr)
		}
	}

	figures.Equal("queries without data, "+s.name+" histograms", float64(empty), "queries", 0)
	fmt.Printf("%s: %d queries, %d without data, %d by the example alone\n", s.name, len(all), empty, excused)
	return nil
}

// ask returns the number of series that an expression has now.
func (s server) ask(ctx context.Context, expr string) (int, error) {
	form := url.Values{"query": {expr}}.Encode()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+s.address+"/api/v1/query", strings.NewReader(form))
	if err != nil {
		return 0, fmt.Errorf("ask Prometheus: %w", err)
	}

	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, fmt.Errorf("ask Prometheus: %w", err)
	}
	defer resp.Body.Close()
	var answer struct {
		Error string
		Data  struct{ Result []json.RawMessage }
	}
	if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil {
		return 0, fmt.Errorf("read answer of Prometheus: %w", err)
	}

	if answer.Error != "" {
		return 0, fmt.Errorf("%s: %s", answer.Error, expr)
	}
	return len(answer.Data.Result), nil
}
