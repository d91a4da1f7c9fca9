// Reads the files below /mnt for the host, one request at a time. It follows no link, and opens only regular files and
// directories. Paths and names are hexadecimal, so that they can hold any byte.
//
//   stat 0 0 PATH             one entry
//   list CURSOR COUNT PATH    up to COUNT entries after CURSOR, which is 0 at first
//   read OFFSET COUNT PATH    up to COUNT bytes, or the target of a link
//
// The answer is the line "<errno> <length>", and that many bytes. An entry is the line
// "<st_mode> <size> <mtime> <cursor> <name> <detail>", with the mode 0 if it cannot be examined. The detail is the
// target of a link, or the file system of a volume, which /types holds as a link.

#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { ANSWER_BYTES = 2 << 20, NAME_BYTES = 1024, DETAIL_BYTES = 200, OPEN_DIRECTORIES = 16 };
enum { PAGE_BYTES = 4096, MOST_ENTRY_BYTES = 2 * (NAME_BYTES + DETAIL_BYTES) + 100 };

static _Alignas(PAGE_BYTES) char answer[ANSWER_BYTES];
static size_t length;
static int root, types;

static int open_beneath(const char *path, int flags) {
    struct open_how how = {.flags = flags | O_NOFOLLOW, .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS};
    return syscall(SYS_openat2, root, *path ? path : ".", &how, sizeof how);
}

static int examine(const char *path, struct stat *status) {
    int fd = open_beneath(path, O_PATH);
    if (fd < 0) return errno;
    int error = fstat(fd, status) == 0 ? 0 : errno;
    close(fd);
    return error;
}

static void add_text(const char *text) {
    answer[length++] = ' ';
    for (int i = 0; text[i] && i < NAME_BYTES; i++) length += sprintf(answer + length, "%02x", (unsigned char)text[i]);
}

static void add_entry(const struct stat *status, long long cursor, const char *name, const char *detail) {
    length += sprintf(answer + length, "%u %lld %lld %lld", status->st_mode, (long long)status->st_size,
                      (long long)status->st_mtime, cursor);
    add_text(name);
    add_text(detail);
    answer[length++] = '\n';
}

static int stat_path(const char *path) {
    struct stat status;
    int error = examine(path, &status);
    if (!error) add_entry(&status, 0, "", "");
    return error;
}

// Keeps one directory of each depth open, because ntfs-3g reads a whole directory each time that it is opened.
static DIR *open_directory(const char *path) {
    static struct { char path[PATH_MAX]; DIR *stream; } kept[OPEN_DIRECTORIES];
    int depth = 0;
    for (const char *at = path; *at; at++) depth += *at == '/';
    typeof(*kept) *slot = &kept[depth % OPEN_DIRECTORIES];
    if (slot->stream && !strcmp(slot->path, path)) return slot->stream;
    int fd = open_beneath(path, O_RDONLY | O_DIRECTORY);
    if (fd < 0) return NULL;
    if (slot->stream) closedir(slot->stream);
    strcpy(slot->path, path);
    return slot->stream = fdopendir(fd);
}

static int list(const char *path, long long cursor, size_t count) {
    DIR *stream = open_directory(path);
    if (!stream) return errno;
    seekdir(stream, cursor);
    while (count > 0 && length < ANSWER_BYTES - MOST_ENTRY_BYTES) {
        errno = 0;
        struct dirent *entry = readdir(stream);
        if (!entry) return errno;
        if (!strcmp(entry->d_name, ".") || !strcmp(entry->d_name, "..")) continue;
        struct stat status;
        if (strchr(entry->d_name, '/') || fstatat(dirfd(stream), entry->d_name, &status, AT_SYMLINK_NOFOLLOW) != 0)
            status = (struct stat){0};
        char detail[DETAIL_BYTES + 1] = "";
        if ((!*path || S_ISLNK(status.st_mode)) &&
            readlinkat(*path ? dirfd(stream) : types, entry->d_name, detail, DETAIL_BYTES) < 0)
            *detail = 0;
        add_entry(&status, entry->d_off, entry->d_name, detail);
        count--;
    }
    return 0;
}

static int read_file(const char *path, long long offset, size_t count) {
    struct stat status;
    int error = examine(path, &status);
    if (!error && S_ISLNK(status.st_mode)) {
        ssize_t bytes = readlinkat(root, path, answer, count < PATH_MAX ? count : PATH_MAX);
        length = bytes < 0 ? 0 : bytes;
        return bytes < 0 ? errno : 0;
    }
    if (error || !S_ISREG(status.st_mode)) return error ? error : EINVAL;
    int fd = open_beneath(path, O_RDONLY);
    if (fd < 0) return errno;
    if (count > ANSWER_BYTES) count = ANSWER_BYTES;
    // Direct I/O saves a copy, where the file system and the alignment allow it.
    ssize_t bytes = fcntl(fd, F_SETFL, O_DIRECT) == 0 ? pread(fd, answer, count, offset) : -1;
    if (bytes < 0 && fcntl(fd, F_SETFL, 0) == 0) bytes = pread(fd, answer, count, offset);
    error = bytes < 0 ? errno : 0;
    length = bytes < 0 ? 0 : bytes;
    close(fd);
    return error;
}

static int serve(const char *request) {
    char verb[5], path[PATH_MAX] = "";
    long long position;
    size_t count;
    int used;
    if (sscanf(request, "%4s %lld %zu %n", verb, &position, &count, &used) != 3) return EINVAL;
    for (int i = 0; sscanf(request + used + 2 * i, "%2hhx", path + i) == 1; i++)
        if (i == PATH_MAX - 1) return ENAMETOOLONG;
    if (!strcmp(verb, "list")) return list(path, position, count);
    return strcmp(verb, "read") ? stat_path(path) : read_file(path, position, count);
}

static void send_all(int port, const char *bytes, size_t count) {
    while (count > 0) {
        ssize_t sent = write(port, bytes, count);
        if (sent < 0) exit(1);
        bytes += sent, count -= sent;
    }
}

int main(int count, char **word) {
    root = open("/mnt", O_PATH);
    types = open("/types", O_PATH);
    int port = count == 2 ? open(word[1], O_RDWR) : -1;
    FILE *requests = port < 0 ? NULL : fdopen(port, "r");
    if (root < 0 || !requests) return perror("rescued"), 1;
    char *request = NULL, header[32];
    size_t size = 0;
    // The host sends nothing before this, because the kernel discards what arrives for a closed port.
    send_all(port, "0 0\n", 4);
    while (getline(&request, &size, requests) > 0) {
        length = 0;
        int error = serve(request);
        send_all(port, header, sprintf(header, "%d %zu\n", error, error ? 0 : length));
        send_all(port, answer, error ? 0 : length);
    }
    return 1;
}
