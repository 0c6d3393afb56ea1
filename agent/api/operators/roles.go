package operators

import (
	"slices"
	"strings"
)

// FixedRoles is a label whose values name roles that never change.
type FixedRoles struct {
	Label            string
	Primary, Replica []string
}

// Role returns "primary" or "replica" according to the operator's role label, or "" if the label gives no role.
func (o Operator) Role(labels map[string]string) string {
	switch value := strings.ToLower(labels[o.RoleLabel]); {
	case value == "":
	case value == o.PrimaryValue, slices.Contains([]string{"primary", "master", "leader"}, value):
		return "primary"
	case slices.Contains([]string{"replica", "standby", "secondary", "slave", "follower"}, value):
		return "replica"
	}
	return ""
}
