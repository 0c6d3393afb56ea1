package faults

import api "github.com/mooring-dev/mooring/controller/v1alpha1"

// table maps each kind of package chaos to its member of f, and each parameter to a field of that member. A member
// that embeds NetworkTraffic also has the parameters of trafficFields.
func table(f *api.Fault) []member {
	return []member{
		bind("net-delay", &f.NetworkDelay, func(x *api.NetworkDelay) fields {
			return fields{"delay": duration(&x.Delay), "jitter": optionalDuration(&x.Jitter), "direction": enum(&x.Direction)}
		}),
		bind("net-loss", &f.NetworkLoss, func(x *api.NetworkLoss) fields {
			return fields{"percent": quantity(&x.Percent), "direction": enum(&x.Direction)}
		}),
		bind("net-duplicate", &f.NetworkDuplicate, func(x *api.NetworkDuplicate) fields {
			return fields{"percent": quantity(&x.Percent)}
		}),
		bind("net-reorder", &f.NetworkReorder, func(x *api.NetworkReorder) fields {
			return fields{"percent": quantity(&x.Percent), "delay": optionalDuration(&x.Delay)}
		}),
		bind("net-corrupt", &f.NetworkCorrupt, func(x *api.NetworkCorrupt) fields {
			return fields{"percent": quantity(&x.Percent)}
		}),
		bind("net-bandwidth", &f.NetworkBandwidth, func(x *api.NetworkBandwidth) fields {
			return fields{"rate": byteRate(&x.BytesPerSecond).zeroAs("0")}
		}),
		bind("net-impair", &f.NetworkImpair, func(x *api.NetworkImpair) fields {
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
		bind("net-partition", &f.NetworkPartition, func(x *api.NetworkPartition) fields {
			return fields{"direction": enum(&x.Direction)}
		}),
		bind("net-refuse", &f.NetworkRefuse, func(x *api.NetworkRefuse) fields {
			return fields{"percent": optionalQuantity(&x.Percent)}
		}),
		bind("net-reset", &f.NetworkReset, func(x *api.NetworkReset) fields {
			return fields{"percent": optionalQuantity(&x.Percent)}
		}),
		bind("statement-delay", &f.StatementDelay, func(x *api.StatementDelay) fields {
			return fields{"statement": text(&x.Statement).zeroAs(""), "delay": duration(&x.Delay)}
		}),
		bind("statement-error", &f.StatementError, func(x *api.StatementError) fields {
			return fields{"statement": text(&x.Statement).zeroAs(""), "percent": optionalQuantity(&x.Percent)}
		}),
		bind("dns-error", &f.DNSError, func(x *api.DNSError) fields {
			return fields{"code": dnsCode(&x.Code), "peers": addresses(&x.Servers)}
		}),
		bind("dns-wrong", &f.DNSWrong, func(x *api.DNSWrong) fields {
			return fields{"address": text(&x.Address), "peers": addresses(&x.Servers)}
		}),
		bind("dns-delay", &f.DNSDelay, func(x *api.DNSDelay) fields {
			return fields{"delay": duration(&x.Delay), "peers": addresses(&x.Servers)}
		}),

		bind("io-error", &f.IOError, func(x *api.IOError) fields {
			return fields{
				"path": path(&x.Path), "directory": directory(&x.Directory),
				"operations": enum(&x.Operations), "percent": optionalQuantity(&x.Percent), "accept": accept(&x.Accept),
			}
		}),
		bind("disk-full", &f.DiskFull, func(x *api.DiskFull) fields {
			return fields{"path": path(&x.Path), "directory": directory(&x.Directory), "accept": accept(&x.Accept)}
		}),
		bind("disk-read-only", &f.DiskReadOnly, unreachableFiles),
		bind("disk-corruption", &f.DiskCorruption, func(x *api.DiskCorruption) fields {
			return fields{
				"path": path(&x.Path), "directory": directory(&x.Directory).unsupported(),
				"accept": accept(&x.Accept).zeroAs(""), "percent": optionalQuantity(&x.Percent),
			}
		}),
		bind("file-missing", &f.FileMissing, unreachableFiles),
		bind("file-denied", &f.FileDenied, unreachableFiles),
		bind("file-locked", &f.FileLocked, unreachableFiles),
		bind("descriptor-exhaustion", &f.DescriptorExhaustion, func(x *api.DescriptorExhaustion) fields {
			return fields{"percent": optionalQuantity(&x.Percent), "accept": accept(&x.Accept)}
		}),
		bind("start-denied", &f.StartDenied, nil),

		bind("freeze", &f.Freeze, nil),
		bind("scheduling-delay", &f.SchedulingDelay, func(x *api.SchedulingDelay) fields {
			return fields{"delay": duration(&x.Delay), "every": duration(&x.Every)}
		}),
		bind("cpu-throttle", &f.CPUThrottle, func(x *api.CPUThrottle) fields {
			return fields{"cpu": quantity(&x.CPU), "period": optionalDuration(&x.Period)}
		}),
		bind("memory-pressure", &f.MemoryPressure, func(x *api.MemoryPressure) fields {
			return fields{"percent": integer(&x.Percent)}
		}),
		bind("thread-limit", &f.ThreadLimit, func(x *api.ThreadLimit) fields {
			return fields{"spare": integer(&x.Spare).zeroAs("0"), "accept": accept(&x.Accept)}
		}),
		// In the resource an omitted rate is unlimited, whereas the agent would apply its default.
		bind("disk-throttle", &f.DiskThrottle, func(x *api.DiskThrottle) fields {
			return fields{
				"riops":     integer(&x.ReadIOPS).zeroAs(none),
				"wiops":     integer(&x.WriteIOPS).zeroAs(none),
				"rbps":      integer(&x.ReadBytesPerSecond).zeroAs(none),
				"wbps":      integer(&x.WriteBytesPerSecond).zeroAs(none),
				"directory": directory(&x.Directory),
			}
		}).withDefaults(api.DiskThrottle{ReadIOPS: 100, WriteIOPS: 100}),
		bind("disk-delay", &f.DiskDelay, func(x *api.DiskDelay) fields {
			return fields{"delay": duration(&x.Delay), "operations": enum(&x.Operations), "directory": directory(&x.Directory)}
		}),

		bind("process-hang", &f.ProcessHang, func(x *api.ProcessHang) fields {
			return fields{"process": text(&x.Process).zeroAs("")}
		}),
		bind("process-kill", &f.ProcessKill, func(x *api.ProcessKill) fields {
			return fields{"signal": text(&x.Signal), "accept": accept(&x.Accept)}
		}),
		bind("container-kill", &f.ContainerKill, func(x *api.ContainerKill) fields {
			return fields{"accept": accept(&x.Accept)}
		}),
		bind("pod-kill", &f.PodKill, func(x *api.PodKill) fields {
			return fields{
				"grace": seconds(&x.GracePeriodSeconds).clearedBy("as-it-is"), "unowned": yesNo(&x.Unowned),
				"accept": accept(&x.Accept),
			}
		}),
		bind("clock-skew", &f.ClockSkew, func(x *api.ClockSkew) fields {
			return fields{"accept": accept(&x.Accept), "offset": duration(&x.Offset)}
		}),

		bind("cpu-burn", &f.CPUBurn, func(x *api.CPUBurn) fields {
			return fields{"percent": optionalQuantity(&x.Percent), "cpu": optionalQuantity(&x.CPU)}
		}),
		bind("memory-load", &f.MemoryLoad, func(x *api.MemoryLoad) fields {
			return fields{"percent": optionalQuantity(&x.Percent), "free": optionalQuantity(&x.Free)}
		}),
		bind("disk-fill", &f.DiskFill, func(x *api.DiskFill) fields {
			return fields{"free": optionalQuantity(&x.Free), "directory": directory(&x.Directory), "accept": accept(&x.Accept)}
		}),
		bind("io-hang", &f.IOHang, nil),
		bind("connection-flood", &f.ConnectionFlood, func(x *api.ConnectionFlood) fields {
			return fields{"connections": integer(&x.Connections).zeroAs("0")}
		}),
		bind("port-occupied", &f.PortOccupied, nil),
		bind("custom-command", &f.CustomCommand, func(x *api.CustomCommand) fields {
			return fields{"command": text(&x.Command).zeroAs(""), "arguments": arguments(&x.Arguments).clearedBy(none)}
		}),
		bind("table-lock", &f.TableLock, func(x *api.TableLock) fields {
			return fields{"table": text(&x.Table).zeroAs(""), "blocks": enum(&x.Blocks)}
		}),
		bind("query-burst", &f.QueryBurst, func(x *api.QueryBurst) fields {
			return fields{"rate": integer(&x.Rate), "sessions": integer(&x.Sessions), "weight": enum(&x.Weight)}
		}),

		bind("node-isolate", &f.NodeIsolate, nodeWithoutParams),
		bind("node-restart", &f.NodeRestart, func(x *api.NodeFault) fields {
			return fields{"sync": optionalBool(&x.Sync), "accept": accept(&x.Accept)}
		}),
		bind("node-power-off", &f.NodePowerOff, func(x *api.NodeFault) fields {
			return fields{"sync": optionalBool(&x.Sync).unsupported(), "accept": accept(&x.Accept)}
		}),
	}
}

func unreachableFiles(x *api.UnreachableFiles) fields {
	return fields{"path": path(&x.Path), "directory": directory(&x.Directory), "accept": accept(&x.Accept)}
}

func nodeWithoutParams(x *api.NodeFault) fields {
	return fields{"sync": optionalBool(&x.Sync).unsupported(), "accept": accept(&x.Accept).unsupported()}
}

// trafficFields narrow a network fault. Only peers and ports reach the agent: the controller resolves the others to
// addresses.
func trafficFields(t *api.NetworkTraffic) fields {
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
