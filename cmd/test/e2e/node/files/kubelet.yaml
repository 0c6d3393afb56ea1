apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication:
  anonymous: {enabled: false}
  webhook: {enabled: true}
  x509: {clientCAFile: /etc/kubernetes/ca.crt}
authorization: {mode: Webhook}
address: 0.0.0.0
cgroupDriver: systemd
failSwapOn: false
resolvConf: ""
{{- if .Services}}
clusterDNS: [172.31.0.1]
clusterDomain: cluster.local
{{- end}}
makeIPTablesUtilChains: false
{{- if eq .Kubernetes "1.20" "1.24"}}
featureGates: {LocalStorageCapacityIsolation: false}
{{- else}}
localStorageCapacityIsolation: false
{{- end}}
imageGCHighThresholdPercent: 100
nodeStatusReportFrequency: 30s
# The disk is thrown away with the machine: it is not to evict anybody.
evictionHard: {memory.available: "0%", nodefs.available: "0%", imagefs.available: "0%", nodefs.inodesFree: "0%"}
runtimeRequestTimeout: 5m
