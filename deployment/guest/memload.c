// A memory workload for the test guest. README.md describes its commands.
#define _GNU_SOURCE
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

enum {
  PAGE_BYTES = 4096,
  PAGE_WORDS = PAGE_BYTES / sizeof(uint64_t),
  PAGES_PER_MIB = (1 << 20) / PAGE_BYTES,
  SLICE_MILLIS = 10,
};

static uint64_t *memory;
// The XOR of all words of the memory. One value is enough, and it dirties no further pages.
static uint64_t checksum;
static uint64_t random_state = 0x9e3779b97f4a7c15;
static size_t page_count, pages_per_slice, words_per_write, pages_written;

static int64_t now_millis(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return (int64_t)time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

// Overwrites words with incompressible data. The loop is short, because the guest is emulated.
static void randomize(uint64_t *words, size_t count) {
  uint64_t value = random_state, difference = 0;
#pragma GCC unroll 8
  for (size_t i = 0; i < count; i++) {
    value = value * 0xd1342543de82ef95 + 1;
    difference ^= words[i] ^ value;
    words[i] = value;
  }
  random_state = value;
  checksum ^= difference;
}

// Visits the pages in turn, so that every write dirties a page that has been clean for longest.
static void write_slice(void) {
  size_t positions = PAGE_WORDS / words_per_write;
  for (size_t i = 0; i < pages_per_slice; i++, pages_written++) {
    size_t offset = (random_state >> 48) % positions * words_per_write;
    randomize(memory + pages_written % page_count * PAGE_WORDS + offset, words_per_write);
  }
}

static int is_intact(void) {
  uint64_t actual = 0;
  for (size_t i = 0; i < page_count * PAGE_WORDS; i++) actual ^= memory[i];
  return actual == checksum;
}

static void answer(const char *command) {
  size_t megabytes, bytes;
  if (sscanf(command, "write %zu %zu", &megabytes, &bytes) == 2 && bytes >= 8 && bytes <= PAGE_BYTES) {
    pages_per_slice = megabytes * 1000 * SLICE_MILLIS / PAGE_BYTES;
    words_per_write = bytes / sizeof(uint64_t);
    puts("ok");
  } else if (strcmp(command, "count\n") == 0) {
    printf("%zu\n", pages_written);
  } else if (strcmp(command, "check\n") == 0) {
    puts(is_intact() ? "ok" : "damaged");
  } else {
    puts("error: unknown command");
  }
}

int main(int argc, char **argv) {
  page_count = argc == 2 ? strtoul(argv[1], NULL, 10) * PAGES_PER_MIB : 0;
  if (page_count == 0) {
    puts("usage: memload MIB");
    return 2;
  }
  memory = mmap(NULL, page_count * PAGE_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  // At the lowest priority, the workload does not delay the replies that a benchmark measures.
  if (memory == MAP_FAILED || setpriority(PRIO_PROCESS, 0, 19) != 0) {
    perror("memload");
    return 1;
  }
  madvise(memory, page_count * PAGE_BYTES, MADV_HUGEPAGE);
  // poll() cannot see what a buffer has read ahead.
  setvbuf(stdin, NULL, _IONBF, 0);
  setvbuf(stdout, NULL, _IOLBF, 0);
  randomize(memory, page_count * PAGE_WORDS);
  puts("ok");

  struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
  int64_t next_slice = 0;
  for (;;) {
    int64_t wait = next_slice - now_millis();
    if (poll(&input, 1, pages_per_slice == 0 ? -1 : wait > 0 ? (int)wait : 0) > 0) {
      char command[80];
      if (!fgets(command, sizeof command, stdin)) return 0;
      answer(command);
    } else {
      // Missed slices are dropped: a guest that is paused or throttled does less work.
      int64_t now = now_millis();
      next_slice = (now - next_slice >= SLICE_MILLIS ? now : next_slice) + SLICE_MILLIS;
      write_slice();
    }
  }
}
