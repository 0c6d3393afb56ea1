package operators

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "rewrite the generated part of docs/operators.md")

func TestReferenceDocs(t *testing.T) {
	const (
		path   = "../../../docs/operators.md"
		marker = "<!-- Generated below this line by make generate. -->\n"
	)
	have, err := os.ReadFile(path)
	require.NoError(t, err)
	intro, _, found := strings.Cut(string(have), marker)
	require.True(t, found, "%s lacks the line %s", path, marker)

	tls := map[TLSDefault]string{TLSUnknown: "Unknown", TLSOffered: "Offered", TLSRequired: "Required"}
	var b strings.Builder
	b.WriteString(intro + marker + "\n## Support table\n\n")
	b.WriteString("| Operator | Role label | Default fault limit | After an in-place resize | Default TLS |\n|---|---|---|---|---|\n")
	for _, op := range All() {
		fmt.Fprintf(&b, "| %s | %s | %s | %s | %s |\n", op.Name, roleCell(op), limitCell(op), resizeCell(op), tls[op.TLS])
	}
	b.WriteString("\n## Deleted pods and changed settings\n\n")
	b.WriteString("Built-in workloads recreate a deleted pod. Any other reaction that is not listed here is unverified.\n\n")
	b.WriteString("| Operator | After a pod is deleted | After a server's cache size is changed |\n|---|---|---|\n")
	for _, op := range All() {
		if op.OnDelete != DeleteUnverified || op.OnSetting != SettingUnverified {
			fmt.Fprintf(&b, "| %s | %s | %s |\n", op.Name, deleteCell(op), settingCell(op))
		}
	}
	b.WriteString("\n## Rollouts and backups\n\n")
	b.WriteString(
		"Faults and decreases wait for these, in addition to [what Mooring sees of any pod](reference/experiments.md#maintenance).\n\n")
	b.WriteString("| Operator | Sign of a rollout | Backup objects |\n|---|---|---|\n")
	for _, op := range All() {
		var backups []string
		for _, k := range op.Administration.Backups {
			backups = append(backups, k.Kind)
		}
		if rollout := rolloutCell(op.Rollout); rollout != "-" || backups != nil {
			fmt.Fprintf(&b, "| %s | %s | %s |\n", op.Name, rollout, codes(backups, ", "))
		}
	}
	b.WriteString("\n## Operators that reject larger claims\n\n| Operator | To expand a volume |\n|---|---|\n")
	for _, op := range All() {
		if op.ExpandThrough != "" {
			fmt.Fprintf(&b, "| %s | %s |\n", op.Name, op.ExpandThrough)
		}
	}
	b.WriteString("\n## Certificate authorities\n\n`login` copies these for the [canary](canary.md). CLUSTER is the name of the operator's resource.\n\n")
	b.WriteString("| Operator | Secret | Key |\n|---|---|---|\n")
	for _, op := range All() {
		if op.CA != (Authority{}) {
			fmt.Fprintf(&b, "| %s | `CLUSTER%s` | `%s` |\n", op.Name, op.CA.Suffix, op.CA.Key)
		}
	}
	b.WriteString("\n## Failover\n\n[`capacity --without`](capacity.md#check-what-survives-a-loss) uses this for databases without an election of their own.\n\n")
	b.WriteString("| Operator | Promoter | Where it runs | With synchronous commits |\n|---|---|---|---|\n")
	for _, op := range All() {
		if op.Failover.Promoter != "" {
			fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", op.Name, op.Failover.Promoter, promoterCell(op.Failover), standbysCell(op.Failover))
		}
	}
	b.WriteString("\n## How pods are recognized\n\n")
	b.WriteString("| Operator | Pod labels | Pod owner | Container | Cluster labels |\n|---|---|---|---|---|\n")
	for _, op := range All() {
		var servers, owners []string
		for _, s := range op.Servers {
			servers = append(servers, selector(s.Labels))
		}
		for _, o := range op.Owners {
			owners = append(owners, cmp.Or(o.Kind, "*")+"."+o.Group)
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s | %s |\n",
			op.Name, codes(servers, " or "), codes(owners, " or "), codes(op.Containers, " or "), codes(op.ClusterLabels, ", "))
	}
	if *update {
		require.NoError(t, os.WriteFile(path, []byte(b.String()), 0o644))
		return
	}
	require.Equal(t, b.String(), string(have), "run make generate")
}

