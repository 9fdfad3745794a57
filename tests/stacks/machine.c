// Questions about the simulated machine. The first argument chooses one, and the exit code is 0 if the answer is right.
#define _GNU_SOURCE
#include <assert.h>
#include <cpuid.h>
#include <dlfcn.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>
#include <x86intrin.h>

#define MILLISECOND 1000000L

static volatile long turn;

static long read_clock(clockid_t clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    assert(time.tv_nsec < 1000 * MILLISECOND);
    return time.tv_sec * 1000 * MILLISECOND + time.tv_nsec;
}

static long now(void) { return read_clock(CLOCK_MONOTONIC); }

static void readings(void) {
    for (clockid_t clock = CLOCK_REALTIME; clock <= CLOCK_MONOTONIC_RAW; clock++) {
        long first = read_clock(clock);
        long step = read_clock(clock) - first;
        assert(step > 1000 && step < 2000);
    }

    // The vDSO, the system call and the counter tell one time, also across pauses and a full second.
    usleep(1000000 - now() / 1000 % 1000000 - 1000);
    for (int round = 0; round < 1000; round++) {
        struct timespec asked;
        struct timeval coarse;
        long first = now();
        syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &asked);
        long second = asked.tv_sec * 1000 * MILLISECOND + asked.tv_nsec;
        long third = __rdtsc();
        assert(first < second && second < third && third < now());

        long wall = read_clock(CLOCK_REALTIME);
        gettimeofday(&coarse, NULL);
        long micros = coarse.tv_sec * 1000000 + coarse.tv_usec;
        assert(wall / 1000 < micros && micros < read_clock(CLOCK_REALTIME) / 1000 && coarse.tv_sec <= time(NULL));
    }
}

static long after_readings(void) {
    for (int count = 0; count < 100; count++) now();
    return now();
}

static void timeouts(void) {
    long began = after_readings();
    poll(NULL, 0, 2);
    assert(now() - began >= 2 * MILLISECOND);

    long due = after_readings() + 2 * MILLISECOND;
    struct timespec until = {due / (1000 * MILLISECOND), due % (1000 * MILLISECOND)};
    clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, NULL);
    assert(now() >= due && now() < due + 10000);
}

// Collectors of entropy read the counter this way, and need it to jitter.
static void counter(void) {
    long began = now();
    long last = __rdtsc(), last_step = 0, repeats = 0;
    for (int count = 0; count < 10000; count++) {
        long step = __rdtsc() - last;
        repeats += step == last_step;
        last += step;
        last_step = step;
    }
    assert(repeats < 200 && now() - began < 10 * MILLISECOND);
}

static void *take_turns(void *first) {
    for (long own = (long)first; own < 2000; own += 2) {
        while (turn != own) sched_yield();
        if (own % 100 == 0) usleep(21000);
        turn++;
    }
    return NULL;
}

static void handover(void) {
    pthread_t other;
    long began = now();
    pthread_create(&other, NULL, take_turns, (void *)1);
    take_turns(0);
    pthread_join(other, NULL);
    assert(now() - began < (20 * 21 + 10) * MILLISECOND);
}

static void *spin_in_turns(void *first) {
    for (long own = (long)first; own < 30; own += 2) {
        while (turn != own) {}
        turn++;
    }
    return NULL;
}

static void spin_handover(void) {
    pthread_t other;
    long began = now();
    pthread_create(&other, NULL, spin_in_turns, (void *)1);
    spin_in_turns(0);
    pthread_join(other, NULL);
    assert(now() - began < 3 * MILLISECOND);
}

static void naps(void) {
    for (int count = 0; count < 200; count++) usleep(10);
}

static void work_until_deadline(void) {
    for (long end = now() + 1000 * MILLISECOND; now() < end;) {
        for (volatile long work = 0; work < 1000000; work++) {}
    }
}

static void ring(int signal) { turn = signal; }

static void late_spin(void) {
    signal(SIGALRM, ring);
    ualarm(5000, 0);
    for (volatile long work = 0; work < 150000000; work++) {}
    while (!turn) {}
}

static void vdso(void) {
    void *library = dlopen("linux-vdso.so.1", RTLD_LAZY | RTLD_NOLOAD);
    time_t (*vdso_time)(time_t *) = dlvsym(library, "__vdso_time", "LINUX_2.6");
    struct timespec resolution;
    assert(vdso_time(NULL) == syscall(SYS_time, NULL));
    assert(clock_getres(CLOCK_MONOTONIC, &resolution) == 0 && resolution.tv_nsec == 1 && sched_getcpu() == 0);
    assert(!dlsym(library, "__vdso_getrandom") && !dlsym(library, "__vdso_sgx_enter_enclave"));
}

static void processor(void) {
    unsigned a, b, c, d;
    __cpuid(1, a, b, c, d);
    assert(b >> 24 == 0 && !(c & bit_RDRND));
    __cpuid_count(7, 0, a, b, c, d);
    assert(!(b & (bit_RDSEED | bit_AVX512F | bit_RTM)) && !(c & bit_RDPID));
    assert(__builtin_cpu_is("haswell") && sysconf(_SC_LEVEL3_CACHE_SIZE) == 8 << 20);
}

// The bytes that differ come after those that a trace shows, and a second before any event differs.
__attribute__((target("rdrnd"))) static void real_randomness(void) {
    unsigned long long words[20] = {0};
    while (!_rdrand64_step(&words[19])) {}
    writev(fileno(tmpfile()), &(struct iovec){words, sizeof words}, 1);
    sleep(1);
    printf("%llu\n", words[19]);
}

static void busy_wait(void) {
    for (long end = now() + 200 * MILLISECOND; now() < end;) {}
}

static void yields(void) {
    for (int count = 0; count < 1000; count++) sched_yield();
}

static void forks(void) {
    signal(SIGCHLD, SIG_IGN);
    for (int count = 0; count < 600; count++) {
        if (vfork() == 0) _exit(0);
    }
}

int main(int count, char **arguments) {
#define QUESTION(name) if (strcmp(arguments[count - 1], #name) == 0) return name(), 0
    QUESTION(readings);
    QUESTION(timeouts);
    QUESTION(counter);
    QUESTION(handover);
    QUESTION(spin_handover);
    QUESTION(naps);
    QUESTION(work_until_deadline);
    QUESTION(late_spin);
    QUESTION(vdso);
    QUESTION(processor);
    QUESTION(real_randomness);
    QUESTION(busy_wait);
    QUESTION(yields);
    QUESTION(forks);
    return 2;
}
