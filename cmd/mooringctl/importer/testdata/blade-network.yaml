apiVersion: chaosblade.io/v1alpha1
kind: ChaosBlade
metadata: {name: rough-sea}
spec:
  experiments:
  - scope: pod
    target: network
    action: delay
    desc: the first replica lags
    matchers:
    - {name: namespace, value: [shop]}
    - {name: names, value: [orders-1]}
    - {name: interface, value: [eth0]}
    - {name: local-port, value: ["5432,6000-6001"]}
    - {name: time, value: ["250"]}
    - {name: offset, value: ["50"]}
    - {name: timeout, value: ["120"]}
  - scope: container
    target: network
    action: loss
    matchers:
    - {name: namespace, value: [shop]}
    - {name: labels, value: ["app=orders-db,role=replica,role=standby"]}
    - {name: container-names, value: [postgres]}
    - {name: evict-count, value: ["1"]}
    - {name: destination-ip, value: ["10.9.0.0/16"]}
    - {name: percent, value: ["30"]}
  - scope: pod
    target: network
    action: reorder
    matchers:
    - {name: namespace, value: [shop]}
    - {name: labels, value: ["app=orders-db"]}
    - {name: evict-percent, value: ["40"]}
    - {name: percent, value: ["15"]}
    - {name: correlation, value: ["80"]}
    - {name: time, value: ["12"]}
  - scope: pod
    target: network
    action: drop
    matchers:
    - {name: namespace, value: [shop]}
    - {name: names, value: [orders-1, orders-2]}
    - {name: network-traffic, value: [in]}
    - {name: source-ip, value: [10.9.1.1]}
    - {name: destination-port, value: ["5432"]}
  - scope: node
    target: network
    action: delay
    matchers:
    - {name: names, value: [worker-7]}
    - {name: time, value: ["250"]}
