#include "CChecksum.h"

#if defined(__x86_64__)

#include <cpuid.h>

#define FEATURE "sse4.2"
#define ADD_WORD __builtin_ia32_crc32di
#define ADD_BYTE __builtin_ia32_crc32qi

bool cchecksum_has_crc32c(void) {
    unsigned eax, ebx, ecx, edx;
    return __get_cpuid(1, &eax, &ebx, &ecx, &edx) && (ecx & bit_SSE4_2);
}

#elif defined(__AARCH64EL__) && defined(__linux__)

#include <asm/hwcap.h>
#include <sys/auxv.h>

#define FEATURE "crc"
#define ADD_WORD __builtin_arm_crc32cd
#define ADD_BYTE __builtin_arm_crc32cb

bool cchecksum_has_crc32c(void) { return getauxval(AT_HWCAP) & HWCAP_CRC32; }

#endif

#ifdef FEATURE

// Only this function is compiled for the feature, so the binary still runs without it.
__attribute__((target(FEATURE)))
uint32_t cchecksum_crc32c(uint32_t start, const void *bytes, long count) {
    const uint8_t *next = bytes;
    uint32_t crc = ~start;
    for (; count >= 8; count -= 8, next += 8) {
        uint64_t word;
        __builtin_memcpy(&word, next, sizeof word);
        crc = (uint32_t)ADD_WORD(crc, word);
    }
    for (; count > 0; count--, next++) crc = ADD_BYTE(crc, *next);
    return ~crc;
}

#else

bool cchecksum_has_crc32c(void) { return false; }

uint32_t cchecksum_crc32c(uint32_t start, const void *bytes, long count) { __builtin_trap(); }

#endif
