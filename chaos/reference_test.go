package chaos

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestReferenceDocs(t *testing.T) {
	const (
		path   = "../docs/reference/faults.md"
		marker = "<!-- Generated below this line by make generate. -->\n"
	)
	have, err := os.ReadFile(path)
	require.NoError(t, err)
	intro, _, found := strings.Cut(string(have), marker)
	require.True(t, found, "%s lacks the line %s", path, marker)
	crd, err := os.ReadFile("../deploy/crds/mooring.dev_chaosexperiments.yaml")
	require.NoError(t, err)

	var b strings.Builder
	b.WriteString(intro + marker + "\n## Catalog\n\n")
	b.WriteString("| Fault | Field in `spec.fault` | Ending | Capability | Max duration |\n|---|---|---|---|---|\n")
	for _, k := range Kinds() {
		field := "-"
		if !k.OutsidePods {
			require.True(t, strings.Contains(string(crd), " "+specField(k)+":\n"), "the CRD lacks %s", specField(k))
			field = "`" + specField(k) + "`"
		}
		fmt.Fprintf(&b, "| [%[1]s](#%[1]s) | %s | %s | %s | %s |\n",
			k.Name, field, k.Ending, cmp.Or(k.Needs, "-"), compactDuration(k.MaxDuration))
	}
	for _, k := range Kinds() {
		writeKindSection(&b, k)
	}

	if *update {
		require.NoError(t, os.WriteFile(path, []byte(b.String()), 0o644))
		return
	}
	require.Equal(t, b.String(), string(have), "%s is stale: run make generate", path)
}

func writeKindSection(b *strings.Builder, k Kind) {
	escape := strings.NewReplacer("|", `\|`, "*", `\*`, "<", `\<`).Replace
	fmt.Fprintf(b, "\n### %s\n\n%s\n", k.Name, escape(k.Help))
	if damage := k.MayDamage(); damage != "" {
		fmt.Fprintf(b, "\n**Possible damage:** %s\n", escape(damage))
	}
	if k.LongerThan > 0 {
		fmt.Fprintf(b, "\nThe duration must exceed %s.\n", compactDuration(k.LongerThan))
	}
	if len(k.Params) > 0 {
		b.WriteString("\n| Parameter | Default | Example | Description |\n|---|---|---|---|\n")
	}

	for _, p := range k.Params {
		value := "-"
		if p.Required {
			value = "required"
		} else if p.Default != "" {
			value = "`" + p.Default + "`"
		}
		fmt.Fprintf(b, "| `%s` | %s | `%s` | %s |\n", p.Name, value, p.Example, escape(p.Help))
	}
}

// specField returns the kind's field name in a ChaosExperiment: networkDelay for net-delay.
func specField(k Kind) string {
	name := strings.Replace(k.Name, "net-", "network-", 1)
	return regexp.MustCompile(`-.`).ReplaceAllStringFunc(name, func(s string) string { return strings.ToUpper(s[1:]) })
}

// compactDuration formats 1h0m0s as 1h.
func compactDuration(d time.Duration) string {
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(d.String())
}
