/*
 * types/extensions/postgis/library/plugin/workers.cc: see workers.hh.
 */
#include "types/extensions/postgis/library/plugin/workers.hh"

#include <dlfcn.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <climits>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <mutex>
#include <set>
#include <vector>

#include "types/extensions/postgis/library/plugin/operations.hh"

/* glibc's other name for clone. The thread sanitizer takes a call of clone for a fork, with memory of its own. */
extern "C" int __clone(int (*run)(void *), void *stack, int flags, void *argument, ...); /* NOLINT: glibc's name */

namespace
{

constexpr size_t IDLE_MAX = 16, SPAWN_STACK_BYTES = 256 * 1024;
constexpr int START_ATTEMPTS = 2;
constexpr auto PAUSE_AFTER_FAILED_START = std::chrono::seconds(1);
constexpr char PROGRAM[] = "./rustdb-geos";

char folder[PATH_MAX];
char library_path[4 * PATH_MAX]; /* the only variable of the launcher's environment */
int (*keep_descriptor)(int fd);

/* The mutex guards all of it. It is never destroyed, because other threads may still work while the process exits. */
struct Pool {
    std::mutex mutex;
    int launcher = -1;          /* its socket */
    std::set<int> sockets;      /* of all workers */
    std::vector<Worker *> idle; /* the last was given back last */
} * pool;

/* ---- the launcher ---- */

struct SpawnSetup {
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    char owner[16]; /* the id of this process, for those who read a list of processes */
};

/* Runs in a short-lived process that shares this one's memory, and returns an errno as its exit status. */
int spawn_launcher(void *spawn_setup)
{
    auto *setup = static_cast<SpawnSetup *>(spawn_setup);
    char *const arguments[] = {const_cast<char *>(PROGRAM), setup->owner, nullptr};
    char *const environment[] = {library_path, nullptr};
    pid_t launcher = 0;
    return posix_spawn(&launcher, PROGRAM, &setup->actions, &setup->attributes, arguments, environment);
}

/*
 * Runs a function in a process that sends no SIGCHLD and that wait() does not see. Its children are orphans when it
 * ends. Returns its exit status, or an errno.
 */
int run_in_hidden_child(int (*run)(void *), void *argument)
{
    const auto stack = std::make_unique<char[]>(SPAWN_STACK_BYTES);
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before); /* No handler of the host may run in the child. */
    const pid_t child = __clone(run, stack.get() + SPAWN_STACK_BYTES, CLONE_VM | CLONE_VFORK, argument);
    int status = 0;
    const int failure = child < 0 || waitpid(child, &status, __WCLONE) < 0 ? errno : WEXITSTATUS(status);
    pthread_sigmask(SIG_SETMASK, &before, nullptr);
    return failure;
}

/* Starts the launcher with `socket` as its standard input. Returns an errno. */
int start_launcher(int socket)
{
    SpawnSetup setup = {};
    auto &[actions, attributes, owner] = setup;
    snprintf(owner, sizeof owner, "%d", getpid());
    sigset_t none, all;
    sigemptyset(&none);
    sigfillset(&all);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setsigdefault(&attributes, &all);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSID);
    posix_spawn_file_actions_init(&actions);
    /* The folder may be reachable only through a descriptor, so it is entered before they are closed. */
    const bool is_set_up = posix_spawn_file_actions_addchdir_np(&actions, folder) == 0 &&
                           posix_spawn_file_actions_adddup2(&actions, socket, STDIN_FILENO) == 0 &&
                           posix_spawn_file_actions_addclosefrom_np(&actions, STDOUT_FILENO) == 0;
    const int failure = is_set_up ? run_in_hidden_child(spawn_launcher, &setup) : ENOMEM;
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    return failure;
}

/* Makes a pair of sockets, of which the first may stay open. Returns an errno. */
int open_pair(int type, int out_ends[2])
{
    if (socketpair(AF_UNIX, type | SOCK_CLOEXEC, 0, out_ends) != 0) {
        return errno;
    }
    out_ends[0] = keep_descriptor(out_ends[0]);
    if (out_ends[0] < 0) {
        close(out_ends[1]);
        return EMFILE;
    }
    return 0;
}

