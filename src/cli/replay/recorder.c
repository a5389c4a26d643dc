/*
 * cli/replay/recorder.c: writes a recording. Sessions append to a queue in memory, which one thread writes out.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/replay/recording.h"
#include "os/thread.h"

enum { WRITE_PAUSE_US = 20 * 1000, FINISH_WAIT_US = 5 * SECOND_US };
static const char TOO_SLOW[] = "the disk is too slow";

/* `mutex` guards queue, n_requests and is_finished. Nobody holds it during I/O. */
struct Recorder {
    int fd;
    OsThread *writer;
    Mutex mutex;
    StrBuf queue, writing;
    uint64_t n_requests;
    bool is_finished;
    _Atomic bool is_written;
    const char *_Atomic failure;
};

void recorder_stop(Recorder *r, const char *static_reason)
{
    ASSERT(static_reason != NULL);
    const char *none = NULL;
    (void)atomic_compare_exchange_strong(&r->failure, &none, static_reason);
}

const char *recorder_failure(Recorder *r)
{
    return atomic_load(&r->failure);
}

static bool write_all(int fd, Str bytes)
{
    while (bytes.len > 0) {
        const ssize_t n = write(fd, bytes.p, bytes.len);
        if (n < 0 && errno != EINTR) {
            return false;
        }
        bytes = str_after(bytes, n > 0 ? (size_t)n : 0);
    }
    return true;
}

static void write_queue(void *arg)
{
    Recorder *r = arg;
    bool is_well = true;
    for (bool is_last = false; is_well && !is_last;) {
        os_sleep_us(WRITE_PAUSE_US);
        strbuf_reset(&r->writing);
        mutex_lock(&r->mutex);
        const StrBuf taken = r->queue;
        r->queue = r->writing;
        is_last = r->is_finished;
        mutex_unlock(&r->mutex);
        r->writing = taken;
        is_well = write_all(r->fd, strbuf_str(&taken));
    }
    if (!is_well || (fsync(r->fd) != 0 && errno != EINVAL)) {
        recorder_stop(r, strerror(errno));
    }
    atomic_store(&r->is_written, true);
}

/*
 * Creates a new file, or opens an existing pipe or device, and returns its descriptor or -1. A pipe without a reader is
 * an error, since waiting for one could not be interrupted.
 */
static int create_file(const char *path)
{
    struct stat s;
    if (stat(path, &s) != 0 || !(S_ISFIFO(s.st_mode) || S_ISCHR(s.st_mode))) {
        return open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    }
    const int fd = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd >= 0) {
        (void)fcntl(fd, F_SETFL, 0);
    }
    return fd;
}

Status recorder_open(const char *path, Budget *budget, Error *err, Recorder **out_recorder)
{
    const uint32_t version = RECORDING_VERSION;
    const int fd = create_file(path);
    if (fd < 0) {
        return err_set(err, ST_IO_ERROR, "could not create \"%s\": %s", path, strerror(errno));
    }
    Recorder *r = *out_recorder = mem_alloc0(budget, sizeof *r);
    if (r == NULL) {
        close(fd);
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    r->fd = fd;
    mutex_init(&r->mutex, RANK_LOG);
    strbuf_init(&r->queue, budget);
    strbuf_init(&r->writing, budget);
    strbuf_puts(&r->queue, RECORDING_MAGIC);
    strbuf_append(&r->queue, &version, sizeof version);
    return os_thread_start("recorder", write_queue, r, err, &r->writer);
}

void recorder_add(Recorder *r, const Traffic *t)
{
    ASSERT(t->data.len <= TRAFFIC_BYTES_MAX && t->keys.len <= 8 * REPLY_VALUES_MAX);
    const TrafficHead head = traffic_head(t);
    mutex_lock(&r->mutex);
    if (r->queue.len > TRAFFIC_BYTES_MAX) {
        recorder_stop(r, TOO_SLOW);
    }
    if (recorder_failure(r) == NULL && !r->is_finished) {
        strbuf_append(&r->queue, &head, sizeof head);
        strbuf_append(&r->queue, t->data.p, t->data.len);
        strbuf_append(&r->queue, t->keys.p, t->keys.len);
        r->n_requests += t->kind == TRAFFIC_REQUEST && (t->flags & TRAFFIC_CONTINUES) == 0;
    }
    if (r->queue.failed) {
        recorder_stop(r, "out of memory");
    }
    r->is_finished |= t->kind == TRAFFIC_END;
    mutex_unlock(&r->mutex);
}

uint64_t recorder_finish(Recorder *r)
{
    recorder_add(r, &(Traffic){.kind = TRAFFIC_END});
    for (int64_t waited = 0; !atomic_load(&r->is_written) && waited < FINISH_WAIT_US; waited += WRITE_PAUSE_US) {
        os_sleep_us(WRITE_PAUSE_US);
    }
    if (!atomic_load(&r->is_written)) {
        recorder_stop(r, TOO_SLOW);
    }
    return r->n_requests;
}
