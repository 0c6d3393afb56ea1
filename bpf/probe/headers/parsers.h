/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* parsers.h: the entry points of all protocols in protocol.h. */

#ifndef MOORING_PROBE_PARSERS_H
#define MOORING_PROBE_PARSERS_H

#include "mongo/entry.h"
#include "mysql/entry.h"
#include "postgres/entry.h"
#include "redis/entry.h"

#endif