int connect_launcher_locked()
{
    int ends[2];
    if (const int failure = open_pair(SOCK_SEQPACKET, ends)) {
        return failure;
    }
    const int failure = start_launcher(ends[1]);
    close(ends[1]);
    if (failure == 0) {
        pool->launcher = ends[0];
    } else {
        close(ends[0]);
    }
    return failure;
}

void drop_launcher_locked()
{
    if (pool->launcher >= 0) {
        close(pool->launcher);
    }
    pool->launcher = -1;
}

/* Has the launcher fork a worker that serves `socket`. Returns an errno. */
int send_to_launcher_locked(int socket)
{
    char byte = 0;
    iovec content = {&byte, sizeof byte};
    alignas(cmsghdr) char control[CMSG_SPACE(sizeof socket)] = {};
    msghdr message = {};
    message.msg_iov = &content;
    message.msg_iovlen = 1;
    message.msg_control = control;
    message.msg_controllen = sizeof control;
    cmsghdr *rights = CMSG_FIRSTHDR(&message);
    rights->cmsg_len = CMSG_LEN(sizeof socket);
    rights->cmsg_level = SOL_SOCKET;
    rights->cmsg_type = SCM_RIGHTS;
    memcpy(CMSG_DATA(rights), &socket, sizeof socket);
    return sendmsg(pool->launcher, &message, MSG_DONTWAIT | MSG_NOSIGNAL) < 0 ? errno : 0;
}

/* ---- new workers ---- */

bool is_shortage(int error_number)
{
    return error_number == EAGAIN || error_number == ENOMEM || error_number == ENOBUFS || error_number == EMFILE ||
           error_number == ENFILE || error_number == ETOOMANYREFS;
}

/* Asks the launcher for a worker, and gives its socket. Returns an errno. */
int request_worker(int *out_socket)
{
    const std::lock_guard lock(pool->mutex);
    int ends[2];
    int failure = pool->launcher < 0 ? connect_launcher_locked() : 0;
    if (failure != 0 || (failure = open_pair(SOCK_STREAM, ends)) != 0) {
        return failure;
    }
    failure = send_to_launcher_locked(ends[1]);
    close(ends[1]);
    if (failure == 0) {
        pool->sockets.insert(ends[0]);
        *out_socket = ends[0];
        return 0;
    }
    close(ends[0]);
    if (!is_shortage(failure)) {
        drop_launcher_locked();
    }
    return failure;
}

/* Returns none if the launcher has ended, cannot be started, or has another version. */
workers::Lease try_new_worker(GeosMeter &meter)
try {
    int socket = -1;
    if (const int failure = request_worker(&socket)) {
        return is_shortage(failure) ? throw workers::NotStarted{failure} : nullptr;
    }
    workers::Lease worker(new Worker(socket));
    worker->channel.meter = &meter;
    const auto greeting = worker->channel.get<Greeting>();
    if (greeting.protocol != protocol_hash()) {
        return nullptr;
    }
    return greeting.failure != 0 ? throw workers::NotStarted{int(greeting.failure)} : std::move(worker);
} catch (const Channel::Broken &) {
    const std::lock_guard lock(pool->mutex);
    drop_launcher_locked();
    return nullptr;
}

/* Returns none if the program cannot be run. It is then not tried for a while, since that costs more than most calls. */
workers::Lease new_worker(GeosMeter &meter)
{
    using Clock = std::chrono::steady_clock;
    static std::atomic<Clock::time_point> next_attempt;
    if (Clock::now() < next_attempt.load()) {
        return nullptr;
    }
    for (int i = 0; i < START_ATTEMPTS; i++) {
        if (workers::Lease worker = try_new_worker(meter)) {
            return worker;
        }
    }
    next_attempt = Clock::now() + PAUSE_AFTER_FAILED_START;
    return nullptr;
}

/* ---- idle workers ---- */

workers::Lease take_idle(const void *prepared)
{
    const std::lock_guard lock(pool->mutex);
    const auto found = std::ranges::find(pool->idle.rbegin(), pool->idle.rend(), prepared, &Worker::prepared);
    if (found == pool->idle.rend()) {
        return nullptr;
    }
    Worker *worker = *found;
    pool->idle.erase(std::next(found).base());
    return workers::Lease(worker);
}

/* An idle worker sends nothing, so any event means that somebody has killed it. */
bool has_ended(const Worker &idle)
{
    pollfd state = {idle.channel.fd, POLLIN, 0};
    return poll(&state, 1, 0) > 0;
}

