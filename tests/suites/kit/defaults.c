// What librialto does with zeroed flags, and with their opposites. For the practice venue. It prints a line when the test is to act.
#include <assert.h>
#include <rialto.h>
#include <stdio.h>
#include <string.h>

static rialto_event event = {.size = sizeof event};
static rialto_order buy = {.size = sizeof buy, .side = 'B', .symbol = "ALPH", .quantity = 1, .price = 90000};
static rialto_config config = {.size = sizeof config, .gateways = "127.0.0.1:9001", .user = "ALFA01", .dead_time_ms = 1000,
                               .key = "0101010101010101010101010101010101010101010101010101010101010101",
                               .feed_a = "239.192.0.1:9101", .feed_b = "239.192.0.2:9102", .repair = "127.0.0.1:9103"};

static void await(rialto_client *client, uint32_t kind, char letter) {
    do assert(rialto_poll(client, &event, 60000000) == 1);
    while (event.kind != kind || event.letter != letter);
}

static rialto_client *log_in(uint64_t flags) {
    rialto_client *client;
    config.flags = flags;
    assert(rialto_open(&config, &client) == 0);
    await(client, RIALTO_READY, 0);
    return client;
}

// The orders that are open after a login with these flags has entered one, and has ended.
static int64_t left_by(uint64_t flags) {
    rialto_client *client = log_in(flags);
    assert(rialto_is_settled(client) == 1 && rialto_enter(client, &buy) > 0 && rialto_is_settled(client) == 0);
    assert(rialto_close(client) == 0);
    client = log_in(0);
    int64_t count = rialto_get_orders(client, NULL, sizeof(rialto_open_order), 0);
    assert(rialto_close(client) == 0);
    return count;
}

// Sends an order to a venue that is down. Returns the client when it has noticed that.
static rialto_client *after_an_outage(uint64_t flags, int64_t *urn) {
    rialto_client *client = log_in(flags);
    puts("kill"), fflush(stdout);
    await(client, RIALTO_DISCONNECTED, 0);
    *urn = rialto_enter(client, &buy);
    puts("start"), fflush(stdout);
    return client;
}

int main(void) {
    rialto_client *client;
    config.flags = RIALTO_CANCEL_ON_DISCONNECT | RIALTO_KEEP_ON_DISCONNECT;
    assert(rialto_open(&config, &client) == RIALTO_INVALID && strstr(rialto_error(), "only one of RIALTO_CANCEL_ON"));
    config.flags = RIALTO_DROP_UNSETTLED | RIALTO_KEEP_UNSETTLED;
    assert(rialto_open(&config, &client) == RIALTO_INVALID && strstr(rialto_error(), "only one of RIALTO_KEEP_UNSETTLED"));
    assert(left_by(0) == 0 && left_by(RIALTO_CANCEL_ON_DISCONNECT) == 0 && left_by(RIALTO_KEEP_ON_DISCONNECT) == 1);

    client = log_in(0);
    rialto_position position = {.size = sizeof position};
    while (rialto_get_symbols(client, NULL, sizeof(rialto_symbol), 0) <= 0) assert(rialto_poll(client, &event, 1000) >= 0);
    assert(rialto_get_position(client, "NOPE", &position) == RIALTO_INVALID && strstr(rialto_error(), "no symbol NOPE"));
    assert(rialto_get_position(client, "BETA", &position) == 0 && !position.is_opening_set);
    assert(rialto_set_opening(client, "BETA", 7) == 0 && rialto_get_position(client, "BETA", &position) == 0);
    assert(position.shares == 7 && position.opening == 7 && position.is_opening_set);
    rialto_level level;
    assert(rialto_enter(client, &buy) > 0);
    while (!rialto_is_settled(client) || rialto_get_book(client, "ALPH", 'B', &level, sizeof level, 1) != 1) rialto_poll(client, &event, 1000);
    assert(rialto_get_book_of_others(client, "ALPH", 'B', &level, sizeof level, 1) == 0);
    assert(rialto_close(client) == 0);

    int64_t urn;
    client = after_an_outage(0, &urn);
    assert(urn == RIALTO_NOT_READY);
    await(client, RIALTO_READY, 0);
    assert(rialto_close(client) == 0);
    client = after_an_outage(RIALTO_KEEP_UNSETTLED, &urn);
    assert(urn > 0);
    await(client, RIALTO_REPORT, 'A');
    assert(event.urn == urn);
    return rialto_close(client);
}
