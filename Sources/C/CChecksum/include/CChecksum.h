// The processor's CRC-32C instruction, which Swift cannot reach.
#ifndef CCHECKSUM_H
#define CCHECKSUM_H

#include <stdbool.h>
#include <stdint.h>

/// Whether this processor has the instruction. Asking is slow in a virtual machine.
bool cchecksum_has_crc32c(void);

/// Continues the checksum `start` over the bytes. Requires `cchecksum_has_crc32c`.
uint32_t cchecksum_crc32c(uint32_t start, const void *_Nullable bytes, long count);

#endif
