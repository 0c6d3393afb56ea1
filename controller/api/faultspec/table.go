package faultspec

import "github.com/mooring-dev/mooring/controller/api/v1alpha1"

// table maps each kind of package chaos to its member of f, and each parameter to a field of that member. A member
// that embeds NetworkTraffic also has the parameters of trafficFields.
func table(f *v1alpha1.Fault) []member {
	return []member{
		bind("net-delay", &f.NetworkDelay, func(x *v1alpha1.NetworkDelay) fields {
			return fields{"delay": duration(&x.Delay), "jitter": optionalDuration(&x.Jitter), "direction": enum(&x.Direction)}
		}),
		bind("net-loss", &f.NetworkLoss, func(x *v1alpha1.NetworkLoss) fields {
			return fields{"percent": quantity(&x.Percent), "direction": enum(&x.Direction)}
		}),
		bind("net-duplicate", &f.NetworkDuplicate, func(x *v1alpha1.NetworkDuplicate) fields {
			return fields{"percent": quantity(&x.Percent)}
		}),
		bind("net-reorder", &f.NetworkReorder, func(x *v1alpha1.NetworkReorder) fields {
			return fields{"percent": quantity(&x.Percent), "delay": optionalDuration(&x.Delay)}
		}),
		bind("net-corrupt", &f.NetworkCorrupt, func(x *v1alpha1.NetworkCorrupt) fields {
			return fields{"percent": quantity(&x.Percent)}
		}),
		bind("net-bandwidth", &f.NetworkBandwidth, func(x *v1alpha1.NetworkBandwidth) fields {
			return fields{"rate": byteRate(&x.BytesPerSecond).zeroAs("0")}
		}),
		bind("net-impair", &f.NetworkImpair, func(x *v1alpha1.NetworkImpair) fields {
			return fields{
				"delay":     optionalDuration(&x.Delay).clearedBy(none),
				"jitter":    optionalDuration(&x.Jitter),
				"loss":      optionalQuantity(&x.Loss).clearedBy(none),
				"duplicate": optionalQuantity(&x.Duplicate).clearedBy(none),
				"corrupt":   optionalQuantity(&x.Corrupt).clearedBy(none),
				"reorder":   optionalQuantity(&x.Reorder).clearedBy(none),
				"rate":      byteRate(&x.BytesPerSecond).clearedBy(none),
			}
		}),
		bind("net-partition", &f.NetworkPartition, func(x *v1alpha1.NetworkPartition) fields {
			return fields{"direction": enum(&x.Direction)}
		}),
		bind("net-refuse", &f.NetworkRefuse, func(x *v1alpha1.NetworkRefuse) fields {
			return fields{"percent": optionalQuantity(&x.Percent)}
		}),
		bind("net-reset", &f.NetworkReset, func(x *v1alpha1.NetworkReset) fields {
			return fields{"percent": optionalQuantity(&x.Percent)}
		}),
		bind("statement-delay", &f.StatementDelay, func(x *v1alpha1.StatementDelay) fields {
			return fields{"statement": text(&x.Statement).zeroAs(""), "delay": duration(&x.Delay)}
		}),
		bind("statement-error", &f.StatementError, func(x *v1alpha1.StatementError) fields {
			return fields{"statement": text(&x.Statement).zeroAs(""), "percent": optionalQuantity(&x.Percent)}
		}),
		bind("dns-error", &f.DNSError, func(x *v1alpha1.DNSError) fields {
			return fields{"code": dnsCode(&x.Code), "peers": addresses(&x.Servers)}
		}),
		bind("dns-wrong", &f.DNSWrong, func(x *v1alpha1.DNSWrong) fields {
			return fields{"address": text(&x.Address), "peers": addresses(&x.Servers)}
		}),
		bind("dns-delay", &f.DNSDelay, func(x *v1alpha1.DNSDelay) fields {
			return fields{"delay": duration(&x.Delay), "peers": addresses(&x.Servers)}
		}),

		bind("io-error", &f.IOError, func(x *v1alpha1.IOError) fields {
			return fields{
				"path": path(&x.Path), "directory": directory(&x.Directory),
				"operations": enum(&x.Operations), "percent": optionalQuantity(&x.Percent), "accept": accept(&x.Accept),
			}
		}),
		bind("disk-full", &f.DiskFull, func(x *v1alpha1.DiskFull) fields {
			return fields{"path": path(&x.Path), "directory": directory(&x.Directory), "accept": accept(&x.Accept)}
		}),
		bind("disk-read-only", &f.DiskReadOnly, unreachableFiles),
		bind("disk-corruption", &f.DiskCorruption, func(x *v1alpha1.DiskCorruption) fields {
			return fields{
				"path": path(&x.Path), "directory": directory(&x.Directory).unsupported(),
				"accept": accept(&x.Accept).zeroAs(""), "percent": optionalQuantity(&x.Percent),
			}
		}),
		bind("file-missing", &f.FileMissing, unreachableFiles),
		bind("file-denied", &f.FileDenied, unreachableFiles),
		bind("file-locked", &f.FileLocked, unreachableFiles),
		bind("descriptor-exhaustion", &f.DescriptorExhaustion, func(x *v1alpha1.DescriptorExhaustion) fields {
			return fields{"percent": optionalQuantity(&x.Percent), "accept": accept(&x.Accept)}
		}),
		bind("start-denied", &f.StartDenied, nil),

		bind("freeze", &f.Freeze, nil),
		bind("scheduling-delay", &f.SchedulingDelay, func(x *v1alpha1.SchedulingDelay) fields {
			return fields{"delay": duration(&x.Delay), "every": duration(&x.Every)}
		}),
		bind("cpu-throttle", &f.CPUThrottle, func(x *v1alpha1.CPUThrottle) fields {
			return fields{"cpu": quantity(&x.CPU), "period": optionalDuration(&x.Period)}
		}),
		bind("memory-pressure", &f.MemoryPressure, func(x *v1alpha1.MemoryPressure) fields {
			return fields{"percent": integer(&x.Percent)}
		}),
		bind("thread-limit", &f.ThreadLimit, func(x *v1alpha1.ThreadLimit) fields {
			return fields{"spare": integer(&x.Spare).zeroAs("0"), "accept": accept(&x.Accept)}
		}),
		// In the resource an omitted rate is unlimited, whereas the agent would apply its default.
		bind("disk-throttle", &f.DiskThrottle, func(x *v1alpha1.DiskThrottle) fields {
			return fields{
				"riops":     integer(&x.ReadIOPS).zeroAs(none),
				"wiops":     integer(&x.WriteIOPS).zeroAs(none),
				"rbps":      integer(&x.ReadBytesPerSecond).zeroAs(none),
				"wbps":      integer(&x.WriteBytesPerSecond).zeroAs(none),
				"directory": directory(&x.Directory),
			}
		}).withDefaults(v1alpha1.DiskThrottle{ReadIOPS: 100, WriteIOPS: 100}),
		bind("disk-delay", &f.DiskDelay, func(x *v1alpha1.DiskDelay) fields {
			return fields{"delay": duration(&x.Delay), "operations": enum(&x.Operations), "directory": directory(&x.Directory)}
		}),

		bind("process-hang", &f.ProcessHang, func(x *v1alpha1.ProcessHang) fields {
			return fields{"process": text(&x.Process).zeroAs("")}
		}),
		bind("process-kill", &f.ProcessKill, func(x *v1alpha1.ProcessKill) fields {
			return fields{"signal": text(&x.Signal), "accept": accept(&x.Accept)}
		}),
		bind("container-kill", &f.ContainerKill, func(x *v1alpha1.ContainerKill) fields {
			return fields{"accept": accept(&x.Accept)}
		}),
		bind("pod-kill", &f.PodKill, func(x *v1alpha1.PodKill) fields {
			return fields{
				"grace": seconds(&x.GracePeriodSeconds).clearedBy("as-it-is"), "unowned": yesNo(&x.Unowned),
				"accept": accept(&x.Accept),
			}
		}),
		bind("clock-skew", &f.ClockSkew, func(x *v1alpha1.ClockSkew) fields {
			return fields{"accept": accept(&x.Accept), "offset": duration(&x.Offset)}
		}),

		bind("cpu-burn", &f.CPUBurn, func(x *v1alpha1.CPUBurn) fields {
			return fields{"percent": optionalQuantity(&x.Percent), "cpu": optionalQuantity(&x.CPU)}
		}),
		bind("memory-load", &f.MemoryLoad, func(x *v1alpha1.MemoryLoad) fields {
			return fields{"percent": optionalQuantity(&x.Percent), "free": optionalQuantity(&x.Free)}
		}),
		bind("disk-fill", &f.DiskFill, func(x *v1alpha1.DiskFill) fields {
			return fields{"free": optionalQuantity(&x.Free), "directory": directory(&x.Directory), "accept": accept(&x.Accept)}
		}),
		bind("io-hang", &f.IOHang, nil),
		bind("connection-flood", &f.ConnectionFlood, func(x *v1alpha1.ConnectionFlood) fields {
			return fields{"connections": integer(&x.Connections).zeroAs("0")}
		}),
		bind("port-occupied", &f.PortOccupied, nil),
		bind("custom-command", &f.CustomCommand, func(x *v1alpha1.CustomCommand) fields {
			return fields{"command": text(&x.Command).zeroAs(""), "arguments": arguments(&x.Arguments).clearedBy(none)}
		}),
		bind("table-lock", &f.TableLock, func(x *v1alpha1.TableLock) fields {
			return fields{"table": text(&x.Table).zeroAs(""), "blocks": enum(&x.Blocks)}
		}),
		bind("query-burst", &f.QueryBurst, func(x *v1alpha1.QueryBurst) fields {
			return fields{"rate": integer(&x.Rate), "sessions": integer(&x.Sessions), "weight": enum(&x.Weight)}
		}),

		bind("node-isolate", &f.NodeIsolate, nodeWithoutParams),
		bind("node-restart", &f.NodeRestart, func(x *v1alpha1.NodeFault) fields {
			return fields{"sync": optionalBool(&x.Sync), "accept": accept(&x.Accept)}
		}),
		bind("node-power-off", &f.NodePowerOff, func(x *v1alpha1.NodeFault) fields {
			return fields{"sync": optionalBool(&x.Sync).unsupported(), "accept": accept(&x.Accept)}
		}),
	}
}

func unreachableFiles(x *v1alpha1.UnreachableFiles) fields {
	return fields{"path": path(&x.Path), "directory": directory(&x.Directory), "accept": accept(&x.Accept)}
}

func nodeWithoutParams(x *v1alpha1.NodeFault) fields {
	return fields{"sync": optionalBool(&x.Sync).unsupported(), "accept": accept(&x.Accept).unsupported()}
}

// trafficFields narrow a network fault. Only peers and ports reach the agent: the controller resolves the others to
// addresses.
func trafficFields(t *v1alpha1.NetworkTraffic) fields {
	return fields{
		"peers":          addresses(&t.Peers),
		"ports":          ports(&t.Ports),
		"replication":    boolean(&t.Replication).controllerOnly(),
		"peer-pods":      selector(&t.PeerPods).controllerOnly(),
		"peer-service":   text(&t.PeerService).controllerOnly(),
		"peer-namespace": text(&t.PeerNamespace).controllerOnly(),
		"peer-role":      text(&t.PeerRole).controllerOnly(),
		"other-sites":    enum(&t.OtherSites).controllerOnly(),
	}
}
