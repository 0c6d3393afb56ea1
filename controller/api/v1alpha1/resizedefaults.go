package v1alpha1

// ReappliesIncreases reports whether a recreated pod gets a size above its template back. d may be nil.
func (d *ResizeDefaults) ReappliesIncreases() bool { return d == nil || d.Reapply == nil || *d.Reapply }

// ReappliesDecreases reports whether a recreated pod gets a size below its template back. d may be nil.
func (d *ResizeDefaults) ReappliesDecreases() bool { return d != nil && d.Reapply != nil && *d.Reapply }

// NeedsApproval reports whether the policy makes a resize wait for an approval. d may be nil.
func (d *ResizeDefaults) NeedsApproval() bool {
	return d != nil && (d.FourEyes || d.Approval != "" && d.Approval != ApprovalNone)
}
