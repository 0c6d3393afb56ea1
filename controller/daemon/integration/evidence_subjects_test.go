package integration

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// withoutJudge lists the subjects that need no judge in evidenceCases, by the reason.
var withoutJudge = map[string][]string{
	"it changes something, and succeeds once the API server or the agent has done so": {
		"chaos abort", "chaos halt", "chaos workflow abort", "chaos workflow approve", "install", "uninstall", "pin", "unpin",
		"resize abort", "resize approve", "resize resume", "resize suspend",
		"mooringctl certs", "mooringctl fault start", "mooringctl fault stop", "mooringctl pin", "mooringctl resize",
	},
	"it shows measurements, advice, manifests or reference text, and judges nothing": {
		"adopt", "advise", "chaos import", "explain", "numa", "top", "page /instances/{namespace}/{pod}/numa",
		"mooringctl advise", "mooringctl fault explain", "mooringctl fault kinds", "mooringctl fault list", "mooringctl faults",
		"mooringctl instances", "mooringctl numa", "mooringctl pool", "mooringctl profile", "mooringctl simulate",
		"mooringctl status", "mooringctl top",
	},
	"it only leads to other commands or pages": {"chaos", "chaos workflow", "ui", "mooringctl fault", "mooringctl kube"},
	"it prints the agent's answer that a judged command of the plugin also gets": {
		"mooringctl doctor", "mooringctl explain", "mooringctl plan", "mooringctl query-plan", "mooringctl records", "mooringctl sessions",
	},
	"it is a judged page with one statement opened": {
		"page /databases/{namespace}/{database}/statements/{digest}", "page /instances/{namespace}/{pod}/statements/{digest}",
	},
	"it compares two periods, and does not take its result from package verdict": {
		"compare", "page /databases/{namespace}/{database}/compare", "page /instances/{namespace}/{pod}/compare",
	},
	"it stands for checks that could not run, and never passes": {"check server-checks"},
}

// allSubjects returns every command, check and page.
func allSubjects(t *testing.T) (subjects []string) {
	find := func(text, pattern, prefix string) {
		matches := regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1)
		require.NotEmpty(t, matches, pattern)
		for _, match := range matches {
			for name := range strings.SplitSeq(match[1], "`, `") {
				subjects = append(subjects, prefix+name)
			}
		}
	}
	read := func(name string) string {
		text, err := os.ReadFile("../../../" + name)
		require.NoError(t, err)
		return string(text)
	}

	commands := read("docs/reference/cli.md") // it is generated from the commands
	find(commands, `(?m)^### kubectl mooring (.+)$`, "")
	find(commands, `(?m)^### (mooringctl .+)$`, "")

	find(read("controller/answers/web/page/routes.go"), `\{pattern: "(.+?)"`, "page ")

	checks, _, _ := strings.Cut(read("docs/reference/checks.md"), "## What each grade requires")
	find(checks, "(?m)^\\| (?:40 \\| )?`([a-z`, -]+)`(?: \\||\\.)", "check ")
	return subjects
}

func TestEverySubjectHasAJudgeOrAReason(t *testing.T) {
	listed := map[string]bool{}
	for _, c := range evidenceCases() {
		for subject := range c.build(t, 0, true).judges {
			listed[subject] = true
		}
	}

	for _, subject := range slices.Concat(slices.Collect(maps.Values(withoutJudge))...) {
		assert.False(t, listed[subject], "%s has a judge: remove it from withoutJudge", subject)
		listed[subject] = true
	}

	assert.ElementsMatch(t, allSubjects(t), slices.Collect(maps.Keys(listed)),
		"give each new command, check or page a judge in evidenceCases, or a reason in withoutJudge")
}
