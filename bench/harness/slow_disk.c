/*
 * bench/harness/slow_disk.c: a FUSE file system that shows a directory with the latency of a network disk.
 *
 *     slow_disk DIRECTORY MOUNT_POINT READ_US SYNC_US [FAULTS]
 *
 * The delay lies below the system calls, so it reaches every way of reading, io_uring too. Any number of requests can be
 * under way. The kernel caches no data of the mount. A sync only waits: the directory stands for the device.
 * It runs until SIGTERM. The file FAULTS holds a Faults, which a test may change at any time.
 */
#define FUSE_USE_VERSION 31
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fuse.h>
#include <fuse_lowlevel.h>
#include <linux/fuse.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum { WAITING_MAX = 16384, REQUEST_BYTES = 128, IDLE_US = 100000, US_PER_SECOND = 1000000 };

typedef struct Faults {
    _Atomic int64_t more_read_us, more_sync_us;
    _Atomic int64_t is_full; /* It takes no write at all, as a full copy-on-write file system. */
    _Atomic int64_t is_hung; /* It answers no request of any kind. */
} Faults;

static const Faults NO_FAULTS;
static const Faults *faults = &NO_FAULTS;

/* ---- files: the working directory, passed through ---- */

static const char *below(const char *path)
{
    return path[1] != '\0' ? path + 1 : ".";
}

static int result(ssize_t returned)
{
    return returned < 0 ? -errno : (int)returned;
}

static void *on_init(struct fuse_conn_info *connection, struct fuse_config *config)
{
    connection->want &= ~(unsigned)(FUSE_CAP_SPLICE_READ | FUSE_CAP_AUTO_INVAL_DATA);
    connection->max_background = connection->congestion_threshold = WAITING_MAX / 2;
    config->direct_io = config->use_ino = config->hard_remove = config->nullpath_ok = 1;
    config->entry_timeout = config->attr_timeout = 3600;
    return NULL;
}

static int on_getattr(const char *path, struct stat *out, struct fuse_file_info *file)
{
    return result(file != NULL ? fstat((int)file->fh, out) : lstat(below(path), out));
}

static int on_create(const char *path, mode_t mode, struct fuse_file_info *file)
{
    const int fd = open(below(path), file->flags & ~(O_DIRECT | O_SYNC), mode);
    file->fh = (uint64_t)fd;
    return fd < 0 ? -errno : 0;
}

static int on_open(const char *path, struct fuse_file_info *file)
{
    return on_create(path, 0, file);
}

static int on_release(const char *path, struct fuse_file_info *file)
{
    (void)path;
    return result(close((int)file->fh));
}

static int on_read(const char *path, char *out, size_t bytes, off_t at, struct fuse_file_info *file)
{
    (void)path;
    return result(pread((int)file->fh, out, bytes, at));
}

static int on_write(const char *path, const char *data, size_t bytes, off_t at, struct fuse_file_info *file)
{
    (void)path;
    return faults->is_full ? -ENOSPC : result(pwrite((int)file->fh, data, bytes, at));
}

static int on_sync(const char *path, int only_data, struct fuse_file_info *file)
{
    (void)path, (void)only_data, (void)file;
    return 0;
}

static int on_truncate(const char *path, off_t bytes, struct fuse_file_info *file)
{
    return result(file != NULL ? ftruncate((int)file->fh, bytes) : truncate(below(path), bytes));
}

static int on_fallocate(const char *path, int mode, off_t at, off_t bytes, struct fuse_file_info *file)
{
    (void)path;
    return faults->is_full && !(mode & FALLOC_FL_PUNCH_HOLE) ? -ENOSPC
                                                             : result(fallocate((int)file->fh, mode, at, bytes));
}

static int on_readdir(const char *path, void *list, fuse_fill_dir_t add, off_t at, struct fuse_file_info *file,
                      enum fuse_readdir_flags flags)
{
    struct dirent **entries;
    const int n = scandirat((int)file->fh, ".", &entries, NULL, NULL);
    (void)path, (void)at, (void)flags;
    if (n < 0) {
        return -errno;
    }
    for (int i = 0; i < n; i++) {
        (void)add(list, entries[i]->d_name, NULL, 0, 0);
        free(entries[i]);
    }
    free(entries);
    return 0;
}

static int on_mkdir(const char *path, mode_t mode)
{
    return result(mkdir(below(path), mode));
}

static int on_remove(const char *path)
{
    return result(remove(below(path)));
}

static int on_rename(const char *from, const char *to, unsigned flags)
{
    return result(renameat2(AT_FDCWD, below(from), AT_FDCWD, below(to), flags));
}

static int on_statfs(const char *path, struct statvfs *out)
{
    (void)path;
    const int status = result(statvfs(".", out));
    if (faults->is_full) {
        out->f_bfree = out->f_bavail = 0;
    }
    return status;
}

