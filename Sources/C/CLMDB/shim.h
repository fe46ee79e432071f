#pragma once
#include <lmdb.h>

#if MDB_VERSION_MAJOR != 0
#error "etcd-member needs LMDB 0.9: other major versions cannot open its data files"
#endif
