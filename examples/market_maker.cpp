// A market maker in C++. It quotes both sides of each symbol around the last trade, and leans against its position.
//
//     c++ examples/market_maker.cpp $(pkg-config --cflags --libs rialto)
//     ./a.out [--sheet FILE] [SYMBOL ...]
//
// Without arguments it trades ALPH and BETA as BRVO01 on the venue of rialto.toml. It sends only when all its messages have
// their answers, so the library's list of open orders is all that it must know. It has no quotes while its books or its
// position may be wrong, and sends none in a halt. If it ends or hangs, the exchange cancels its quotes.

#include <rialto.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <iostream>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;
using Orders = std::vector<rialto_open_order>;
constexpr int64_t TICK = 100, FIRST_MID = 1000 * TICK, HALF_SPREAD_TICKS = 2, SIZE = 100, POSITION_MAX = 1000, NO_QUOTE = 0;
constexpr std::chrono::seconds PAUSE{1};  // after a refusal, so that the same message does not flood the exchange

volatile std::sig_atomic_t stops = 0;

int64_t check(int64_t result) {
    if (result < 0) throw std::runtime_error(rialto_error());
    return result;
}

// False if the library cannot do it now, such as beyond the allowance. The next round tries again.
bool worked(int64_t result) { return result != RIALTO_WINDOW_FULL && result != RIALTO_NOT_READY && check(result) >= 0; }

// What the engine knows of one symbol.
struct Market {
    int64_t mid = FIRST_MID;
    bool is_halted = false, has_changed = true;
    Clock::time_point paused_until{};
    std::string stated;
};

struct Engine {
    rialto_client *client = nullptr;
    std::map<std::string, Market> markets;
    bool has_feed = false;

    void run() {
        rialto_event event{};
        event.size = sizeof event;
        while (!stops) {
            // On a CPU of its own, an engine waits for 0 us.
            for (uint32_t wait_us = 1000; check(rialto_poll(client, &event, wait_us)) > 0; wait_us = 0) on_event(event);
            if (!check(rialto_is_settled(client))) continue;
            for (auto &[symbol, market] : markets)
                if (market.has_changed && Clock::now() >= market.paused_until) market.has_changed = !quote(symbol, market);
        }
    }

    void on_event(const rialto_event &event) {
        const auto found = markets.find(event.symbol);
        if (event.kind == RIALTO_FEED_MESSAGE) {
            if (found == markets.end()) return;
            Market &market = found->second;
            if (event.match_number != 0 && event.price != 0) market.mid = event.price, market.has_changed = true;
            if (event.letter == 'H') market.is_halted = event.code == 'H' || event.code == 'P', market.has_changed = true;
            return;
        }
        char line[300];
        check(rialto_event_text(client, line, sizeof line));
        std::cout << line << std::endl;
        if (event.kind == RIALTO_DISPLACED) throw std::runtime_error(line);
        if (event.kind == RIALTO_READY)
            for (const auto &[symbol, market] : markets) worked(rialto_query_symbol(client, symbol.c_str(), 0));
        if (event.kind == RIALTO_REPORT && event.letter == 'Y' && event.reason == 0 && found != markets.end()) {
            rialto_symbol_info info{};
            info.size = sizeof info;
            check(rialto_event_symbol_info(client, &info));
            if (info.price != 0) found->second.mid = info.price;
        }
        if (event.kind == RIALTO_REPORTS_MISSING) worked(rialto_cancel_all(client, nullptr));
        if (event.kind == RIALTO_FEED_CURRENT || event.kind == RIALTO_FEED_STALE) has_feed = event.kind == RIALTO_FEED_CURRENT;
        const bool is_refusal = event.kind == RIALTO_REPORT && (event.reason != 0 || event.letter == 'I');
        // An event without a symbol, such as a rejected order, can concern any.
        for (auto &[symbol, market] : markets) {
            if (found != markets.end() && found->first != symbol) continue;
            market.has_changed = true;
            if (is_refusal) market.paused_until = Clock::now() + PAUSE;
        }
    }

    // True if all that the symbol needs was sent.
    bool quote(const std::string &symbol, Market &market) {
        rialto_position position{};
        position.size = sizeof position;
        if (!worked(rialto_get_position(client, symbol.c_str(), &position))) return false;
        const Orders orders = open_orders(symbol);
        // The certification reads this line.
        std::string state = "state " + symbol + " position " + std::to_string(position.shares) + " open";
        for (const auto &order : orders) state += " " + std::to_string(order.urn) + ":" + std::to_string(order.open);
        if (std::exchange(market.stated, state) != state) std::cout << state << std::endl;
        if (has_feed && market.is_halted) return true;
        const int64_t centre = std::max(market.mid / TICK - position.shares / SIZE, HALF_SPREAD_TICKS + 1);
        const int64_t bid = has_feed && position.shares + SIZE <= POSITION_MAX ? (centre - HALF_SPREAD_TICKS) * TICK : NO_QUOTE;
        const int64_t offer = has_feed && position.shares - SIZE >= -POSITION_MAX ? (centre + HALF_SPREAD_TICKS) * TICK : NO_QUOTE;
        return keep(symbol, 'B', bid, orders) && keep(symbol, 'S', offer, orders);
    }

    Orders open_orders(const std::string &symbol) {
        Orders all(check(rialto_get_orders(client, nullptr, sizeof(rialto_open_order), 0)));
        check(rialto_get_orders(client, all.data(), sizeof(rialto_open_order), all.size()));
        all.erase(std::remove_if(all.begin(), all.end(), [&](const auto &order) { return order.symbol != symbol; }), all.end());
        return all;
    }

    // Sends what leaves this side with one order at `price`, or with none.
    bool keep(const std::string &symbol, char side, int64_t price, const Orders &orders) {
        const rialto_open_order *kept = nullptr;
        for (const auto &order : orders) {
            if (order.side != side) continue;
            if (!kept && price != NO_QUOTE) kept = &order;
            else if (!worked(rialto_cancel(client, order.urn, 0))) return false;
        }
        if (price == NO_QUOTE || (kept && kept->price == price && kept->open == SIZE)) return true;
        if (kept) return worked(rialto_replace(client, kept->urn, SIZE, price));
        rialto_order order{};
        order.size = sizeof order;
        order.side = side, order.symbol = symbol.c_str(), order.quantity = SIZE, order.price = price, order.self_match = 'O';
        return worked(rialto_enter(client, &order));
    }
};

}  // namespace

int main(int count, char **arguments) try {
    for (int signal : {SIGINT, SIGTERM}) std::signal(signal, [](int) { stops = 1; });
    Engine engine;
    rialto_config config{};
    config.size = sizeof config;
    for (int at = 1; at < count; at++) {
        if (arguments[at] == std::string("--sheet") && at + 1 < count) config.sheet = arguments[++at];
        else engine.markets[arguments[at]] = {};
    }
    if (engine.markets.empty()) engine.markets = {{"ALPH", {}}, {"BETA", {}}};
    if (!config.sheet) {
        config.gateways = "127.0.0.1:9001", config.user = "BRVO01";
        config.key = "0303030303030303030303030303030303030303030303030303030303030303";
        config.feed_a = "239.192.0.1:9101", config.feed_b = "239.192.0.2:9102", config.repair = "127.0.0.1:9103";
    }
    check(rialto_open(&config, &engine.client));
    const std::unique_ptr<rialto_client, decltype(&rialto_close)> owner(engine.client, rialto_close);
    engine.run();
} catch (const std::exception &error) {
    std::cerr << error.what() << '\n';
    return 1;
}
