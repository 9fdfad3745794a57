/* Registers behind a line protocol, for findings.py. Each macro in an #ifdef plants a defect. */
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <unistd.h>

enum { KEYS = 256 };

static long values[KEYS];
static int directory;

static void require(int is_ok) {
    if (!is_ok) {
        perror("error");
        exit(1);
    }
}

static int write_file(const char *path) {
    int file = open(path, O_WRONLY | O_CREAT | O_TRUNC, 0644);
    int is_ok = write(file, values, sizeof values) == sizeof values && fsync(file) == 0;
    close(file);
    return is_ok;
}

static void save(void) {
#ifdef IN_PLACE
    int is_ok = write_file(FILE_NAME);
#else
    int is_ok = write_file(FILE_NAME ".new") && rename(FILE_NAME ".new", FILE_NAME) == 0;
#endif

#ifndef UNSYNCED_RENAME
    is_ok = is_ok && fsync(directory) == 0;
#endif
#ifndef IGNORES_ERRORS
    require(is_ok);
#endif
}

static void load(void) {
    directory = open(".", O_RDONLY);
    require(fsync(directory) == 0);

#ifdef STALE_TEMPORARY
    errno = EEXIST;
    require(access(FILE_NAME ".new", F_OK) != 0);
#endif

    int file = open(FILE_NAME, O_RDONLY);
    require(file < 0 ? errno == ENOENT : read(file, values, sizeof values) >= 0);
    close(file);
}

static void serve(FILE *peer) {
    char line[80];
    long key, value;
    if (!fgets(line, sizeof line, peer) || !strchr(line, '\n')) return;

    if (sscanf(line, "set %ld %ld", &key, &value) == 2) {
        values[key % KEYS] = value;
#ifdef ANSWERS_EARLY
        dprintf(fileno(peer), "OK\n");
        shutdown(fileno(peer), SHUT_WR);
        save();
#else
        save();
        dprintf(fileno(peer), "OK\n");
#endif
    } else if (sscanf(line, "get %ld", &key) == 1) {
        dprintf(fileno(peer), values[key % KEYS] ? "%ld\n" : "none\n", values[key % KEYS]);
    }
}

int main(void) {
    signal(SIGPIPE, SIG_IGN);
    usleep(START_MS * 1000);
    load();

    int listener = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(7000)};
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    require(bind(listener, (struct sockaddr *)&address, sizeof address) == 0 && listen(listener, 64) == 0);

    for (;;) {
        FILE *peer = fdopen(accept(listener, NULL, NULL), "r");
        if (!peer) continue;

        setsockopt(fileno(peer), SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){.tv_sec = 1}, sizeof(struct timeval));
        serve(peer);
        fclose(peer);
    }
}
