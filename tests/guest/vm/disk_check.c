/* SPDX-License-Identifier: MIT
 *
 * disk_check.c: a guest of a few kilobytes, which writes, flushes and verifies its virtio disk
 * for ever. It is a 32-bit multiboot program, so that it starts and migrates quickly without KVM.
 *
 * Block 0 holds the number of completed rounds. Round r writes the serials 8r to 8r + 7 at once,
 * flushes, writes block 0, and flushes again. Serial s goes to slot s % SLOTS, and determines every
 * word of its block. Each round also reads block 0 and eight earlier slots, and compares them.
 *
 * The serial port gets "start R" at boot, "round R" when R rounds are flushed, and "WRONG S" or
 * "ERROR S" before the guest halts. migration_test.py has the same layout.
 *
 * Source: OASIS, Virtual I/O Device 1.1, sections 2.6, 4.1.4.8 (the legacy interface) and 5.2.
 */
#include <stdbool.h>
#include <stdint.h>

#define WORDS  1024u /* of a block */
#define SLOTS  4096u
#define STRIDE 32u /* sectors between slots, so that a qcow2 image keeps allocating clusters */
#define BATCH  8u
#define RECENT 8u   /* rounds that are verified at boot */
#define QUEUE  256u /* the size of QEMU's ring */

#define SERIAL_PORT 0x3f8u
#define DISK_BAR    0x80002010u /* PCI slot 4, BAR 0 */
#define DISK_CMD    0x80002004u

enum { READ = 0, WRITE = 1, FLUSH = 4 };
enum { CHAINED = 1, DEVICE_WRITES = 2 };

static volatile struct {
    struct {
        uint64_t address;
        uint32_t length;
        uint16_t flags, next;
    } descriptors[QUEUE];
    uint16_t flags, offered, ring[QUEUE];
    _Alignas(4096) uint16_t used_flags;
    uint16_t used;
    uint32_t used_ring[2 * QUEUE];
} queue;

static volatile struct {
    uint32_t type, reserved;
    uint64_t sector;
    uint8_t status;
} requests[BATCH];

static _Alignas(4096) volatile uint32_t blocks[BATCH][WORDS];
static uint16_t disk;
static uint32_t pending;

/* The multiboot header, the entry, and a timer interrupt that only ends `hlt`. */
__asm__(".text\n.align 4\n.long 0x1badb002, 0, -0x1badb002\n"
        ".globl _start\n_start: mov $stack_top, %esp\n lgdt gdt_pointer\n ljmp $8, $run\n"
        "tick: push %eax\n mov $0x20, %al\n out %al, $0x20\n pop %eax\n iret\n"
        ".data\ngdt: .quad 0, 0x00cf9a000000ffff\ngdt_pointer: .word 15\n.long gdt\n"
        ".bss\n.skip 16384\nstack_top:\n.text\n");
void tick(void);
void run(void);

static void out8(uint32_t port, uint32_t value)
{
    __asm__ volatile("outb %0, %1" : : "a"((uint8_t)value), "Nd"((uint16_t)port));
}

static void out16(uint32_t port, uint32_t value)
{
    __asm__ volatile("outw %0, %1" : : "a"((uint16_t)value), "Nd"((uint16_t)port));
}

static void out32(uint32_t port, uint32_t value)
{
    __asm__ volatile("outl %0, %1" : : "a"(value), "Nd"((uint16_t)port));
}

static uint32_t in32(uint32_t port)
{
    uint32_t value;
    __asm__ volatile("inl %1, %0" : "=a"(value) : "Nd"((uint16_t)port));
    return value;
}

static void say(const char *word, uint32_t number)
{
    uint32_t unit = 1;
    while (*word)
        out8(SERIAL_PORT, (uint8_t)*word++);
    while (number / unit >= 10)
        unit *= 10;
    for (; unit; unit /= 10)
        out8(SERIAL_PORT, '0' + number / unit % 10);
    out8(SERIAL_PORT, '\n');
}

static void halt(const char *word, uint32_t number)
{
    say(word, number);
    for (;;)
        __asm__ volatile("cli; hlt");
}

