package chaos

import (
	"fmt"
	"strings"
)

// Kinds returns all kinds of faults in a new slice.
func Kinds() []Kind {
	return []Kind{
		netDelay(),
		netLoss(),
		netDuplicate(),
		netReorder(),
		netCorrupt(),
		netBandwidth(),
		netImpair(),
		netPartition(),
		netRefuse(),
		netReset(),
		dnsError(),
		dnsWrong(),
		dnsDelay(),
		statementDelay(),
		statementError(),
		ioError(),
		diskFull(),
		diskReadOnly(),
		diskCorruption(),
		fileMissing(),
		fileDenied(),
		fileLocked(),
		descriptorExhaustion(),
		startDenied(),
		freeze(),
		schedulingDelay(),
		cpuThrottle(),
		memoryPressure(),
		threadLimit(),
		diskThrottle(),
		diskDelay(),
		processHang(),
		processKill(),
		containerKill(),
		podKill(),
		clockSkew(),
		cpuBurn(),
		memoryLoad(),
		diskFill(),
		ioHang(),
		connectionFlood(),
		portOccupied(),
		customCommand(),
		tableLock(),
		queryBurst(),
		serviceStop(),
		nodeIsolate(),
		nodeRestart(),
		nodePowerOff(),
	}
}

// WhyNot explains why a commonly requested fault is not supported. It returns "" for other names.
func WhyNot(name string) string {
	return map[string]string{
		"fsync-error": "failing only fsync requires a kernel with CONFIG_FUNCTION_ERROR_INJECTION, which many distributions omit and Mooring does not use; " +
			"use io-error with operations=write for failed commits, or disk-delay or disk-throttle for slow commits",
	}[name]
}

// Find returns the kind of that name.
func Find(name string) (Kind, error) {
	var known []string
	for _, k := range Kinds() {
		if k.Name == name {
			return k, nil
		}
		known = append(known, k.Name)
	}
	if why := WhyNot(name); why != "" {
		return Kind{}, fmt.Errorf("fault %q is not supported: %s", name, why)
	}
	return Kind{}, fmt.Errorf("unknown fault %q: valid faults are %s", name, strings.Join(known, ", "))
}
