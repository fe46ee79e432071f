#include "CChecksum.h"

#if defined(__x86_64__)

#include <cpuid.h>

#define FEATURE "sse4.2"
#define ADD_WORD __builtin_ia32_crc32di
#define ADD_BYTE __builtin_ia32_crc32qi

static bool has_feature(void) {
    unsigned eax, ebx, ecx, edx;
    return __get_cpuid(1, &eax, &ebx, &ecx, &edx) && (ecx & bit_SSE4_2);
}

#elif defined(__AARCH64EL__) && defined(__linux__)

#include <asm/hwcap.h>
#include <sys/auxv.h>

#define FEATURE "crc"
#define ADD_WORD __builtin_arm_crc32cd
#define ADD_BYTE __builtin_arm_crc32cb

static bool has_feature(void) { return getauxval(AT_HWCAP) & HWCAP_CRC32; }

#endif

#ifdef FEATURE

// The instruction takes three cycles, but one can begin in each. So three blocks are summed at
// once.
enum { BLOCK = 256 };

// What each byte of a checksum turns into when a block of zeros follows.
static uint32_t after_block[4][256];

static inline uint32_t skip_block(uint32_t crc) {
    return after_block[0][crc & 0xFF] ^ after_block[1][crc >> 8 & 0xFF] ^
           after_block[2][crc >> 16 & 0xFF] ^ after_block[3][crc >> 24];
}

static inline uint64_t word_at(const uint8_t *bytes) {
    uint64_t word;
    __builtin_memcpy(&word, bytes, sizeof word);
    return word;
}

// Only these functions are compiled for the feature, so the binary still runs without it.
__attribute__((target(FEATURE), noinline))
static void fill_table(void) {
    for (int place = 0; place < 4; place++) {
        for (uint32_t byte = 0; byte < 256; byte++) {
            uint32_t crc = byte << 8 * place;
            for (int done = 0; done < BLOCK; done += 8) crc = (uint32_t)ADD_WORD(crc, 0);
            after_block[place][byte] = crc;
        }
    }
}

// It is called once, before the first checksum.
bool cchecksum_has_crc32c(void) {
    if (!has_feature()) return false;
    fill_table();
    return true;
}

__attribute__((target(FEATURE)))
uint32_t cchecksum_crc32c(uint32_t start, const void *bytes, long count) {
    const uint8_t *next = bytes;
    uint32_t crc = ~start;
    for (; count >= 3 * BLOCK; count -= 3 * BLOCK, next += 3 * BLOCK) {
        uint64_t first = 0, second = 0, third = 0;
        for (int at = 0; at < BLOCK; at += 8) {
            first = ADD_WORD(first, word_at(next + at));
            second = ADD_WORD(second, word_at(next + BLOCK + at));
            third = ADD_WORD(third, word_at(next + 2 * BLOCK + at));
        }
        crc = skip_block(crc) ^ (uint32_t)first;
        crc = skip_block(crc) ^ (uint32_t)second;
        crc = skip_block(crc) ^ (uint32_t)third;
    }
    for (; count >= 8; count -= 8, next += 8) crc = (uint32_t)ADD_WORD(crc, word_at(next));
    for (; count > 0; count--, next++) crc = ADD_BYTE(crc, *next);
    return ~crc;
}

#else

bool cchecksum_has_crc32c(void) { return false; }

uint32_t cchecksum_crc32c(uint32_t start, const void *bytes, long count) { __builtin_trap(); }

#endif
