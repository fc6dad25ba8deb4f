/* SPDX-License-Identifier: MIT
 *
 * echo_init.c: process 1 of a minimal Linux guest. It loads the modules that its arguments name,
 * serves TCP echo on port 7 by way of its disk, and runs a shell on the console.
 */
#include <err.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

static void echo(int peer, int disk)
{
    static char data[65536];
    for (ssize_t len; (len = read(peer, data, sizeof data)) > 0;)
        if (pwrite(disk, data, (size_t)len, 0) != len || fsync(disk) != 0 ||
            write(peer, data, (size_t)len) != len)
            err(1, "echo");
}

static void serve(void)
{
    const struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(7)};
    int listener = socket(AF_INET, SOCK_STREAM, 0), disk = open("/dev/vda", O_RDWR);
    if (disk < 0 || bind(listener, (const struct sockaddr *)&address, sizeof address) != 0 ||
        listen(listener, 8) != 0)
        err(1, "serve");
    puts("serving");
    for (;;) {
        int peer = accept(listener, NULL, NULL);
        if (fork() == 0) {
            echo(peer, disk);
            _exit(0);
        }
        close(peer);
    }
}

int main(int count, char **words)
{
    for (int i = 1; i < count; i++)
        if (syscall(SYS_finit_module, open(words[i], O_RDONLY | O_CLOEXEC), "", 0) != 0)
            err(1, "%s", words[i]);
    if (mount("none", "/dev", "devtmpfs", 0, NULL) != 0)
        err(1, "/dev");
    if (fork() == 0)
        serve();
    execl("/bin/sh", "sh", NULL);
    err(1, "sh");
}
