/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * kernel_block.h: the members of block layer structures that the programs read. The loader gets their
 * offsets from the running kernel's BTF, so only names and types matter here, not order or size.
 */

#ifndef MOORING_KERNEL_BLOCK_H
#define MOORING_KERNEL_BLOCK_H

#pragma clang diagnostic push
#pragma clang diagnostic ignored "-Wpadded"
#pragma clang attribute push(__attribute__((preserve_access_index)), apply_to = record)

/* include/linux/sched.h */
struct task_struct {
	int pid;
	int tgid;
};

/* include/linux/kernfs.h: on 64 bits the id is the directory's inode number. */
struct kernfs_node {
	__u64 id;
};

/* include/linux/cgroup-defs.h */
struct cgroup {
	struct kernfs_node *kn;
};

struct cgroup_subsys_state {
	struct cgroup *cgroup;
	struct cgroup_subsys_state *parent;
};

/* block/blk-cgroup.h */
struct blkcg {
	struct cgroup_subsys_state css;
};

struct blkcg_gq {
	struct blkcg *blkcg;
};

/* include/linux/blk_types.h: bi_blkg requires CONFIG_BLK_CGROUP. */
struct bio {
	struct blkcg_gq *bi_blkg;
};

/* include/linux/blk-mq.h */
struct request {
	struct bio *bio;
	__u32 cmd_flags;
	__u32 __data_len;
};

#pragma clang attribute pop
#pragma clang diagnostic pop

/* include/linux/blk_types.h: the lowest eight bits of cmd_flags. */
#define REQ_OP_MASK 0xff
#define REQ_OP_READ 0
#define REQ_OP_WRITE 1

#endif
