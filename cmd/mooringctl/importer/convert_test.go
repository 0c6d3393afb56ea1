package importer_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/mooringctl/importer"
	"github.com/mooring-dev/mooring/cmd/mooringctl/manifest"
)

func schedule(expression string) string {
	return "apiVersion: chaos-mesh.org/v1alpha1\nkind: Schedule\nmetadata: {name: x}\nspec: {schedule: '" + expression +
		"', type: PodChaos, podChaos: {action: pod-kill, mode: one}}\n"
}

func workflow(templates string) string {
	return "apiVersion: chaos-mesh.org/v1alpha1\nkind: Workflow\nmetadata: {name: x}\nspec: {entry: all, templates: [" + templates +
		", {name: kill, templateType: PodChaos, deadline: 30s, podChaos: {action: pod-kill, mode: one}}]}\n"
}

func ioError(fields string) string {
	return mesh("IOChaos", "action: fault, errno: 5, volumePath: /data, "+fields)
}

func TestEquivalentsAreConverted(t *testing.T) {
	rate := func(rate string) string {
		return mesh("NetworkChaos", "action: bandwidth, bandwidth: {rate: "+rate+"}")
	}
	memory := func(size string) string {
		return mesh("StressChaos", "stressors: {memory: {workers: 1, size: "+size+"}}")
	}
	options := func(list string) string {
		return mesh("StressChaos", "stressors: {cpu: {workers: 2, options: ["+list+"]}}")
	}
	block := mesh("BlockChaos", "action: delay, volumeName: data, delay: {latency: 20ms, jitter: 5ms}")
	wal := ioError("path: /data/pgdata/pg_wal/**/*")
	for name, row := range map[string]struct{ text, flags, output, warning string }{
		"DNS error":        {mesh("DNSChaos", "action: error"), "", "dnsError: {}", ""},
		"random DNS":       {mesh("DNSChaos", "action: random"), "", "dnsWrong: {}", "192.0.2.1"},
		"clock":            {mesh("TimeChaos", "timeOffset: -5m"), "--accept-damage", "clockSkew: accept: Damage offset: -5m0s", ""},
		"mbps":             {rate("1mbps"), "", "bytesPerSecond: 1000000 ", ""},
		"mbit":             {rate("1.6Mbit"), "", "bytesPerSecond: 200000 ", ""},
		"kibps":            {rate("2kibps"), "", "bytesPerSecond: 2048 ", ""},
		"decimal size":     {memory("512MB"), "--memory-limit 2G", `percent: "25.6"`, "including the database"},
		"binary size":      {memory("1GiB"), "--memory-limit 4Gi", `percent: "25"`, ""},
		"more workers":     {options("--cpu 3"), "", `cpu: "2"`, "--cpu 3 is ignored: the load is lower"},
		"disk stressor":    {options("--timeout 90, --hdd 2"), "", `cpu: "2"`, "--hdd 2 is ignored"},
		"block delay":      {block, "--allow-wider", "diskDelay: delay: 20ms operations: All", "delay.jitter: ignored"},
		"upper case":       {ioError("methods: [READ, WRITE]"), "--data-dir /data", "operations: All", ""},
		"data below mount": {wal, "--data-dir /data/pgdata", "path: pg_wal ", ""},
		"mount as data":    {wal, "--data-dir /data", "path: pg_wal ", "using /data/pgdata as the data directory"},
		"disk latency": {
			mesh("IOChaos", "action: latency, delay: 5ms, volumePath: /data"), "--data-dir /data", "diskDelay:", "diskThrottle",
		},
		"corruption": {
			mesh("IOChaos", "action: mistake, volumePath: /data"), "--data-dir /data --accept-damage", "diskCorruption:", "",
		},
		"all instances":    {strings.Replace(rate("1mbps"), "mode: one", "mode: all", 1), "", "count: 100%", "maxAffected"},
		"no duration":      {schedule("@daily"), "", "duration: 5m0s", "the timeout of pod-kill is 5m"},
		"every hour":       {schedule("@every 1h"), "", "schedule: 0 * * * *", "fixed times"},
		"every 10 minutes": {schedule("@every 10m"), "", "schedule: '*/10 * * * *'", ""},
		"every 7 hours":    {schedule("@every 7h"), "", "schedule: 0 */8 * * *", "rounded up to 8h"},
		"every 15 seconds": {schedule("@every 15s"), "", "schedule: '* * * * *'", "rounded up to 1m"},
		"every day":        {schedule("@every 24h"), "", "schedule: 0 0 * * *", ""},
		"midnight":         {schedule("@midnight"), "", "schedule: '@daily'", ""},
		"time zone":        {schedule("CRON_TZ=Asia/Tokyo 0 3 * * *"), "", "schedule: 0 3 * * * timeZone: Asia/Tokyo", ""},
		"inline scheduler": {mesh("PodChaos", "action: pod-kill, scheduler: {cron: '@hourly'}"), "", "kind: ChaosSchedule", ""},
		"CPU list":         {blade("pod cpu fullload", "names=a", "cpu-list=0,2-3"), "", `cpu: "3"`, "not pinned"},
		"peer selector": {
			mesh("NetworkChaos", "action: partition, target: {mode: all, selector: {namespaces: [web], labelSelectors: {app: cart}}}"),
			"", "peerNamespace: web peerPods: matchLabels: app: cart", "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			out, warnings, err := run(t, row.text, strings.Fields(row.flags)...)
			require.NoError(t, err)
			accepts(t, out)
			require.Contains(t, strings.Join(strings.Fields(out), " "), row.output)
			require.Contains(t, warnings, row.warning)
		})
	}
}