static const struct fuse_operations OPERATIONS = {
    .init = on_init,
    .getattr = on_getattr,
    .create = on_create,
    .open = on_open,
    .opendir = on_open,
    .release = on_release,
    .releasedir = on_release,
    .read = on_read,
    .write = on_write,
    .fsync = on_sync,
    .fsyncdir = on_sync,
    .truncate = on_truncate,
    .fallocate = on_fallocate,
    .readdir = on_readdir,
    .mkdir = on_mkdir,
    .unlink = on_remove,
    .rmdir = on_remove,
    .rename = on_rename,
    .statfs = on_statfs,
};

/* ---- delays: the kernel's requests wait in a queue before libfuse sees them ---- */

typedef struct Request {
    int64_t due_us;
    size_t bytes;
    char message[REQUEST_BYTES];
} Request;

typedef struct Queue {
    int64_t delay_us;
    size_t n_served, n_added;
    Request requests[WAITING_MAX];
} Queue;

static int64_t now_us(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * US_PER_SECOND + now.tv_nsec / 1000;
}

static void delay(Queue *q, int64_t more_us, const struct fuse_buf *request)
{
    if (q->n_added - q->n_served == WAITING_MAX || request->size > REQUEST_BYTES) {
        (void)fputs("slow_disk: a request does not fit its queue\n", stderr);
        abort();
    }
    Request *r = &q->requests[q->n_added++ % WAITING_MAX];
    r->due_us = now_us() + q->delay_us + more_us;
    r->bytes = request->size;
    memcpy(r->message, request->mem, request->size);
}

/* Returns when the next request is due, but at most IDLE_US from now. */
static int64_t serve_due(struct fuse_session *session, Queue *q)
{
    const int64_t now = now_us();
    for (; q->n_served < q->n_added; q->n_served++) {
        Request *r = &q->requests[q->n_served % WAITING_MAX];
        if (r->due_us > now) {
            return r->due_us < now + IDLE_US ? r->due_us : now + IDLE_US;
        }
        fuse_session_process_buf(session, &(struct fuse_buf){.size = r->bytes, .mem = r->message});
    }
    return now + IDLE_US;
}

static void serve(struct fuse_session *session, Queue *reads, Queue *syncs)
{
    struct fuse_buf request = {0};
    struct pollfd device = {.fd = fuse_session_fd(session), .events = POLLIN};
    (void)fcntl(device.fd, F_SETFL, O_NONBLOCK);
    while (!fuse_session_exited(session)) {
        if (faults->is_hung) {
            (void)usleep(IDLE_US);
            continue;
        }
        const int64_t read_due = serve_due(session, reads), sync_due = serve_due(session, syncs);
        const int received = fuse_session_receive_buf(session, &request);
        if (received <= 0) {
            const int64_t left_us = (read_due < sync_due ? read_due : sync_due) - now_us();
            (void)ppoll(&device, 1, &(struct timespec){.tv_nsec = left_us > 0 ? left_us * 1000 : 0}, NULL);
            continue;
        }
        switch (((const struct fuse_in_header *)request.mem)->opcode) {
        case FUSE_READ: delay(reads, faults->more_read_us, &request); break;
        case FUSE_FSYNC:
        case FUSE_FSYNCDIR: delay(syncs, faults->more_sync_us, &request); break;
        default: fuse_session_process_buf(session, &request);
        }
    }
    free(request.mem);
}

static int map_faults(const char *path)
{
    const int fd = open(path, O_RDONLY);
    if (fd < 0) {
        return -1;
    }
    faults = mmap(NULL, sizeof *faults, PROT_READ, MAP_SHARED, fd, 0);
    (void)close(fd);
    return faults == MAP_FAILED ? -1 : 0;
}

int main(int argc, char **argv)
{
    static Queue reads, syncs;
    char for_all_users[] = "-oallow_other"; /* under root, PostgreSQL runs as another user */
    char *options[] = {argv[0], for_all_users};
    struct fuse_args args = FUSE_ARGS_INIT(geteuid() == 0 ? 2 : 1, options);
    if (argc < 5 || argc > 6 || (argc == 6 && map_faults(argv[5]) != 0) || chdir(argv[1]) != 0) {
        (void)fputs("usage: slow_disk DIRECTORY ABSOLUTE_MOUNT_POINT READ_US SYNC_US [FAULTS]\n", stderr);
        return 2;
    }
    reads.delay_us = strtol(argv[3], NULL, 10);
    syncs.delay_us = strtol(argv[4], NULL, 10);
    (void)prctl(PR_SET_PDEATHSIG, SIGTERM);
    struct fuse *fuse = fuse_new(&args, &OPERATIONS, sizeof OPERATIONS, NULL);
    if (fuse == NULL || fuse_set_signal_handlers(fuse_get_session(fuse)) != 0 || fuse_mount(fuse, argv[2]) != 0) {
        return 1;
    }
    serve(fuse_get_session(fuse), &reads, &syncs);
    fuse_unmount(fuse);
    fuse_destroy(fuse);
    return 0;
}
