// The client in C that test_kit.py commands.
#include <assert.h>
#include <inttypes.h>
#include <poll.h>
#include <rialto.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static rialto_client *client;
static rialto_event event = {.size = sizeof event};

static int64_t check(int64_t result) {
    if (result < 0) fprintf(stderr, "%s\n", rialto_error()), exit(1);
    return result;
}

static void await(int64_t urn, const char *letters, uint32_t wait_us) {
    check(urn);
    while (!check(rialto_poll(client, &event, wait_us)) || event.kind != RIALTO_REPORT || event.urn != urn || !strchr(letters, event.letter)) {}
}

static int64_t now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1000000000LL + time.tv_nsec;
}

static void state(const char *symbol) {
    rialto_position position = {.size = sizeof position};
    rialto_open_order orders[99];
    rialto_level levels[99];
    check(rialto_get_position(client, symbol, &position));
    printf("%" PRId64, position.shares);
    for (int64_t at = 0, count = check(rialto_get_orders(client, orders, sizeof *orders, 99)); at < count; at++)
        printf(" %c:%u:%u#%u", orders[at].side, orders[at].open, orders[at].price, orders[at].urn);
    for (const char *side = "BS"; *side; side++)
        for (int64_t at = 0, count = rialto_get_book(client, symbol, *side, levels, sizeof *levels, 99); at < count; at++)
            printf(" book%c:%" PRIu64 ":%u", *side, levels[at].shares, levels[at].price);
}

// What became of the messages of `churn`.
static struct { unsigned accepted, canceled, refused, answered; } tally;

static void count_event(uint32_t wait_us) {
    if (!check(rialto_poll(client, &event, wait_us))) return;
    tally.answered += event.kind == RIALTO_REPORT || event.kind == RIALTO_NOT_APPLIED;
    if (event.kind != RIALTO_REPORT) return;
    tally.accepted += event.letter == 'A', tally.canceled += event.letter == 'C', tally.refused += event.letter == 'J';
}

// Enters orders and then cancels each, as fast as the library takes them.
static void churn(rialto_order *order, unsigned count) {
    int64_t urn = 0;
    for (unsigned sent = 0; sent < count; sent++) {
        while ((urn = rialto_enter(client, order)) == RIALTO_WINDOW_FULL) count_event(100);
        check(urn);
    }
    while (tally.answered < count) count_event(1000);
    for (int64_t first = urn - count + 1, result; first <= urn; first++) {
        while ((result = rialto_cancel(client, first, 0)) == RIALTO_WINDOW_FULL) count_event(100);
        check(result);
    }
    while (tally.answered < 2 * count) count_event(1000);
}

// Sends immediate orders without waiting for their answers, until all have ended.
static void flood(rialto_order *order, unsigned count) {
    order->flags = RIALTO_MORE;
    for (unsigned sent = 0, canceled = 0; canceled < count;) {
        rialto_allowance it = {.size = sizeof it};
        for (check(rialto_get_allowance(client, &it)); it.orders > 0 && sent < count; it.orders--, sent++) check(rialto_enter(client, order));
        for (uint32_t wait_us = 1000; check(rialto_poll(client, &event, wait_us)); wait_us = 0) {
            assert(event.kind == RIALTO_REPORT && strchr("AC", event.letter));
            canceled += event.letter == 'C';
        }
    }
}