/* Returns none if no such worker is idle and alive. */
workers::Lease take_living(const void *prepared)
{
    workers::Lease worker = take_idle(prepared);
    while (worker && has_ended(*worker)) {
        worker = take_idle(prepared);
    }
    return worker;
}

/* Returns the worker that has been idle longest, if the pool could not keep one more. */
workers::Lease take_oldest_of_full_pool()
{
    const std::lock_guard lock(pool->mutex);
    if (pool->sockets.size() < IDLE_MAX || pool->idle.empty()) {
        return nullptr;
    }
    Worker *worker = pool->idle.front();
    pool->idle.erase(pool->idle.begin());
    return workers::Lease(worker);
}

/* Takes a worker away from another prepared geometry. Otherwise rows that alternate between many would each fork one. */
workers::Lease take_over()
{
    workers::Lease worker = take_oldest_of_full_pool();
    if (!worker || has_ended(*worker)) {
        return nullptr;
    }
    worker->channel.put(Request{Operation::FORGET, 0}); /* It is sent with the next request. */
    worker->prepared = nullptr;
    return worker;
}

/* A child of the host's fork() must neither use this process's workers nor keep them alive. */
void disown_workers_locked()
{
    drop_launcher_locked();
    std::ranges::for_each(pool->sockets, close);
    pool->sockets.clear();
    std::ranges::for_each(pool->idle, std::default_delete<Worker>());
    pool->idle.clear();
    pool->mutex.unlock();
}

void copy_folder(const char *path, char out_folder[PATH_MAX])
{
    const char *slash = strrchr(path, '/');
    snprintf(out_folder, PATH_MAX, "%.*s", slash != nullptr ? int(slash - path) : 0, path);
}

} // namespace

void workers::End::operator()(Worker *worker) const
{
    shutdown(worker->channel.fd, SHUT_RDWR); /* A process that is being spawned may have a copy of the descriptor. */
    const std::lock_guard lock(pool->mutex);
    pool->sockets.erase(worker->channel.fd);
    close(worker->channel.fd);
    delete worker;
}

void workers::start(const SpatialHost &host)
{
    /* The launcher must load the GEOS of this process, which another library of the host may have brought. */
    char geos_folder[PATH_MAX];
    Dl_info geos = {};
    copy_folder(dladdr((void *)GEOS_init_r, &geos) != 0 ? geos.dli_fname : "", geos_folder);
    const char *inherited = secure_getenv("LD_LIBRARY_PATH");
    snprintf(library_path, sizeof library_path, "LD_LIBRARY_PATH=%s:.:%s", geos_folder,
             inherited != nullptr ? inherited : "");
    copy_folder(host.plugin_path, folder);
    keep_descriptor = host.keep_descriptor;
    pool = new Pool;
    pool->idle.reserve(IDLE_MAX);
    pthread_atfork([] { pool->mutex.lock(); }, [] { pool->mutex.unlock(); }, disown_workers_locked);
}

workers::Lease workers::borrow(GEOSContextHandle_t context, GeosMeter &meter, const void *prepared)
{
    Lease worker = take_living(prepared);
    if (!worker && prepared != nullptr) {
        worker = take_living(nullptr);
    }
    if (!worker) {
        worker = take_over();
    }
    if (!worker) {
        worker = new_worker(meter);
    }
    if (worker) {
        worker->channel.context = context;
        worker->channel.meter = &meter;
    }
    return worker;
}

void workers::give_back(Lease worker)
{
    worker->channel.meter = nullptr;
    Lease oldest; /* It is ended after the mutex is free. */
    const std::lock_guard lock(pool->mutex);
    if (pool->idle.size() == IDLE_MAX) {
        oldest.reset(pool->idle.front());
        pool->idle.erase(pool->idle.begin());
    }
    pool->idle.push_back(worker.release());
}

void workers::forget(const void *prepared)
try {
    if (Lease worker = take_idle(prepared)) {
        worker->channel.put(Request{Operation::FORGET, 0});
        worker->channel.flush(); /* The socket is empty, so this does not wait. */
        worker->prepared = nullptr;
        give_back(std::move(worker));
    }
} catch (const Channel::Broken &) {
    /* The worker has ended, and the geometry with it. */
}
