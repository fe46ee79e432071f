#ifndef CLIBCURL_SHIM_H
#define CLIBCURL_SHIM_H

#include <curl/curl.h>
#include <errno.h>
#include <stdbool.h>
#include <string.h>

/* curl's functions with variable arguments, one for each type, since Swift cannot call those. */

static inline CURLcode ccurl_set_number(CURL *handle, CURLoption option, long value) {
    return curl_easy_setopt(handle, option, value);
}

static inline CURLcode ccurl_set_size(CURL *handle, CURLoption option, curl_off_t value) {
    return curl_easy_setopt(handle, option, value);
}

/* curl keeps a copy of every text. */
static inline CURLcode ccurl_set_text(CURL *handle, CURLoption option, const char *value) {
    return curl_easy_setopt(handle, option, value);
}

static inline CURLcode ccurl_set_pointer(CURL *handle, CURLoption option, void *value) {
    return curl_easy_setopt(handle, option, value);
}

static inline CURLMcode ccurl_multi_set_number(CURLM *handle, CURLMoption option, long value) {
    return curl_multi_setopt(handle, option, value);
}

typedef size_t (*ccurl_receiver)(char *bytes, size_t size, size_t count, void *context);

static inline CURLcode ccurl_set_receiver(CURL *handle, ccurl_receiver function, void *context) {
    CURLcode code = curl_easy_setopt(handle, CURLOPT_WRITEFUNCTION, function);
    return code != CURLE_OK ? code : curl_easy_setopt(handle, CURLOPT_WRITEDATA, context);
}

static inline CURLcode ccurl_set_header_receiver(
    CURL *handle, ccurl_receiver function, void *context) {
    CURLcode code = curl_easy_setopt(handle, CURLOPT_HEADERFUNCTION, function);
    return code != CURLE_OK ? code : curl_easy_setopt(handle, CURLOPT_HEADERDATA, context);
}

/* Allows only HTTP and HTTPS, and for a redirect perhaps only HTTPS. */
static inline void ccurl_set_protocols(CURL *handle, bool redirects_to_http) {
#if CURL_AT_LEAST_VERSION(7, 85, 0)
    const char *both = "http,https";
    curl_easy_setopt(handle, CURLOPT_PROTOCOLS_STR, both);
    curl_easy_setopt(handle, CURLOPT_REDIR_PROTOCOLS_STR, redirects_to_http ? both : "https");
#else
    long https = CURLPROTO_HTTPS, both = CURLPROTO_HTTP | https;
    curl_easy_setopt(handle, CURLOPT_PROTOCOLS, both);
    curl_easy_setopt(handle, CURLOPT_REDIR_PROTOCOLS, redirects_to_http ? both : https);
#endif
}

typedef size_t (*ccurl_sender)(char *bytes, size_t size, size_t count, void *context);
typedef int (*ccurl_seeker)(void *context, curl_off_t offset, int origin);

static inline CURLcode ccurl_set_sender(
    CURL *handle, ccurl_sender sender, ccurl_seeker seeker, void *context) {
    curl_easy_setopt(handle, CURLOPT_READDATA, context);
    curl_easy_setopt(handle, CURLOPT_SEEKDATA, context);
    CURLcode code = curl_easy_setopt(handle, CURLOPT_READFUNCTION, sender);
    return code != CURLE_OK ? code : curl_easy_setopt(handle, CURLOPT_SEEKFUNCTION, seeker);
}

/* curl keeps a copy of the text. */
static inline CURLcode ccurl_set_blob(CURL *handle, CURLoption option, const char *text) {
    struct curl_blob blob = {(void *)text, strlen(text), CURL_BLOB_COPY};
    return curl_easy_setopt(handle, option, &blob);
}

/* Only the controller and its agents need this, and their image has a recent curl. */
static inline CURLcode ccurl_set_trusted_text(CURL *handle, const char *text) {
#if CURL_AT_LEAST_VERSION(7, 77, 0)
    return ccurl_set_blob(handle, CURLOPT_CAINFO_BLOB, text);
#else
    return CURLE_UNKNOWN_OPTION;
#endif
}

typedef int (*ccurl_progress)(void *context, curl_off_t, curl_off_t, curl_off_t, curl_off_t);

static inline CURLcode ccurl_set_progress(CURL *handle, ccurl_progress function, void *context) {
    curl_easy_setopt(handle, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(handle, CURLOPT_XFERINFODATA, context);
    return curl_easy_setopt(handle, CURLOPT_XFERINFOFUNCTION, function);
}

/* Whether the certificate of an HTTPS proxy failed its verification. */
static inline bool ccurl_rejected_proxy(CURL *handle) {
    long result = 0;
    curl_easy_getinfo(handle, CURLINFO_PROXY_SSL_VERIFYRESULT, &result);
    return result != 0;
}

/* Whether a transfer has neither the address of its host yet, nor an open connection. */
static inline bool ccurl_is_resolving(CURL *handle) {
    curl_off_t resolved = 0, connected = 0;
    curl_easy_getinfo(handle, CURLINFO_NAMELOOKUP_TIME_T, &resolved);
    curl_easy_getinfo(handle, CURLINFO_PRETRANSFER_TIME_T, &connected);
    return resolved == 0 && connected == 0;
}

/* Whether a transfer has the address of its host, and no response from there to its connection. */
static inline bool ccurl_is_connecting(CURL *handle) {
    curl_off_t connected = 0, began = 0;
    curl_easy_getinfo(handle, CURLINFO_CONNECT_TIME_T, &connected);
    curl_easy_getinfo(handle, CURLINFO_PRETRANSFER_TIME_T, &began);
    return connected == 0 && began == 0 && !ccurl_is_resolving(handle);
}

static inline bool ccurl_was_refused(CURL *handle) {
    long code = 0;
    curl_easy_getinfo(handle, CURLINFO_OS_ERRNO, &code);
    return code == ECONNREFUSED;
}

static inline long ccurl_status(CURL *handle) {
    long status = 0;
    curl_easy_getinfo(handle, CURLINFO_RESPONSE_CODE, &status);
    return status;
}

#endif
