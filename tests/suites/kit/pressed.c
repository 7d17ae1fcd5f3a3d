// A C engine that is slow, and then one whose reports are dropped. For the practice venue. It prints a line when the test is to act.
#include <assert.h>
#include <rialto.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static rialto_event event = {.size = sizeof event};

static void await(rialto_client *client, uint32_t kind, char letter) {
    do assert(rialto_poll(client, &event, 60000000) == 1 && event.kind != RIALTO_DISCONNECTED);
    while (event.kind != kind || event.letter != letter);
}

int main(void) {
    rialto_config config = {.size = sizeof config, .gateways = "127.0.0.1:9001", .user = "ALFA01", .window = 3,
                            .key = "0101010101010101010101010101010101010101010101010101010101010101",
                            .dead_time_ms = 2000, .repeat_previous = 2};
    rialto_order buy = {.size = sizeof buy, .side = 'B', .symbol = "ALPH", .quantity = 1, .price = 100000, .flags = RIALTO_MORE};
    rialto_position position = {.size = sizeof position};
    rialto_client *client;
    assert(rialto_open(&config, &client) == RIALTO_INVALID && strstr(rialto_error(), "window 3"));
    config.window = 128;
    assert(rialto_open(&config, &client) == 0);
    assert(rialto_check_position(client, "ALPH") == RIALTO_NOT_READY && rialto_get_position(client, "ALPH", &position) == 0);
    await(client, RIALTO_READY, 0);

    // 128 reports wait together, and the engine needs two session timeouts for them.
    for (int order = 0; order < 128; order++) assert(rialto_enter(client, &buy) > 0);
    assert(rialto_enter(client, &buy) == RIALTO_WINDOW_FULL);
    assert(rialto_poll(client, &event, 0) == 0 || event.letter == 'A');
    usleep(300000);
    while (event.urn != 128) await(client, RIALTO_REPORT, 'A'), usleep(32000);

    puts("quoted"), fflush(stdout);
    await(client, RIALTO_REPORTS_MISSING, 0);
    assert(rialto_get_position(client, "ALPH", &position) == RIALTO_NOT_READY && strstr(rialto_error(), "reports are missing"));
    puts("blind"), fflush(stdout);
    await(client, RIALTO_REPORTS_COMPLETE, 0);
    assert(rialto_check_position(client, "ALPH") == 0 && rialto_get_position(client, "ALPH", &position) == 0);
    printf("%ld\n", (long)position.shares), fflush(stdout);

    // The day ends without the reports of a further execution.
    await(client, RIALTO_REPORTS_MISSING, 0);
    puts("blind"), fflush(stdout);
    while (event.kind != RIALTO_REPORTS_COMPLETE) assert(rialto_poll(client, &event, 60000000) == 1);
    assert(rialto_get_position(client, "ALPH", &position) == RIALTO_NOT_READY && strstr(rialto_error(), "an earlier day"));
    assert(rialto_set_opening(client, "ALPH", 110) == 0 && rialto_get_position(client, "ALPH", &position) == 0);
    return rialto_close(client);
}