/* 250 interrupts a second, at the vector 8 that the BIOS has set. */
static void start_timer(void)
{
    static uint64_t table[16];
    uint64_t handler = (uintptr_t)tick;
    for (uint32_t i = 0; i < 16; i++)
        table[i] = (handler & 0xffff) | 8u << 16 | UINT64_C(0x8e) << 40 | (handler >> 16) << 48;
    const uint16_t pointer[] = {sizeof table - 1, (uint16_t)(uintptr_t)table,
                                (uint16_t)((uintptr_t)table >> 16)};
    __asm__ volatile("lidt %0" : : "m"(pointer) : "memory");
    out8(0x21, 0xfe);
    out8(0xa1, 0xff);
    out8(0x43, 0x34);
    out8(0x40, 4773 & 0xff);
    out8(0x40, 4773 >> 8);
}

static void start_disk(void)
{
    out32(0xcf8, DISK_CMD);
    out16(0xcfc, 0x405); /* ports and DMA, no interrupts */
    out32(0xcf8, DISK_BAR);
    disk = in32(0xcfc) & 0xfffc;
    out8(disk + 18u, 0);       /* reset */
    out8(disk + 18u, 3);       /* a driver is here */
    out32(disk + 4u, 1u << 9); /* it flushes, so writes need not */
    out16(disk + 14u, 0);
    out32(disk + 8u, (uintptr_t)&queue >> 12);
    out8(disk + 18u, 7);
}

static void describe(uint32_t at, volatile void *memory, uint32_t length, uint32_t flags)
{
    queue.descriptors[at].address = (uintptr_t)memory;
    queue.descriptors[at].length = length;
    queue.descriptors[at].flags = (uint16_t)flags;
    queue.descriptors[at].next = (uint16_t)(at + 1);
}

/* The nth request since `complete` uses blocks[n]. */
static void submit(uint32_t type, uint32_t sector)
{
    uint32_t n = pending++, at = 3 * n;
    requests[n].type = type;
    requests[n].sector = sector;
    requests[n].status = 0xff;
    describe(at++, &requests[n], 16, CHAINED);
    if (type != FLUSH)
        describe(at++, blocks[n], sizeof blocks[n], CHAINED | (type == READ ? DEVICE_WRITES : 0));
    describe(at, &requests[n].status, 1, DEVICE_WRITES);
    queue.ring[queue.offered % QUEUE] = (uint16_t)(3 * n);
    queue.offered++;
}

static void complete(void)
{
    out16(disk + 16u, 0);
    while (queue.used != queue.offered)
        __asm__ volatile("sti; hlt; cli");
    for (; pending; pending--)
        if (requests[pending - 1].status != 0)
            halt("ERROR ", (uint32_t)requests[pending - 1].sector);
}

static void flush(void)
{
    complete();
    submit(FLUSH, 0);
    complete();
}

static uint32_t sector_of(uint32_t serial)
{
    return (1 + serial % SLOTS) * STRIDE;
}

static uint32_t word_of(uint32_t serial, uint32_t at)
{
    return (serial + 1) * 2654435761u + at;
}

static void verify(const uint32_t serials[BATCH])
{
    for (uint32_t n = 0; n < BATCH; n++)
        submit(READ, sector_of(serials[n]));
    complete();
    for (uint32_t n = 0; n < BATCH; n++)
        for (uint32_t at = 0; at < WORDS; at++)
            if (blocks[n][at] != word_of(serials[n], at))
                halt("WRONG ", serials[n]);
}

static uint32_t read_rounds(void)
{
    submit(READ, 0);
    complete();
    return blocks[0][0];
}

static void write_round(uint32_t round)
{
    for (uint32_t n = 0; n < BATCH; n++) {
        for (uint32_t at = 0; at < WORDS; at++)
            blocks[n][at] = word_of(round * BATCH + n, at);
        submit(WRITE, sector_of(round * BATCH + n));
    }
    flush();
    blocks[0][0] = round + 1;
    submit(WRITE, 0);
    flush();
    say("round ", round + 1);
}

void run(void)
{
    uint32_t serials[BATCH], random = 1;
    start_timer();
    start_disk();
    uint32_t rounds = read_rounds();
    say("start ", rounds);
    for (uint32_t round = rounds > RECENT ? rounds - RECENT : 0; round < rounds; round++) {
        for (uint32_t n = 0; n < BATCH; n++)
            serials[n] = round * BATCH + n;
        verify(serials);
    }
    for (;;) {
        write_round(rounds++);
        uint32_t written = rounds * BATCH, kept = written < SLOTS ? written : SLOTS;
        for (uint32_t n = 0; n < BATCH; n++) {
            random = random * 1664525 + 1013904223;
            serials[n] = written - 1 - (random >> 8) % (n % 2 ? kept : BATCH);
        }
        verify(serials);
        if (read_rounds() != rounds)
            halt("WRONG ", 0);
    }
}
