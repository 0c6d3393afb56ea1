//go:build ignore
// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause

/*
 * iofault: fails the file operations of a cgroup and its descendants on one device, or corrupts their
 * reads.
 *
 * The kernel calls security_file_permission before each read and write, above the page cache. It calls
 * similar functions before it opens, creates, renames, truncates or deletes a file. An error from these
 * functions reaches the caller, but not the file system. Each function has two equivalent programs, one
 * for fmod_ret and one for the BPF LSM. The Go code selects the mechanism that passes its self-test, and
 * loads only the programs that a rule needs.
 *
 * A read is corrupted in the reader's memory after it completes. The page cache and the disk are not
 * changed.
 */

#include <linux/bpf.h>

#include <bpf/bpf_core_read.h>
#include <bpf/bpf_helpers.h>
#include <bpf/bpf_tracing.h>

#include "fault.h"
#include "kernel_fs.h"

/* BPF_PROG gives every program a ctx, which none of ours reads. */
#pragma clang diagnostic ignored "-Wunused-parameter"

/* The lowest return value that the kernel treats as an errno. */
#define MIN_ERRNO (-4095)

/* Operations in addition to MAY_READ and MAY_WRITE. The kernel's own flags use lower bits. */
#define DO_OPEN 0x10000
#define DO_OPEN_TO_WRITE 0x20000
#define DO_CREATE 0x40000
#define DO_DELETE 0x80000
#define DO_TRUNCATE 0x100000
#define DO_ALLOCATE 0x200000 /* allocate any file descriptor */
#define DO_START 0x400000    /* execute a program */
#define DO_ALTER 0x800000    /* corrupt the result of a read */

/* A flag that limits DO_ALTER to files whose name and directory name start with a digit. */
#define ONLY_NUMBERED 0x1000000

/* The maximum number of parent directories and parent cgroups to search. */
#define MAX_DEPTH 16
#define MAX_CGROUPS 12

/* How many rules one cgroup can have: twice change.Places. */
#define MAX_PLACES 8

/* io_key identifies a rule by cgroup, device and slot. The device is 0 for DO_ALLOCATE and DO_START. */
struct io_key {
	__u64 cgroup;
	__u32 dev;   /* as in super_block.s_dev */
	__u32 place; /* the slot; lower slots are evaluated first */
};
_Static_assert(sizeof(struct io_key) == 16, "io_key crosses to Go");

struct io_rule {
	__u64 deadline; /* CLOCK_BOOTTIME, ns */
	__u64 hits;     /* operations failed or altered */
	__s64 err;      /* MIN_ERRNO..-1, or 0 for a corruption rule */
	__u64 inode;    /* the file or an ancestor directory; 0 matches all files */
	__u32 ppm;      /* share of operations that fail */
	__u32 mask;     /* the operations */
};
_Static_assert(sizeof(struct io_rule) == 40, "io_rule crosses to Go");

/* Rules are inserted and deleted, but never updated, so a fault starts atomically with the insertion. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, 256);
	__type(key, struct io_key);
	__type(value, struct io_rule);
} io_rules SEC(".maps");

/* io_target summarizes the rules of one cgroup, so that other cgroups cost one lookup each. */
struct io_target {
	__u32 operations;
	__u32 places; /* one bit for each slot in use */
};
_Static_assert(sizeof(struct io_target) == 8, "io_target crosses to Go");

struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, 256);
	__type(key, __u64); /* cgroup ID */
	__type(value, struct io_target);
} io_targets SEC(".maps");

/*
 * When the agent's lease expires, in CLOCK_BOOTTIME. All rules share this value, so a renewal is a
 * single write and cannot miss a rule.
 */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, __u64);
} io_lease SEC(".maps");

