package probe

import (
	"errors"
	"fmt"
	"maps"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/link"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// schedHooks are the events of the group sched and the programs for them.
func schedHooks() map[string]string {
	return map[string]string{"sched_process_fork": "on_fork", "sched_process_exit": "on_exit"}
}

// syscallHook is the program for the raw tracepoint sys_exit, waitHook that for the
// function in which a send waits for its client.
const (
	syscallHook = "on_syscall"
	waitHook    = "on_wait"
	// repeatHook follows syscallHook, if a server's TLS is read: see headers/tls/steps.h.
	repeatHook = "on_repeat"
)

// STEP_... of tail_calls.h.
const (
	stepReply         = 8
	stepFinish        = 9
	stepError         = 10
	stepPipeline      = 11
	stepMongoLogin    = 12
	stepShape         = 13
	stepFrames        = 14
	stepReplyRedis    = 15
	stepTransaction   = 16
	stepShapeEnd      = 17
	stepHash          = 18
	stepBSON          = 19
	stepPrefix        = 20
	stepMySQLText     = 21
	stepRedisText     = 22
	stepMongoText     = 23
	stepReplyMongo    = 24
	stepSyscall       = 25
	stepTLSReceive    = 26
	stepTLSOpen       = 27
	stepTLSSend       = 28
	stepTLSStack      = 29
	stepTLSObject     = 30
	stepAdmitReceived = 31
	stepAdmitSent     = 32
	stepHeldReceive   = 33
	stepHeldSend      = 34
	stepHeldBegin     = 35
	stepHeldReply     = 36
	stepHeldClient    = 37
	stepHeldTake      = 38
	stepHeldBuffer    = 39
	stepHeldWork      = 40
	stepHeldRecords   = 41
)

// stepPrograms are the programs that on_syscall jumps to; those that read a
// request have its protocol's number.
func stepPrograms() map[uint32]string {
	return map[uint32]string{
		uint32(ProtocolPostgres): "on_postgres",
		uint32(ProtocolMySQL):    "on_mysql",
		uint32(ProtocolRedis):    "on_redis",
		uint32(ProtocolMongo):    "on_mongo",
		stepReply:                "on_reply",
		stepFinish:               "on_finish",
		stepError:                "on_refusal",
		stepPipeline:             "on_pipeline",
		stepMongoLogin:           "on_mongo_login",
		stepShape:                "on_shape",
		stepFrames:               "on_frames",
		stepReplyRedis:           "on_reply_redis",
		stepTransaction:          "on_transaction",
		stepShapeEnd:             "on_shape_end",
		stepHash:                 "on_hash",
		stepBSON:                 "on_bson",
		stepPrefix:               "on_prefix",
		stepMySQLText:            "on_mysql_text",
		stepRedisText:            "on_redis_text",
		stepMongoText:            "on_mongo_text",
		stepReplyMongo:           "on_reply_mongo",
		stepSyscall:              syscallHook,
		stepTLSReceive:           "on_tls_receive",
		stepTLSOpen:              "on_tls_open",
		stepTLSSend:              "on_tls_send",
		stepTLSStack:             "on_tls_stack",
		stepTLSObject:            "on_tls_object",
		stepAdmitReceived:        "on_admit_recv",
		stepAdmitSent:            "on_admit_sent",
		stepHeldReceive:          "on_held_receive",
		stepHeldSend:             "on_held_send",
		stepHeldBegin:            "on_held_begin",
		stepHeldReply:            "on_held_reply",
		stepHeldClient:           "on_held_client",
		stepHeldTake:             "on_held_take",
		stepHeldBuffer:           "on_held_buffer",
		stepHeldWork:             "on_held_work",
		stepHeldRecords:          "on_held_records",
	}
}

// openTracepoint uses the socket tracepoints, and falls back to system call mode.
func (pr *programs) openTracepoint() error {
	if !hasSocketTracepoints() {
		return pr.openSyscalls()
	}

	sockets := pr.openSockets()
	if sockets == nil {
		return nil
	}
	if err := pr.unload(); err != nil {
		return fmt.Errorf("detach from sockets: %w", err)
	}
	if err := pr.openSyscalls(); err != nil {
		return errors.Join(err, sockets)
	}
	return nil
}

// openSockets fails without BTF, or without sock_recv_length and sock_send_length (include/trace/events/sock.h,
// since 6.3).
func (pr *programs) openSockets() error {
	spec, err := loadQuerySocket()
	if err != nil {
		return fmt.Errorf("read socket program: %w", err)
	}
	fentry := pr.mode == ModeFentry
	maps.DeleteFunc(spec.Programs, func(name string, p *ebpf.ProgramSpec) bool {
		if name == heldSentProgram {
			return true // see loadHeld
		}
		if fentry {
			return name == waitHook || name == goneProgram || name == "on_state"
		}
		return p.AttachType == ebpf.AttachTraceFEntry
	})
	if err := spec.Variables["with_fentry"].Set(uint8(boolean(fentry))); err != nil {
		return fmt.Errorf("set with_fentry: %w", err)
	}

	pr.coll, err = newTimerCollection(spec, pr.capacity)
	if err != nil {
		return fmt.Errorf("load socket program: %w", err)
	}

	return pr.attach()
}

// attachWait attaches a kprobe that runs only for sends that wait. Nothing else shows such a send before it
// returns. The kernel may lack kprobes.
func (pr *programs) attachWait() {
	const function = "sk_stream_wait_memory"
	// Without kprobes, package link searches for tracefs and caches the result. After a miss, no tracepoint could
	// be attached.
	mounted := kernel.MountTracefs()
	l, err := link.Kprobe(function, pr.coll.Programs[waitHook], nil)
	if err != nil {
		pr.waitsUnseen = advice{"a kprobe on " + function + " cannot be attached; use a kernel with CONFIG_KPROBE_EVENTS",
			errors.Join(err, mounted)}
		return
	}

	pr.waitsUnseen = nil
	pr.links = append(pr.links, l)
}

// WaitsUnseen returns why the blocked time of servers with blocking sockets is not measured, or nil if it is.
func (pr *programs) WaitsUnseen() error { return pr.waitsUnseen }

func (pr *programs) openSyscalls() error {
	spec, err := loadQueryLegacy()
	if err != nil {
		return fmt.Errorf("read system call program: %w", err)
	}
	kernel.UseOlderReads(spec, kernel.LacksHelper)
	return pr.attachSyscalls(spec)
}

func (pr *programs) attachSyscalls(spec *ebpf.CollectionSpec) error {
	pr.syscalls = true
	err := kernel.MountTracefs()
	if err != nil {
		return err
	}

	pr.coll, err = newTimerCollection(spec, pr.capacity)
	if err != nil {
		return fmt.Errorf("load system call program: %w", err)
	}

	for step, name := range stepPrograms() {
		if err := pr.coll.Maps["steps"].Put(step, pr.coll.Programs[name]); err != nil {
			return fmt.Errorf("chain %s: %w", name, err)
		}
	}
	return pr.attach()
}

// attachTracepoints writes the offset of the child in a fork event, and attaches the programs of system call mode.
func (pr *programs) attachTracepoints() error {
	if err := pr.writeSettings(queryCoreQuerySettings{}); err != nil {
		return err
	}
	for event, program := range schedHooks() {
		l, err := link.Tracepoint("sched", event, pr.coll.Programs[program], nil)
		if err != nil {
			return fmt.Errorf("attach %s to sched/%s: %w", program, event, err)
		}
		pr.links = append(pr.links, l)
	}
	return pr.attachSyscallExit(syscallHook)
}

// attachSyscallExit attaches a program that runs after those attached before it (kernel/tracepoint.c).
func (pr *programs) attachSyscallExit(name string) error {
	l, err := link.AttachRawTracepoint(link.RawTracepointOptions{Name: "sys_exit", Program: pr.coll.Programs[name]})
	if err != nil {
		return fmt.Errorf("attach %s to raw tracepoint sys_exit: %w", name, err)
	}
	pr.links = append(pr.links, l)
	return nil
}

// attachRepeat prepares system call mode to read TLS. That adds to the cost of every system call on the node.
func (pr *programs) attachRepeat() error {
	if !pr.syscalls || pr.repeats {
		return nil
	}
	err := pr.attachSyscallExit(repeatHook)
	pr.repeats = err == nil
	return err
}

// writeSettings writes the settings that apply to all servers.
func (pr *programs) writeSettings(value queryCoreQuerySettings) error {
	if pr.syscalls {
		var err error

		value.ChildPid, err = kernel.ChildPIDOffset("/sys/kernel")
		if err != nil {
			return err
		}
	}
	if err := pr.coll.Maps["settings"].Put(uint32(0), &value); err != nil {
		return fmt.Errorf("write settings: %w", err)
	}
	return nil
}