func TestWiderFaultsRequireAFlag(t *testing.T) {
	for field, text := range map[string]string{
		"spec.path":        ioError("path: /data/*"),
		"spec.percent":     mesh("IOChaos", "action: latency, delay: 5ms, percent: 10, volumePath: /data"),
		"spec.methods":     mesh("IOChaos", "action: fault, errno: 28, methods: [write], volumePath: /data"),
		"spec.patterns":    mesh("DNSChaos", "action: error, patterns: [backup.example]"),
		"spec.target.mode": mesh("NetworkChaos", "action: partition, target: {mode: one, selector: {labelSelectors: {app: db}}}"),
		"spec.stressors":   mesh("StressChaos", "stressors: {cpu: {workers: 1}, memory: {workers: 1}}"),
		"cpu.options":      mesh("StressChaos", "stressors: {cpu: {workers: 1, options: ['--timeout 5']}}"),
		"options":          mesh("StressChaos", "stressors: {cpu: {workers: 2, options: ['--hdd 1', '--cpu 1']}}"),
		"spec.volumeName":  mesh("BlockChaos", "action: delay, volumeName: logs, delay: {latency: 5ms}"),
		"matchers":         blade("pod network delay", "names=a", "time=5", "local-port=3306"),
	} {
		t.Run(field, func(t *testing.T) {
			out, _, err := run(t, text, "--data-dir", "/data")
			require.ErrorContains(t, err, field+": the result would be wider")
			require.Empty(t, out)
			_, warnings, err := run(t, text, "--data-dir", "/data", "--allow-wider")
			require.NoError(t, err)
			require.Contains(t, warnings, field+": wider than the original")
		})
	}
}

func TestNoFlagOverridesTheseErrors(t *testing.T) {
	const parallel = "{name: all, templateType: Parallel, children: [two, kill]}, "
	for want, text := range map[string]string{
		":4: NetworkChaos/x: spec.externalTarget: unknown field: did you mean externalTargets?": mesh("NetworkChaos",
			"action: partition, externalTarget: [192.0.2.7]"),

		"did you mean destination-ip?":   blade("pod network delay", "names=a", "time=5", "destination-ips=192.0.2.7"),
		"spec.paused: unknown field":     blade("pod pod delete", "names=a") + "  paused: true\n",
		"did you mean labelSelectors?":   mesh("NetworkChaos", "action: partition, target: {mode: all, selector: {labelSelector: {a: b}}}"),
		"peers must be in one namespace": mesh("NetworkChaos", "action: partition, target: {mode: all, selector: {namespaces: [a, b]}}"),
		"must be a file system":          ioError("methods: [read, wirte]"),
		"not a valid cron expression":    schedule("61 3 * * *"),
		"must be an IANA time zone":      schedule("TZ=Mars 0 3 * * *"),
		`"freeze" is not supported`:      mesh("BlockChaos", "action: freeze, volumeName: data"),
		"contains itself":                workflow("{name: all, templateType: Serial, children: [kill, all]}"),
		`no template named "typo"`:       workflow("{name: all, templateType: Serial, children: [kill, typo]}"),
		"would interrupt steps":          workflow("{name: all, templateType: Serial, deadline: 40s, children: [kill, kill]}"),
		"cannot run in parallel":         workflow(parallel + "{name: two, templateType: Serial, children: [kill, kill]}"),
		`"StatusCheck" is not supported`: workflow(parallel + "{name: two, templateType: StatusCheck}"),
	} {
		t.Run(want, func(t *testing.T) {
			out, _, err := run(t, text, "--data-dir", "/data", "--allow-wider", "--accept-damage", "--skip-unsupported")
			require.ErrorContains(t, err, want)
			require.Empty(t, out)
		})
	}
}

func TestPartialImportFails(t *testing.T) {
	text := mesh("PodChaos", "action: pod-kill") + "---\n" + mesh("HTTPChaos", "abort: true")
	out, _, err := run(t, text)
	require.ErrorIs(t, err, importer.ErrPartial)
	require.ErrorContains(t, err, ":7: HTTPChaos/x: kind:")
	require.Empty(t, out)
	var status interface{ ExitStatus() int }
	require.ErrorAs(t, err, &status)
	require.Equal(t, 1, status.ExitStatus())

	out, warnings, err := run(t, text, "--skip-unsupported")
	require.NoError(t, err)
	require.Contains(t, out, "podKill")
	require.Contains(t, warnings, "HTTPChaos/x: skipped")
}

func TestErrorsNameTheLineOfTheInput(t *testing.T) {
	documents, err := manifest.Parse("input", []byte(mesh("HTTPChaos", "abort: true")))
	require.NoError(t, err)

	_, _, err = importer.Convert(documents, importer.Options{})
	require.ErrorContains(t, err, "input:2: HTTPChaos/x")
}
