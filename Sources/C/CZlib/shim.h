#pragma once
#include <stdlib.h>
#include <zlib.h>

// zlib's initializer is a macro and its stream must not move, so the stream is kept in C.

static inline void *czlib_open(int window_bits) {
    z_stream *stream = calloc(1, sizeof(z_stream));
    if (stream == NULL || inflateInit2(stream, window_bits) == Z_OK) return stream;
    free(stream);
    return NULL;
}

static inline void czlib_close(void *stream) {
    inflateEnd(stream);
    free(stream);
}

typedef struct {
    _Bool failed;
    _Bool ended;
    size_t position;
    size_t produced;
} czlib_step;

// Decodes input[position..count) until it or the output runs out, or the stream ends.
static inline czlib_step czlib_inflate(void *handle, const unsigned char *input, size_t position,
                                       size_t count, unsigned char *output, size_t capacity) {
    z_stream *stream = handle;
    stream->next_in = (Bytef *)input + position;
    stream->avail_in = (uInt)(count - position);
    stream->next_out = output;
    stream->avail_out = (uInt)capacity;
    int status = inflate(stream, Z_NO_FLUSH);
    czlib_step step = {
        .failed = status != Z_OK && status != Z_STREAM_END && status != Z_BUF_ERROR,
        .ended = status == Z_STREAM_END,
        .position = count - stream->avail_in,
        .produced = capacity - stream->avail_out,
    };
    // A gzip file may consist of several streams.
    if (step.ended) inflateReset(stream);
    return step;
}

static inline const char *czlib_message(void *handle) {
    z_stream *stream = handle;
    return stream->msg != NULL ? stream->msg : "unsupported stream";
}

// Compresses the input into one gzip stream at the fastest level. Returns its size, or 0 if it does
// not fit in the output.
static inline size_t czlib_gzip(const unsigned char *input, size_t count, unsigned char *output,
                                size_t capacity) {
    z_stream stream = {0};
    int status = deflateInit2(&stream, Z_BEST_SPEED, Z_DEFLATED, 31, 8, Z_DEFAULT_STRATEGY);
    if (status != Z_OK) return 0;
    stream.next_in = (Bytef *)input;
    stream.avail_in = (uInt)count;
    stream.next_out = output;
    stream.avail_out = (uInt)capacity;
    size_t size = deflate(&stream, Z_FINISH) == Z_STREAM_END ? stream.total_out : 0;
    deflateEnd(&stream);
    return size;
}