int main(int count, char **argument) {
    rialto_config config = {sizeof config, argument[1], argument[2], argument[3], .path = getenv("KIT_PATH")};
    if (count > 4) config.feed_a = argument[4], config.feed_b = argument[5], config.repair = argument[6];
    config.flags = RIALTO_PACKET_MAC | RIALTO_KEEP_ON_DISCONNECT | RIALTO_KEEP_UNSETTLED;
    config.snapshots = getenv("KIT_SNAPSHOTS");
    check(rialto_open(&config, &client));
    while (!check(rialto_poll(client, &event, 1000)) || event.kind != RIALTO_READY) {}
    char line[200], symbol[9];
    for (puts("ready"); fflush(stdout) == 0; puts("")) {
        while (poll(&(struct pollfd){.fd = 0, .events = POLLIN}, 1, 0) == 0) check(rialto_poll(client, &event, 5000));
        if (!fgets(line, sizeof line, stdin)) break;
        rialto_order o = {.size = sizeof o, .symbol = symbol, .side = 'B', .quantity = 1, .price = 100, .lifetime = RIALTO_IMMEDIATE};
        uint32_t a, b, c;
        if (sscanf(line, "order %8s %c %u %u %u %u %u %u %u %hhd", symbol, &o.side, &o.quantity, &o.price, &o.lifetime, &o.until, &o.peak, &o.stop, &o.flags, &o.self_match) == 10) {
            o.self_match_group = o.self_match ? "KT" : NULL;
            await(rialto_enter(client, &o), "AJ", 1000);
            printf("%u", event.letter == 'A' ? event.urn : 0);
        } else if (sscanf(line, "replace %u %u %u", &a, &b, &c) == 3) {
            await(rialto_replace(client, a, b, c), "U", 1000);
        } else if (sscanf(line, "cancel %u", &a) == 1) {
            check(rialto_cancel(client, a, 0));
            await(a, "C", 1000);
        } else if (sscanf(line, "opening %8s %u", symbol, &a) == 2) {
            check(rialto_set_opening(client, symbol, a));
        } else if (sscanf(line, "chase %8s", symbol) == 1) {
            o.quantity = 100, o.price = 100000, o.lifetime = RIALTO_DAY;
            await(rialto_enter(client, &o), "E", 1000);
            await(rialto_replace(client, event.urn, event.open, 100100), "U", 1000);
        } else if (sscanf(line, "symbols %8s", symbol) == 1) {
            rialto_symbol all[9];
            for (int64_t at = 0, known = rialto_get_symbols(client, all, sizeof *all, 9); at < known; at++)
                if (!strcmp(all[at].symbol, symbol)) printf("%u %c", all[at].lot, all[at].state);
        } else if (sscanf(line, "state %8s", symbol) == 1) {
            state(symbol);
        } else if (sscanf(line, "allowance %8s", symbol) == 1) {
            rialto_allowance it = {.size = sizeof it};
            check(rialto_get_allowance(client, &it));
            printf("%u %u %u %u %u", it.orders, it.rate, it.burst, it.wait_max_ms, it.is_limited);
        } else if (sscanf(line, "query %8s", symbol) == 1) {
            rialto_balance has = {.size = sizeof has};
            rialto_symbol_info info = {.size = sizeof info};
            check(rialto_query_balance(client, NULL, symbol)), check(rialto_query_symbol(client, symbol, 0));
            await(0, "F", 1000), check(rialto_event_balance(client, &has));
            assert(rialto_event_symbol_info(client, &info) == RIALTO_INVALID && !strcmp(event.symbol, symbol));
            await(0, "Y", 1000), check(rialto_event_symbol_info(client, &info));
            printf("%s %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64, has.account, has.cash, has.cash_held, has.shares, has.shares_held);
            printf(" %u %u %u %u %u %u", info.lot, info.price, info.tick, info.tick_from, info.price_min, info.price_max);
        } else if (sscanf(line, "churn %8s %u", symbol, &a) == 2) {
            o.lifetime = RIALTO_DAY;
            churn(&o, a);
            printf("%u %u %u", tally.accepted, tally.canceled, tally.refused);
        } else if (sscanf(line, "flood %8s %u", symbol, &a) == 2) {
            int64_t began = now();
            flood(&o, a);
            printf("%" PRId64, now() - began);
        } else if (sscanf(line, "bench %8s %u %u", symbol, &a, &b) == 3) {
            for (int64_t due = now() + b; a-- > 0; due += b) {
                while (now() < due) check(rialto_poll(client, &event, 0));
                await(rialto_enter(client, &o), "A", 0);
                printf("%" PRId64 " ", now() - due);
            }
        }
    }
    return (int)check(rialto_close(client));
}