/* The cgroup id of the thread that last ran on_self_test. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, __u64);
} io_self SEC(".maps");

/* below returns whether a dentry or one of its ancestors has the given inode number. */
static __always_inline int below(struct dentry *at, __u64 inode)
{
	int i;

#pragma unroll
	for (i = 0; i < MAX_DEPTH; i++) {
		struct dentry *parent;

		if (at->d_inode && at->d_inode->i_ino == inode)
			return 1;
		parent = at->d_parent;
		if (parent == at)
			return 0;
		at = parent;
	}
	return 0;
}

/*
 * rule_at returns the rule with that key if it is active and selects this operation, or 0. The dentry is
 * NULL for operations that have no file.
 */
static __always_inline struct io_rule *rule_at(struct io_key *key, __u32 operation, struct dentry *at)
{
	struct io_rule *rule;
	__u64 *lease;
	__u32 zero = 0;

	rule = bpf_map_lookup_elem(&io_rules, key);
	if (!rule || !(rule->mask & operation))
		return 0;

	lease = bpf_map_lookup_elem(&io_lease, &zero);
	if (!lease || fault_over(rule->deadline, *lease))
		return 0;

	if (rule->ppm < FAULT_ALWAYS_PPM &&
	    bpf_get_prandom_u32() % FAULT_ALWAYS_PPM >= rule->ppm)
		return 0;
	if (at && rule->inode && !below(at, rule->inode))
		return 0;
	return rule;
}

static __always_inline struct kernfs_node *above(struct kernfs_node *at)
{
	struct kernfs_node___rcu *now = (void *)at;

	if (bpf_core_field_exists(now->__parent))
		return BPF_CORE_READ(now, __parent);
	return BPF_CORE_READ(at, parent);
}

/*
 * current_cgroup returns the directory of the current thread's cgroup in the hierarchy that has the memory
 * controller, which is how the agent identifies instances. No helper returns a v1 cgroup. On v2, subsys[]
 * can point to an ancestor (cgroup_e_css in kernel/cgroup/cgroup.c).
 */
static __always_inline struct kernfs_node *current_cgroup(void)
{
	struct task_struct *task = (void *)bpf_get_current_task();
	struct css_set *set = BPF_CORE_READ(task, cgroups);

	if (bpf_core_enum_value_exists(enum cgroup_subsys_id, memory_cgrp_id)) {
		__u64 index = bpf_core_enum_value(enum cgroup_subsys_id, memory_cgrp_id);
		struct cgroup_subsys_state *memory = 0;
		struct cgroup *cgroup;

		bpf_probe_read_kernel(&memory, sizeof(memory), (void *)set->subsys + index * sizeof(memory));
		cgroup = BPF_CORE_READ(memory, cgroup);
		if (BPF_CORE_READ(cgroup, root, hierarchy_id) != UNIFIED_HIERARCHY)
			return BPF_CORE_READ(cgroup, kn);
	}
	return BPF_CORE_READ(set, dfl_cgrp, kn);
}

/*
 * nearest_target finds the current cgroup, or its nearest ancestor, that has rules for an operation. It
 * stores the cgroup's ID in key and returns the bit mask of its slots, or 0.
 */
static __always_inline __u32 nearest_target(struct io_key *key, __u32 operation)
{
	struct kernfs_node *at = current_cgroup();
	int level;

#pragma clang loop unroll(disable)
	for (level = 0; level < MAX_CGROUPS && at; level++) {
		struct io_target *target;

		key->cgroup = BPF_CORE_READ(at, id);
		target = bpf_map_lookup_elem(&io_targets, &key->cgroup);
		if (target && target->operations & operation)
			return target->places;
		at = above(at);
	}
	return 0;
}

/* rule_for returns the first rule that chooses an operation of the current thread, or 0. */
static __always_inline struct io_rule *rule_for(__u32 dev, __u32 operation, struct dentry *at)
{
	struct io_key key = {.dev = dev};
	__u32 places = nearest_target(&key, operation), place;

	if (!places)
		return 0;
#pragma clang loop unroll(disable)
	for (place = 0; place < MAX_PLACES; place++) {
		struct io_rule *rule;

		if (!(places >> place & 1))
			continue;
		key.place = place;
		rule = rule_at(&key, operation, at);
		if (rule)
			return rule;
	}
	return 0;
}

