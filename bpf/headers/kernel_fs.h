/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * kernel_fs.h: the members of file system structures that the programs read. The loader gets their
 * offsets from the running kernel's BTF, so only names and types matter here, not order or size.
 */

#ifndef MOORING_KERNEL_FS_H
#define MOORING_KERNEL_FS_H

#pragma clang diagnostic push
#pragma clang diagnostic ignored "-Wpadded"
#pragma clang attribute push(__attribute__((preserve_access_index)), apply_to = record)

/* include/linux/fs.h */
struct super_block {
	__u32 s_dev; /* MAJOR << 20 | MINOR, unlike st_dev of stat(2) */
};

struct inode {
	struct super_block *i_sb;
	unsigned long i_ino;
	__u16 i_mode;
};

/* include/linux/dcache.h */
struct qstr {
	const unsigned char *name;
};

struct dentry {
	struct dentry *d_parent;
	struct qstr d_name;
	struct inode *d_inode; /* NULL for a name that does not exist */
};

/* include/linux/path.h */
struct path {
	struct dentry *dentry;
};

struct file {
	struct path f_path;
	struct inode *f_inode;
	unsigned int f_flags;
};

/* include/linux/kernfs.h: a directory in the cgroup file system. id is the cgroup ID. */
struct kernfs_node {
	struct kernfs_node *parent;
	__u64 id;
};

/* Linux 6.15 renamed the parent member. */
struct kernfs_node___rcu {
	struct kernfs_node *__parent;
};

/* include/linux/cgroup-defs.h */
struct cgroup_root {
	int hierarchy_id;
};

struct cgroup {
	struct kernfs_node *kn;
	struct cgroup_root *root;
};

struct cgroup_subsys_state {
	struct cgroup *cgroup;
};

struct css_set {
	struct cgroup_subsys_state *subsys[1]; /* by enum cgroup_subsys_id */
	struct cgroup *dfl_cgrp; /* on the unified hierarchy */
};

/* include/linux/sched.h */
struct task_struct {
	struct css_set *cgroups;
};

#pragma clang attribute pop
#pragma clang diagnostic pop

/* include/linux/cgroup-defs.h: the value depends on the kernel's configuration. */
enum cgroup_subsys_id {
	memory_cgrp_id,
};

/* kernel/cgroup/cgroup.c: the hierarchy_id of cgroup v2, which is set up first. */
#define UNIFIED_HIERARCHY 0

/* include/linux/fs.h: bits of the mask given to security_file_permission. */
#define MAY_WRITE 0x2
#define MAY_READ 0x4

/* include/uapi/asm-generic/fcntl.h */
#define O_ACCMODE 3
#define O_RDONLY 0

/* include/uapi/linux/stat.h */
#define S_IFMT 0170000
#define S_IFREG 0100000

#endif
