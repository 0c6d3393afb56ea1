/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* bson.h: the sizes of BSON values (bsonspec.org). */

#ifndef MOORING_PROBE_BSON_H
#define MOORING_PROBE_BSON_H

enum bson_type {
	BSON_DOUBLE = 0x01,
	BSON_STRING = 0x02,
	BSON_DOCUMENT = 0x03,
	BSON_ARRAY = 0x04,
	BSON_BINARY = 0x05,
	BSON_OBJECT_ID = 0x07,
	BSON_BOOL = 0x08,
	BSON_DATE = 0x09,
	BSON_NULL = 0x0a,
	BSON_INT32 = 0x10,
	BSON_TIMESTAMP = 0x11,
	BSON_INT64 = 0x12,
	BSON_DECIMAL = 0x13,
};

/* bson_size returns the size of a value, 0 if it cannot be known. */
static __always_inline __u64 bson_size(__u8 type, __u32 length)
{
	switch (type) {
	case BSON_DOUBLE:
	case BSON_DATE:
	case BSON_TIMESTAMP:
	case BSON_INT64:
		return 8;
	case BSON_STRING:
		return 4 + (__u64)length;
	case BSON_DOCUMENT:
	case BSON_ARRAY:
		return length;
	case BSON_BINARY:
		return 5 + (__u64)length;
	case BSON_OBJECT_ID:
		return 12;
	case BSON_BOOL:
		return 1;
	case BSON_INT32:
		return 4;
	case BSON_DECIMAL:
		return 16;
	}
	return 0;
}

#endif
