// belay-rbd: the few operations on a Ceph image that the node needs to exclude earlier writers. See README.md.

#define _GNU_SOURCE
#include <errno.h>
#include <inttypes.h>
#include <rados/librados.h>
#include <rbd/librbd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WRITER_ATTRIBUTE "belay.writer"
#define LOCK_NAME "rbd_lock"

enum { MAX_CLIENTS = 256, TEXT_SIZE = 16 * 1024, BLOCKLIST_SECONDS = 7 * 24 * 3600 };

static rados_t cluster;
static rados_ioctx_t pool;
static rbd_image_t image;
static char header[300];

static int require(int result, const char *step) {
    if (result >= 0) return result;
    printf("error %s %d %s\n", step, -result, strerror(-result));
    fflush(stdout);
    _Exit(1);
}

static void connect_to_pool(char **arguments) {
    require(rados_create(&cluster, arguments[1]), "configuration");
    require(rados_conf_read_file(cluster, arguments[0]), "configuration");
    require(rados_conf_set(cluster, "keyring", arguments[2]), "configuration");
    static const char *const timeouts[] = {"client_mount_timeout", "rados_mon_op_timeout", "rados_osd_op_timeout"};
    for (size_t i = 0; i < sizeof timeouts / sizeof *timeouts; i++) rados_conf_set(cluster, timeouts[i], arguments[3]);
    rados_conf_set(cluster, "admin_socket", "");
    rados_conf_set(cluster, "log_file", "");
    rados_conf_set(cluster, "log_to_stderr", "false");
    rados_conf_set(cluster, "err_to_stderr", "false");
    require(rados_connect(cluster), "connect");
    require(rados_ioctx_create(cluster, arguments[4], &pool), "pool");
    rados_ioctx_set_namespace(pool, arguments[5]);
}

// A read-only client does not register as a watcher, so a check never looks like a writer.
static void open_image(const char *name) {
    char id[256];
    require(rbd_open_read_only(pool, name, &image, NULL), "image");
    require(rbd_get_id(image, id, sizeof id), "image");
    snprintf(header, sizeof header, "rbd_header.%s", id);
}

static void for_each_lock(void (*action)(const char *client, const char *cookie, const char *address)) {
    static char tag[TEXT_SIZE], clients[TEXT_SIZE], cookies[TEXT_SIZE], addresses[TEXT_SIZE];
    size_t sizes[] = {TEXT_SIZE, TEXT_SIZE, TEXT_SIZE, TEXT_SIZE};
    int exclusive;
    int count = require(rbd_list_lockers(image, &exclusive, tag, sizes, clients, sizes + 1, cookies, sizes + 2,
                                         addresses, sizes + 3), "locks");
    const char *client = clients, *cookie = cookies, *address = addresses;
    for (int i = 0; i < count; i++) {
        action(client, cookie, address);
        client += strlen(client) + 1;
        cookie += strlen(cookie) + 1;
        address += strlen(address) + 1;
    }
}

static void print_lock(const char *client, const char *cookie, const char *address) {
    (void)client;
    printf("%s %s\n", strncmp(cookie, "auto ", 5) ? "manual-lock" : "owner", address);
}

static void print_status(void) {
    static rbd_image_watcher_t watchers[MAX_CLIENTS];
    static char writer[TEXT_SIZE];
    uint64_t size, features;
    size_t count = MAX_CLIENTS;
    require(rbd_get_size(image, &size), "image");
    require(rbd_get_features(image, &features), "image");
    printf("size %" PRIu64 "\n", size);
    if (features & RBD_FEATURE_EXCLUSIVE_LOCK) puts("feature exclusive-lock");
    for_each_lock(print_lock);
    require(rbd_watchers_list(image, watchers, &count), "watchers");
    for (size_t i = 0; i < count; i++) printf("watcher %s\n", watchers[i].addr);
    // Read last: a client that is recorded meanwhile must not pass for an unrecorded one.
    int length = rados_getxattr(pool, header, WRITER_ATTRIBUTE, writer, sizeof writer - 1);
    if (length != -ENODATA) printf("writer %.*s\n", require(length, "writer"), writer);
}

static const char *evicted;

static void break_lock(const char *client, const char *cookie, const char *address) {
    if (strcmp(address, evicted) != 0) return;
    int result = rados_break_lock(pool, header, LOCK_NAME, client, cookie);
    if (result != -ENOENT) require(result, "unlock");
}

// Returns once this client has the map with the new entry. Every client that connects later has it too, and an OSD
// serves such a client only after it has that map itself.
static void evict(char *address) {
    require(rados_blocklist_add(cluster, address, BLOCKLIST_SECONDS), "blocklist");
    require(rados_wait_for_latest_osdmap(cluster), "blocklist");
    evicted = address;
    for_each_lock(break_lock);
}

static void create_image(const char *name, uint64_t size) {
    rbd_image_options_t options;
    rbd_image_options_create(&options);
    rbd_image_options_set_uint64(options, RBD_IMAGE_OPTION_FEATURES_SET, RBD_FEATURE_EXCLUSIVE_LOCK);
    require(rbd_create4(pool, name, size, options), "create");
}

int main(int count, char **arguments) {
    const char *command = count > 8 ? arguments[8] : "";
    if (!*command) {
        fputs("usage: belay-rbd CONFIG USER KEYRING SECONDS POOL NAMESPACE IMAGE\n"
              "                 (status | record TEXT | evict ADDRESS | create BYTES | remove)\n", stderr);
        return 2;
    }
    connect_to_pool(arguments + 1);
    if (!strcmp(command, "create") && count == 10) {
        create_image(arguments[7], strtoull(arguments[9], NULL, 10));
    } else if (!strcmp(command, "remove")) {
        require(rbd_remove(pool, arguments[7]), "remove");
    } else {
        open_image(arguments[7]);
        if (!strcmp(command, "status")) print_status();
        else if (!strcmp(command, "evict") && count == 10) evict(arguments[9]);
        else if (!strcmp(command, "record") && count == 10)
            require(rados_setxattr(pool, header, WRITER_ATTRIBUTE, arguments[9], strlen(arguments[9])), "record");
        else require(-EINVAL, "command");
    }
    // An orderly shutdown of Ceph's threads would only delay a failover.
    fflush(stdout);
    _Exit(0);
}
