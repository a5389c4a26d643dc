/*
 * types/extensions/postgis/library/plugin/worker_main.cc: the program rustdb-geos, which computes large inputs for the
 * plug-in.
 *
 * It begins as the launcher, which forks a worker for each socket that arrives on its standard input (workers.hh). A
 * worker answers requests (operations.hh). A second thread ends it when the socket is closed, so nothing depends on
 * what GEOS does meanwhile.
 */
#include <fcntl.h>
#include <malloc.h>
#include <poll.h>
#include <pthread.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <utility>
#include <tuple>

#include "types/extensions/postgis/library/plugin/arguments.hh"
#include "types/extensions/postgis/library/plugin/operations.hh"

namespace
{

constexpr size_t STACK_BYTES = 8 << 20, SIGNAL_STACK_BYTES = 64 << 10;
/* A worker that has had more than HEAP_KEPT_BYTES gives its free memory back after this time without a request. */
constexpr int TRIM_AFTER_MS = 50;
constexpr int64_t HEAP_KEPT_BYTES = 1 << 20;
/* Blocks below this size are reused between requests, which saves their page faults. */
constexpr int HEAP_BLOCK_BYTES_MAX = 32 << 20;

/* Only the main thread of a worker uses these. */
Channel *channel;
int64_t used_bytes, peak_bytes, allowed_bytes;
bool is_computing; /* no message is half sent or half received, so the worker may send a Reply */
char last_error[SPATIAL_MESSAGE_BYTES];
bool has_failed;
uintptr_t stack_top;
GEOSGeometry *prepared_base;
const GEOSPreparedGeometry *prepared;

/* ---- memory ---- */

/* The plug-in ends the worker if it cannot grant the bytes. */
void reserve(size_t bytes)
{
    const int64_t needed_bytes = used_bytes + int64_t(std::min<size_t>(bytes, INT64_MAX / 4));
    if (is_computing && needed_bytes > allowed_bytes) {
        channel->put(Reply{Reply::NEEDS_MEMORY, needed_bytes});
        channel->flush();
        allowed_bytes = channel->get<int64_t>();
    }
    peak_bytes = std::max(peak_bytes, needed_bytes);
}

/* Includes the word that malloc keeps before the block. */
int64_t block_bytes(void *block)
{
    return block != nullptr ? int64_t(malloc_usable_size(block) + sizeof(size_t)) : 0;
}

void trim_if_idle()
{
    pollfd request = {channel->fd, POLLIN, 0};
    if (peak_bytes > used_bytes + HEAP_KEPT_BYTES && poll(&request, 1, TRIM_AFTER_MS) == 0) {
        malloc_trim(0);
        peak_bytes = used_bytes;
    }
}

/* ---- requests ---- */

void forget_prepared()
{
    GEOSPreparedGeom_destroy_r(channel->context, std::exchange(prepared, nullptr));
    GEOSGeom_destroy_r(channel->context, std::exchange(prepared_base, nullptr));
}

/* An argument for the time of one request. */
template <typename T> struct Argument {
    T value = {};
    void receive() { value = Value<T>::get(*channel); }
    void finish() { Value<T>::free(*channel, value); }
};

template <Output T> struct Argument<T> {
    using Target = std::remove_pointer_t<T>;
    Target target = {};
    T value = nullptr;
    void receive() { value = channel->get<bool>() ? &target : nullptr; }
    void finish()
    {
        if (value != nullptr) {
            Value<Target>::put(*channel, target);
            Value<Target>::free(*channel, target);
        }
    }
};

/* The geometry comes only with the first request that uses it. */
template <> struct Argument<const GEOSPreparedGeometry *> {
    const GEOSPreparedGeometry *value = nullptr;
    void receive()
    {
        if (GEOSGeometry *geometry = channel->get_geometry()) {
            prepared_base = geometry;
            prepared = GEOSPrepare_r(channel->context, geometry);
        }
        value = prepared != nullptr ? prepared : throw Channel::Stopped();
    }
    void finish() {}
};

template <typename Result, typename... Types> void answer(Result (*compute)(GEOSContextHandle_t, Types...))
{
    std::tuple<Argument<Types>...> arguments;
    std::apply([](auto &...each) { (each.receive(), ...); }, arguments);
    is_computing = true;
    reserve(0);
    const Result result =
        std::apply([&](auto &...each) { return compute(channel->context, each.value...); }, arguments);
    is_computing = false;
    channel->put(Reply{Reply::DONE, used_bytes});
    Value<Result>::put(*channel, result);
    Value<Result>::free(*channel, result);
    std::apply([](auto &...each) { (each.finish(), ...); }, arguments);
    /* GEOS also loses blocks to exceptions that it hides. An empty message makes the plug-in end this worker. */
    const bool has_lost_blocks = prepared == nullptr && used_bytes > HEAP_KEPT_BYTES / 4;
    channel->put_text(has_failed ? last_error : has_lost_blocks ? "" : nullptr);
    channel->flush();
}

void answer_request()
{
    const auto request = channel->get<Request>();
    allowed_bytes = request.allowed_bytes;
    switch (request.operation) {
#define CASE(name)                                                                                                     \
    case Operation::name: return answer(here::name);
        SPATIAL_OPERATIONS(CASE)
#undef CASE
    case Operation::FORGET: return forget_prepared();
    }
}

/* ---- the life of a worker ---- */

void report_crash(int number, siginfo_t *info, void *)
{
    const bool is_on_stack =
        number == SIGSEGV && info->si_code > 0 && stack_top - uintptr_t(info->si_addr) < 2 * STACK_BYTES;
    const Reply reply = {is_on_stack ? Reply::OUT_OF_STACK : Reply::CRASHED, number};
    if (is_computing) {
        send(channel->fd, &reply, sizeof reply, MSG_NOSIGNAL);
    }
    _exit(EXIT_FAILURE);
}

void catch_crashes()
{
    static char signal_stack[SIGNAL_STACK_BYTES];
    const stack_t stack = {signal_stack, 0, sizeof signal_stack};
    sigaltstack(&stack, nullptr);
    struct sigaction action = {};
    action.sa_sigaction = report_crash;
    action.sa_flags = SA_SIGINFO | SA_ONSTACK;
    for (const int number : {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT, SIGTRAP}) {
        sigaction(number, &action, nullptr);
    }
}

void *exit_when_closed(void *)
{
    pollfd closed = {channel->fd, POLLRDHUP, 0};
    while (poll(&closed, 1, -1) <= 0) {
    }
    _exit(EXIT_SUCCESS);
}

void greet(int socket, int failure)
{
    const Greeting greeting = {protocol_hash(), failure};
    send(socket, &greeting, sizeof greeting, MSG_NOSIGNAL);
}

/* If the machine runs out of memory, the kernel should end a worker and not the server. */
void offer_to_oom_killer()
{
    if (FILE *score = fopen("/proc/self/oom_score_adj", "we")) {
        fputs("1000", score);
        fclose(score);
    }
}

void note_error(const char *message, void *)
{
    has_failed = true;
    snprintf(last_error, sizeof last_error, "%s", message);
}

[[noreturn]] void run_worker(int socket)
try {
    channel = new Channel(socket);
    channel->context = GEOS_init_r();
    GEOSContext_setErrorMessageHandler_r(channel->context, note_error, nullptr);
    catch_crashes();
    offer_to_oom_killer();
    pthread_t watcher = {};
    const int failure = pthread_create(&watcher, nullptr, exit_when_closed, nullptr);
    greet(socket, failure);
    if (failure != 0) {
        _exit(EXIT_FAILURE);
    }
    for (used_bytes = 0;; trim_if_idle()) {
        answer_request();
    }
} catch (...) {
    _exit(EXIT_FAILURE);
}

/* ---- the launcher ---- */

/* Returns the next socket from the plug-in, or -1 if the plug-in's process has ended. */
int receive_socket()
{
    char byte = 0;
    int socket = -1;
    iovec content = {&byte, sizeof byte};
    alignas(cmsghdr) char control[CMSG_SPACE(sizeof socket)];
    msghdr message = {};
    message.msg_iov = &content;
    message.msg_iovlen = 1;
    message.msg_control = control;
    message.msg_controllen = sizeof control;
    if (TEMP_FAILURE_RETRY(recvmsg(STDIN_FILENO, &message, 0)) > 0 && CMSG_FIRSTHDR(&message) != nullptr) {
        memcpy(&socket, CMSG_DATA(CMSG_FIRSTHDR(&message)), sizeof socket);
    }
    return socket;
}

/* Sets what the workers inherit. */
void set_up_process()
{
    /* No socket may get the number of a stream to which a library could print. */
    for (int fd = STDOUT_FILENO; fd <= STDERR_FILENO; fd++) {
        if (open("/dev/null", O_WRONLY) < 0) {
            open("/", O_PATH);
        }
    }
    std::ignore = chdir("/");
    /* The kernel reaps the workers. A service manager signals all processes, but the server finishes its statements. */
    for (const int number : {SIGCHLD, SIGTERM, SIGINT, SIGHUP}) {
        signal(number, SIG_IGN);
    }
    rlimit stack = {};
    getrlimit(RLIMIT_STACK, &stack);
    stack.rlim_cur = std::min<rlim_t>(STACK_BYTES, stack.rlim_max);
    setrlimit(RLIMIT_STACK, &stack);
    mallopt(M_MMAP_THRESHOLD, HEAP_BLOCK_BYTES_MAX);
    mallopt(M_TRIM_THRESHOLD, HEAP_BLOCK_BYTES_MAX);
}

} // namespace

/* The other forms of new and delete call these. */
void *operator new(size_t bytes)
{
    reserve(bytes);
    void *block = malloc(std::max<size_t>(bytes, 1));
    used_bytes += block_bytes(block);
    return block != nullptr ? block : throw std::bad_alloc();
}

void operator delete(void *block) noexcept
{
    used_bytes -= block_bytes(block);
    free(block);
}

void operator delete(void *block, size_t) noexcept
{
    operator delete(block);
}

int main()
{
    int type = 0;
    socklen_t size = sizeof type;
    if (getsockopt(STDIN_FILENO, SOL_SOCKET, SO_TYPE, &type, &size) != 0 || type != SOCK_SEQPACKET) {
        fputs("rustdb-geos is started by RustDB, to compute large geometries\n", stderr);
        return EXIT_FAILURE;
    }
    stack_top = uintptr_t(__builtin_frame_address(0));
    set_up_process();
    for (int socket; (socket = receive_socket()) >= 0; close(socket)) {
        const pid_t worker = fork();
        if (worker == 0) {
            close(STDIN_FILENO);
            run_worker(socket);
        }
        if (worker < 0) {
            greet(socket, errno);
        }
    }
    return EXIT_SUCCESS;
}
