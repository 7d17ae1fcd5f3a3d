// A first order in C. docs/connect.md shows it.

#include <rialto.h>
#include <stdio.h>

int main(void) {
    rialto_config config = {.size = sizeof config, .gateways = "127.0.0.1:9001", .user = "ALFA01",
                            .key = "0101010101010101010101010101010101010101010101010101010101010101"};
    rialto_order order = {.size = sizeof order, .side = 'B', .symbol = "ALPH", .quantity = 10,
                          .price = 100500, .lifetime = RIALTO_IMMEDIATE};
    rialto_event event = {.size = sizeof event};
    rialto_client *client;
    int64_t urn = rialto_open(&config, &client), done = 0;
    while (urn >= 0 && !done && rialto_poll(client, &event, 5000000) > 0) {
        char line[200];
        rialto_event_text(client, line, sizeof line);
        if (event.kind == RIALTO_READY && urn == 0) urn = rialto_enter(client, &order);
        else if (event.kind != RIALTO_REPORT || (urn > 0 && event.urn == urn)) puts(line);
        done = urn > 0 && event.urn == urn && event.open == 0;
    }
    if (!done) fprintf(stderr, "%s\n", urn < 0 ? rialto_error() : "no answer for 5 s");
    return rialto_close(client) < 0 || !done;
}
