// sheet FILE ACCOUNT: logs in with a member's sheet, offers 2,000 BETA for an instant, and prints what happens.

#include <rialto.h>
#include <stdio.h>

int main(int count, char **words) {
    if (count != 3) return 2;
    rialto_config config = {.size = sizeof config, .sheet = words[1]};
    rialto_order order = {.size = sizeof order, .side = 'S', .symbol = "BETA", .account = words[2],
                          .quantity = 2000, .price = 250000, .lifetime = RIALTO_IMMEDIATE};
    rialto_event event = {.size = sizeof event};
    rialto_client *client;
    int64_t urn = rialto_open(&config, &client);
    while (urn >= 0 && rialto_poll(client, &event, 5000000) > 0) {
        char line[200];
        rialto_event_text(client, line, sizeof line);
        puts(line);
        if (event.kind == RIALTO_READY && urn == 0) urn = rialto_enter(client, &order);
        else if (urn > 0 && event.urn == urn && event.open == 0) return rialto_close(client) < 0;
    }
    fprintf(stderr, "%s\n", urn < 0 ? rialto_error() : "no answer for 5 s");
    return 1;
}
