// What librialto does after a fork, with a lost login, and with the structures of an earlier release. For the practice venue.
#include <assert.h>
#include <rialto.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

static rialto_event event = {.size = sizeof event};
static rialto_config config = {.size = sizeof config, .gateways = "127.0.0.1:9001", .user = "ALFA01",
                               .key = "0101010101010101010101010101010101010101010101010101010101010101"};

static void await(rialto_client *client, uint32_t kind, char letter) {
    do assert(rialto_poll(client, &event, 60000000) == 1);
    while (event.kind != kind || event.letter != letter);
}

static void child_passes(void) {
    int status;
    assert(wait(&status) > 0 && status == 0);
}

int main(void) {
    rialto_client *client, *other;
    rialto_order stop = {.size = sizeof stop, .side = 'S', .symbol = "ALPH", .account = "A001", .quantity = 9, .price = 49000,
                         .stop = 50000, .lifetime = RIALTO_SECONDS, .until = 600};

    // A daemon opens its client before it forks. The process that polls first has it.
    assert(rialto_open(&config, &client) == 0);
    if (fork() != 0) return child_passes(), 0;
    await(client, RIALTO_READY, 0);
    assert(rialto_enter(client, &stop) == 1);
    await(client, RIALTO_REPORT, 'A');

    if (fork() == 0) {
        assert(rialto_enter(client, &stop) == RIALTO_NOT_READY && strstr(rialto_error(), "parent process"));
        assert(rialto_poll(client, &event, 0) == RIALTO_NOT_READY);
        return rialto_close(client);
    }
    child_passes();
    assert(rialto_reprice(client, 1, 48000) == 2);
    await(client, RIALTO_REPORT, 'U');

    assert(rialto_open(&config, &other) == 0);
    await(other, RIALTO_READY, 0);
    rialto_open_order open;
    assert(rialto_get_orders(other, &open, sizeof open, 1) == 1);
    assert(open.open == 9 && open.price == 48000 && open.stop == 50000 && !strcmp(open.account, "A001"));
    assert(open.lifetime == RIALTO_SECONDS && open.until == 600);
    memset(&open, 0, sizeof open);
    assert(rialto_get_orders(other, &open, offsetof(rialto_open_order, account), 1) == RIALTO_INVALID && open.open == 0);

    await(client, RIALTO_DISPLACED, 0);
    assert(rialto_cancel_all(client, NULL) == RIALTO_NOT_READY);
    assert(rialto_login(client) == 0);
    await(client, RIALTO_READY, 0);
    await(other, RIALTO_DISPLACED, 0);

    // 10 and 60 shares execute at once. The list has both, so 30 is what stays open.
    rialto_order sell = {.size = sizeof sell, .side = 'S', .symbol = "BETA", .quantity = 10, .price = 100000, .flags = RIALTO_MORE};
    rialto_order buy = {.size = sizeof buy, .side = 'B', .symbol = "BETA", .quantity = 100, .price = 100000};
    assert(rialto_enter(client, &sell) > 0 && (sell.quantity = 60) && rialto_enter(client, &sell) > 0);
    int64_t urn = rialto_enter(client, &buy);
    do await(client, RIALTO_REPORT, 'E');
    while (event.urn != urn);
    rialto_open_order both[2];
    assert(event.open == 90 && rialto_get_orders(client, both, sizeof *both, 2) == 2 && both[1].open == 30);
    urn = rialto_replace(client, urn, both[1].open, 99000);
    await(client, RIALTO_REPORT, 'U');
    assert(event.open == 30);
    assert(rialto_cancel(client, urn, 20) > 0 && rialto_reprice(client, urn, 98000) == RIALTO_NOT_READY);

    assert(rialto_close(other) == 0 && rialto_close(client) == 0);
    puts("passed");
}
