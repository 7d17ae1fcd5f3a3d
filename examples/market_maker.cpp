// A market maker in C++. It quotes both sides around the last trade, and leans against its position. It has no quotes while
// its books or its position may be wrong, and sends none in a halt. Ctrl-C ends it, and the exchange then cancels its quotes.
//
//     c++ examples/market_maker.cpp $(pkg-config --cflags --libs rialto)
//     ./a.out [SYMBOL [GATEWAYS USER KEY_FILE [FEED_A FEED_B REPAIR]]]
//
// Without arguments it trades ALPH as BRVO01 on the venue of rialto.toml.

#include <rialto.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <fstream>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;
constexpr int64_t TICK = 100, HALF_SPREAD = 2 * TICK, FIRST_MID = 1000 * TICK, SIZE = 100, POSITION_MAX = 1000;

volatile std::sig_atomic_t stops = 0;

int64_t check(int64_t result) {
    if (result < 0) throw std::runtime_error(rialto_error());
    return result;
}

// False if the session takes no such message now.
bool is_sent(int64_t result) {
    if (result == RIALTO_NOT_READY || result == RIALTO_NOT_OPEN || result == RIALTO_WINDOW_FULL) return false;
    return check(result), true;
}

// The position and the open orders, as the certification reads them.
std::string state(rialto_client *client, const std::string &symbol, int64_t shares) {
    std::vector<rialto_open_order> orders(check(rialto_get_orders(client, nullptr, sizeof(rialto_open_order), 0)));
    check(rialto_get_orders(client, orders.data(), sizeof(rialto_open_order), orders.size()));
    std::string line = "state " + symbol + " position " + std::to_string(shares) + " open";
    for (const rialto_open_order &order : orders)
        if (order.symbol == symbol) line += " " + std::to_string(order.urn) + ":" + std::to_string(order.open);
    return line;
}

// One side's order. It has one message under way at most.
struct Quote {
    char side;
    uint32_t urn = 0, price = 0, awaited = 0;
    Clock::time_point not_before{};

    void on(const rialto_event &event) {
        if (event.kind == RIALTO_READY || event.kind == RIALTO_NEW_SESSION) {
            *this = Quote{side};  // the orders of an earlier login are canceled
        } else if (awaited != 0 && event.urn == awaited) {
            awaited = 0;
            if (event.kind == RIALTO_REPORT && event.open > 0) urn = event.urn, price = event.price;
            else not_before = Clock::now() + std::chrono::seconds(1);  // rejected or lost: do not flood the exchange
        } else if (event.kind == RIALTO_REPORT && urn != 0 && event.urn == urn && event.open == 0) {
            urn = awaited = 0;  // a replace that comes too late gets no answer
        }
    }

    // A cancel that is lost, or that the exchange refuses as during an auction, is sent again.
    void withdraw(rialto_client *client) {
        if (awaited != 0 || urn == 0 || Clock::now() < not_before) return;
        if (is_sent(rialto_cancel(client, urn, 0))) not_before = Clock::now() + std::chrono::seconds(1);
    }

    void move(rialto_client *client, const char *symbol, uint32_t wanted) {
        if (awaited != 0 || (urn != 0 && price == wanted) || Clock::now() < not_before) return;
        rialto_order order{};
        order.size = sizeof order;
        order.side = side, order.symbol = symbol, order.quantity = SIZE, order.price = wanted, order.self_match = 'O';
        int64_t sent = urn != 0 ? rialto_replace(client, urn, SIZE, wanted) : rialto_enter(client, &order);
        if (is_sent(sent)) awaited = sent;
    }
};

void run(int count, char **arguments) {
    auto argument = [&](int at, const char *otherwise) { return at < count ? arguments[at] : otherwise; };
    const std::string symbol = argument(1, "ALPH");
    std::string key = "0303030303030303030303030303030303030303030303030303030303030303";
    if (count > 4 && !(std::ifstream(arguments[4]) >> key)) throw std::runtime_error("the key file cannot be read");
    rialto_config config{};
    config.size = sizeof config;
    config.gateways = argument(2, "127.0.0.1:9001"), config.user = argument(3, "BRVO01"), config.key = key.c_str();
    config.feed_a = argument(5, "239.192.0.1:9101"), config.feed_b = argument(6, "239.192.0.2:9102");
    config.repair = argument(7, "127.0.0.1:9103");
    config.flags = RIALTO_CANCEL_ON_DISCONNECT | RIALTO_DROP_UNSETTLED;
    rialto_client *client;
    check(rialto_open(&config, &client));
    std::unique_ptr<rialto_client, decltype(&rialto_close)> owner(client, rialto_close);

    Quote quotes[] = {{'B'}, {'S'}};
    int64_t mid = FIRST_MID;
    bool is_ready = false, has_feed = false, is_halted = false, has_news = false;
    rialto_event event{};
    event.size = sizeof event;
    while (!stops) {
        // On a CPU of its own, an engine waits for 0 us.
        for (uint32_t wait_us = 1000; check(rialto_poll(client, &event, wait_us)) > 0; wait_us = 0) {
            if (event.kind == RIALTO_DISPLACED) throw std::runtime_error("another program has logged in as this user");
            if (event.kind == RIALTO_READY) check(rialto_cancel_all(client, symbol.c_str()));  // of a login that it took over
            if (event.kind == RIALTO_REPORTS_MISSING) is_sent(rialto_cancel_all(client, symbol.c_str()));
            is_ready |= event.kind == RIALTO_READY;
            if (event.kind == RIALTO_FEED_CURRENT || event.kind == RIALTO_FEED_STALE) has_feed = event.kind == RIALTO_FEED_CURRENT;
            if (event.kind == RIALTO_FEED_MESSAGE) {
                if (event.symbol == symbol && event.match_number != 0 && event.price != 0) mid = event.price;
                if (event.symbol == symbol && event.letter == 'H') is_halted = event.code == 'H' || event.code == 'P';
            } else if (is_ready || event.kind != RIALTO_REPORT) {
                char line[300];
                check(rialto_event_text(client, line, sizeof line));
                std::puts(line), std::fflush(stdout);
                for (Quote &quote : quotes) quote.on(event);
                has_news = true;
            }
        }
        rialto_position position{};
        position.size = sizeof position;
        if (rialto_get_position(client, symbol.c_str(), &position) == RIALTO_NOT_READY) continue;  // reports are missing
        if (has_news) std::puts(state(client, symbol, position.shares).c_str()), std::fflush(stdout);
        has_news = false;
        if (!has_feed)
            for (Quote &quote : quotes) quote.withdraw(client);
        if (!has_feed || is_halted) continue;
        const int64_t centre = (mid / TICK - position.shares / SIZE) * TICK;
        if (position.shares + SIZE <= POSITION_MAX) quotes[0].move(client, symbol.c_str(), std::max(centre - HALF_SPREAD, TICK));
        if (position.shares - SIZE >= -POSITION_MAX) quotes[1].move(client, symbol.c_str(), std::max(centre + HALF_SPREAD, 2 * TICK));
    }
}

}  // namespace

int main(int count, char **arguments) {
    for (int signal : {SIGINT, SIGTERM}) std::signal(signal, [](int) { stops = 1; });
    try {
        run(count, arguments);
    } catch (const std::exception &error) {
        std::fprintf(stderr, "%s\n", error.what());
        return 1;
    }
}