/* fault_on returns the errno with which an operation of the current process fails, or 0. */
static __always_inline long fault_on(__u32 dev, __u32 operation, struct dentry *at)
{
	struct io_rule *rule = rule_for(dev, operation, at);
	__s64 err;

	if (!rule)
		return 0;

	/*
	 * Newer verifiers require proof that the value is an errno. Without the barrier, the compiler
	 * merges the two comparisons into one on a copy, which does not bound the returned value.
	 */
	err = rule->err;
	if (err < MIN_ERRNO)
		return 0;
	barrier_var(err);
	if (err >= 0)
		return 0;

	__sync_fetch_and_add(&rule->hits, 1);
	return err;
}

/* Faults apply only to regular files, not to sockets, pipes or directories. */
static __always_inline int regular(struct file *file)
{
	return (file->f_inode->i_mode & S_IFMT) == S_IFREG;
}

static __always_inline long fault_access(struct file *file, int mask)
{
	if (!(mask & (MAY_READ | MAY_WRITE)) || !regular(file))
		return 0;
	return fault_on(file->f_inode->i_sb->s_dev, mask & (MAY_READ | MAY_WRITE), file->f_path.dentry);
}

static __always_inline long fault_open(struct file *file)
{
	__u32 operation = DO_OPEN;

	if (!regular(file))
		return 0;
	if ((file->f_flags & O_ACCMODE) != O_RDONLY)
		operation |= DO_OPEN_TO_WRITE;
	return fault_on(file->f_inode->i_sb->s_dev, operation, file->f_path.dentry);
}

/* fault_name handles operations that create, delete or rename a directory entry. */
static __always_inline long fault_name(struct inode *folder, struct dentry *dentry, __u32 operation)
{
	return fault_on(folder->i_sb->s_dev, operation, dentry);
}

static __always_inline long fault_truncate(struct dentry *dentry)
{
	return fault_on(dentry->d_inode->i_sb->s_dev, DO_TRUNCATE, dentry);
}

