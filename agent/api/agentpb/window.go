package agentpb

// Window returns the instance and the window that a request selects.
func (x *DiagnoseRequest) Window() *PodWindow {
	return &PodWindow{
		Namespace: x.GetNamespace(), Pod: x.GetPod(), Instance: x.GetInstance(),
		Since: x.GetSince(), Until: x.GetUntil(), NotBefore: x.GetNotBefore(), NoText: x.GetNoText(),
	}
}

// DiagnoseRequest returns a request for the diagnosis of a window.
func (x *PodWindow) DiagnoseRequest() *DiagnoseRequest {
	return &DiagnoseRequest{
		Namespace: x.GetNamespace(), Pod: x.GetPod(), Instance: x.GetInstance(),
		Since: x.GetSince(), Until: x.GetUntil(), NotBefore: x.GetNotBefore(), NoText: x.GetNoText(),
	}
}
