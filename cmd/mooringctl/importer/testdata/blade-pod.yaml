apiVersion: chaosblade.io/v1alpha1
kind: ChaosBlade
metadata: {name: storm}
spec:
  experiments:
  - scope: container
    target: cpu
    action: fullload
    matchers:
    - {name: namespace, value: [shop]}
    - {name: names, value: [orders-1]}
    - {name: cpu-percent, value: ["60"]}
    - {name: cpu-count, value: ["3"]}
    - {name: climb-time, value: ["20"]}
  - scope: pod
    target: mem
    action: load
    matchers:
    - {name: namespace, value: [shop]}
    - {name: names, value: [orders-1]}
    - {name: mode, value: [ram]}
    - {name: reserve, value: ["300"]}
  - scope: pod
    target: disk
    action: fill
    matchers:
    - {name: namespace, value: [shop]}
    - {name: names, value: [orders-1]}
    - {name: path, value: [/var/lib/postgresql/data]}
    - {name: reserve, value: ["40"]}
  - scope: container
    target: process
    action: kill
    matchers:
    - {name: namespace, value: [shop]}
    - {name: names, value: [orders-1]}
    - {name: process, value: [mysqld]}
    - {name: signal, value: ["15"]}
  - scope: container
    target: process
    action: stop
    matchers:
    - {name: namespace, value: [shop]}
    - {name: names, value: [orders-1]}
    - {name: process, value: [mysqld]}
    - {name: timeout, value: ["900"]}
  - scope: pod
    target: pod
    action: delete
    matchers:
    - {name: namespace, value: [shop]}
    - {name: labels, value: ["app=orders-db"]}
    - {name: evict-count, value: ["1"]}
    - {name: chaosblade-path, value: [/opt]}
  - scope: pod
    target: disk
    action: burn
    matchers:
    - {name: names, value: [orders-1]}
    - {name: read, value: ["true"]}