/* HOOK defines the fmod_ret and LSM programs for one kernel function. Both keep the error of an earlier program. */
#define HOOK(name, function, outcome, ...)                          \
	SEC("fmod_ret/security_" #function)                         \
	long BPF_PROG(on_sec_##name, __VA_ARGS__, int ret)          \
	{                                                           \
		return ret ? ret : outcome;                         \
	}                                                           \
	SEC("lsm/" #function)                                       \
	long BPF_PROG(on_lsm_##name, __VA_ARGS__, int ret)          \
	{                                                           \
		return ret ? ret : outcome;                         \
	}

HOOK(access, file_permission, fault_access(file, mask), struct file *file, int mask)
HOOK(open, file_open, fault_open(file), struct file *file)
HOOK(create, inode_create, fault_name(folder, dentry, DO_CREATE), struct inode *folder, struct dentry *dentry, __u16 mode)
HOOK(mkdir, inode_mkdir, fault_name(folder, dentry, DO_CREATE), struct inode *folder, struct dentry *dentry, __u16 mode)
HOOK(unlink, inode_unlink, fault_name(folder, dentry, DO_DELETE), struct inode *folder, struct dentry *dentry)
HOOK(rmdir, inode_rmdir, fault_name(folder, dentry, DO_DELETE), struct inode *folder, struct dentry *dentry)
HOOK(truncate, path_truncate, fault_truncate(path->dentry), struct path *path)
HOOK(cut, file_truncate, fault_truncate(file->f_path.dentry), struct file *file)

/* These kernel functions and their LSM hooks have different names. */
SEC("fmod_ret/security_bprm_check")
long BPF_PROG(on_sec_start, struct linux_binprm *program, int ret)
{
	return ret ? ret : fault_on(0, DO_START, 0);
}

SEC("lsm/bprm_check_security")
long BPF_PROG(on_lsm_start, struct linux_binprm *program, int ret)
{
	return ret ? ret : fault_on(0, DO_START, 0);
}

SEC("fmod_ret/security_file_alloc")
long BPF_PROG(on_sec_allocate, struct file *file, int ret)
{
	return ret ? ret : fault_on(0, DO_ALLOCATE, 0);
}

SEC("lsm/file_alloc_security")
long BPF_PROG(on_lsm_allocate, struct file *file, int ret)
{
	return ret ? ret : fault_on(0, DO_ALLOCATE, 0);
}

/* This kernel function has a flags argument that its LSM hook lacks. */
SEC("fmod_ret/security_inode_rename")
long BPF_PROG(on_sec_rename, struct inode *folder, struct dentry *dentry, struct inode *to, struct dentry *name, unsigned int flags, int ret)
{
	return ret ? ret : fault_name(folder, dentry, DO_DELETE);
}

SEC("lsm/inode_rename")
long BPF_PROG(on_lsm_rename, struct inode *folder, struct dentry *dentry, struct inode *to, struct dentry *name, int ret)
{
	return ret ? ret : fault_name(folder, dentry, DO_DELETE);
}

/* numbered returns whether a name starts with a digit. */
static __always_inline int numbered(struct dentry *at)
{
	char first = 0;

	bpf_probe_read_kernel(&first, sizeof(first), BPF_CORE_READ(at, d_name.name));
	return first >= '0' && first <= '9';
}

/* alter inverts one random byte in the buffer of a completed read. */
static __always_inline void alter(struct file *file, __u64 at, __u64 size)
{
	struct io_rule *rule;
	__u8 byte;

	if (!size || !regular(file))
		return;
	rule = rule_for(file->f_inode->i_sb->s_dev, DO_ALTER, file->f_path.dentry);
	if (!rule)
		return;
	/* Check the directory too: PostgreSQL spills sorts to files such as pgsql_tmp42.0.fileset/0.0. */
	if (rule->mask & ONLY_NUMBERED &&
	    !(numbered(file->f_path.dentry) && numbered(file->f_path.dentry->d_parent)))
		return;
	at += bpf_get_prandom_u32() % size;
	if (bpf_probe_read_user(&byte, sizeof(byte), (void *)at))
		return;
	byte = ~byte;
	if (!bpf_probe_write_user((void *)at, &byte, sizeof(byte)))
		__sync_fetch_and_add(&rule->hits, 1);
}

/* read and pread call vfs_read; readv and preadv call vfs_readv (fs/read_write.c). */
SEC("fexit/vfs_read")
int BPF_PROG(on_exit_plain, struct file *file, void *buffer, __u64 count, void *position, long ret)
{
	if (ret > 0)
		alter(file, (__u64)buffer, ret);
	return 0;
}

SEC("fexit/vfs_readv")
int BPF_PROG(on_exit_vector, struct file *file, void *vector, __u64 length, void *position, __u32 flags, long ret)
{
	__u64 piece[2] = {}; /* the first struct iovec */

	if (ret > 0 && !bpf_probe_read_user(piece, sizeof(piece), vector))
		alter(file, piece[0], piece[1] < (__u64)ret ? piece[1] : (__u64)ret);
	return 0;
}

/*
 * on_self_test records the caller's cgroup ID, which /proc does not reveal inside a cgroup namespace. It
 * is never attached; the agent runs it with BPF_PROG_TEST_RUN.
 */
SEC("raw_tp")
int on_self_test(void *ctx)
{
	struct kernfs_node *own = current_cgroup();
	__u64 id = BPF_CORE_READ(own, id);
	__u32 zero = 0;

	bpf_map_update_elem(&io_self, &zero, &id, BPF_ANY);
	return 0;
}

char _license[] SEC("license") = "Dual BSD/GPL";