func roleCell(op Operator) string {
	cell := "None"
	switch {
	case op.PrimaryValue != "":
		cell = fmt.Sprintf("`%s=%s`, only on the primary", op.RoleLabel, op.PrimaryValue)
	case op.RoleLabel != "":
		cell = "`" + op.RoleLabel + "`"
	}
	if op.StaticRoleLabel != "" {
		cell += fmt.Sprintf(" (`%s` is static and ignored)", op.StaticRoleLabel)
	}
	return cell
}

func rolloutCell(r Rollout) string {
	switch {
	case r.Phase != nil && r.Phase.AfterFailures:
		return fmt.Sprintf("Its %s has the phase %s. This does not stop a running fault.", r.Phase.Kind, codes(r.Phase.Values, " or "))
	case r.Phase != nil:
		return fmt.Sprintf("Its %s has the phase %s.", r.Phase.Kind, codes(r.Phase.Values, " or "))
	case r.Immediate:
		return "A StatefulSet has an outdated pod."
	case r.RevisionLabel != "" || r.PendingAnnotation != "":
		return fmt.Sprintf("Pods differ in `%s`.", cmp.Or(r.RevisionLabel, r.PendingAnnotation))
	}
	return "-"
}

func promoterCell(f Failover) string {
	var selectors []string
	for _, l := range f.Pods {
		selectors = append(selectors, selector(l))
	}

	cell := map[PromoterPlace]string{
		PromoterUnlocated:  "Mooring cannot locate it.",
		PromoterInMembers:  "In each member.",
		PromoterByMajority: fmt.Sprintf("A majority of the pods with %s, and the members' `%s`.", codes(selectors, " or "), f.ClusterLabel),
		PromoterInOperator: fmt.Sprintf("A pod with %s.", codes(selectors, " or ")),
	}[f.Place]
	if f.Containers != nil {
		cell += fmt.Sprintf(" A container named %s also counts.", codes(f.Containers, " or "))
	}
	if f.NeedsAPI {
		cell += " It needs the Kubernetes API."
	}
	return cell
}

func standbysCell(f Failover) string {
	if f.StandbysSetting == "" {
		return "-"
	}

	cell := fmt.Sprintf("Replaces a lost standby. If there is no other, `%s` decides. Promotes only a synchronous standby",
		f.StandbysSetting)
	if !f.OnlySynchronous {
		cell += fmt.Sprintf(" if `%s` is on", f.OnlySynchronousWith)
	}
	return cell + "."
}

func limitCell(op Operator) string {
	switch {
	case op.ZoneLabel != "":
		return fmt.Sprintf("One zone (`%s`)", op.ZoneLabel)
	case op.Topology == Sharded && TopologyOf(op.Servers[0].Engine) == "":
		return "One instance per known shard"
	case op.Topology != "":
		return fmt.Sprintf("One instance (%s)", op.Topology)
	case op.NonVoters != nil:
		return fmt.Sprintf("Fewer than half; pods with `%s` do not vote", selector(op.NonVoters))
	}
	return "Fewer than half"
}

func resizeCell(op Operator) string {
	switch {
	case len(op.Owners) == 0:
		return "The built-in workload does not react"
	case op.OnResize == ResizeIgnored:
		return "No reaction"
	}
	return map[ResizeEffect]string{
		ResizeRestarts:      "Deletes the pod",
		ResizeStalls:        "Fails every reconciliation of the instance",
		ResizeRestartsLater: "Restarts the pod during its next rolling update",
	}[op.OnResize] + strings.TrimSpace(". "+op.ResizeExceptions) + " To resize it through the operator, " + op.ResizeThrough + "."
}

func deleteCell(op Operator) string {
	if len(op.Owners) == 0 {
		return "The built-in workload recreates it"
	}
	return map[DeleteEffect]string{
		DeleteUnverified: "Unverified",
		DeleteRecreates:  "Recreates it",
		DeleteLosesData:  "Replaces the server with an empty one, and deletes its claims. " + op.DeleteExceptions,
	}[op.OnDelete]
}

func settingCell(op Operator) string {
	return map[SettingEffect]string{
		SettingUnverified:      "Unverified",
		SettingReset:           "Restores " + op.SettingSource,
		SettingResetIfDeclared: "Restores " + op.SettingSource + ", if it is set",
	}[op.OnSetting]
}

func selector(l Labels) string {
	var terms []string
	for _, key := range slices.Sorted(maps.Keys(l)) {
		terms = append(terms, strings.TrimSuffix(key+"="+l[key], "="))
	}
	return strings.Join(terms, ",")
}

func codes(all []string, separator string) string {
	if len(all) == 0 {
		return "-"
	}
	return "`" + strings.Join(all, "`"+separator+"`") + "`"
}
