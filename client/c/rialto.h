// librialto: order entry and market data for the rialto stock exchange. Generated from the Rust source: do not edit.
//
// - A result below 0 is an error code, and rialto_error() has its text.
// - The library starts no thread. Only one thread may use a client at a time.
// - Fill a structure with zeros, then set `size` to its sizeof. Later releases add fields only at the end.
// - Pointers must be valid or NULL, and texts must end with NUL. The library keeps none of them.
// - Prices and cash are in 1/10,000: 100500 is 10.05.

#ifndef RIALTO_H
#define RIALTO_H

#include <stddef.h>
#include <stdint.h>

// Error: a wrong argument or setting. Nothing was sent.
#define RIALTO_INVALID -1

// Error: the host refused a socket, or AF_XDP.
#define RIALTO_HOST -2

// Error: the session takes no message now, the position or the books may be wrong, or the client is that of the parent
// process.
#define RIALTO_NOT_READY -3

// Error: too many messages wait for an answer, or an order is beyond the session's allowance. Poll, and try again.
#define RIALTO_WINDOW_FULL -4

// Error: the session has no open order with this reference.
#define RIALTO_NOT_OPEN -5

// Error: the exchange has not answered the logoff.
#define RIALTO_TIMEOUT -6

// Error: a bug in the library. Only `rialto_close` works afterwards.
#define RIALTO_INTERNAL -7

// Flag of a configuration: the exchange cancels the open orders when the session ends. This names the default.
#define RIALTO_CANCEL_ON_DISCONNECT 1

// Flag of a configuration: each datagram is authenticated. This names the default.
#define RIALTO_PACKET_MAC 2

// Flag of a configuration: after a lost login, unapplied orders are not sent again. This names the default.
#define RIALTO_DROP_UNSETTLED 4

// Flag of a configuration: the open orders stay when the session ends. The opposite of `RIALTO_CANCEL_ON_DISCONNECT`.
#define RIALTO_KEEP_ON_DISCONNECT 8

// Flag of a configuration: orders are taken while the session logs in again, and unapplied ones are sent afterwards,
// however old they are. The opposite of `RIALTO_DROP_UNSETTLED`.
#define RIALTO_KEEP_UNSETTLED 16

// The price of a market order.
#define RIALTO_MARKET 2147483647

// Lifetime: until the day ends. A market order that is no stop is immediate.
#define RIALTO_DAY 0

// Lifetime: what does not trade at once is canceled.
#define RIALTO_IMMEDIATE 1

// Lifetime: all of it trades at once, or nothing.
#define RIALTO_FILL_OR_KILL 2

// Lifetime: for `until` seconds.
#define RIALTO_SECONDS 3

// Lifetime: until the end of the date `until`, such as 20270129. With 0, for as many days as the venue allows.
#define RIALTO_TILL_CANCELED 4

// Lifetime: only for the auction of the opening or re-opening call that runs now.
#define RIALTO_ON_OPEN 5

// Lifetime: only for the closing auction.
#define RIALTO_ON_CLOSE 6

// Flag of an order: no feed shows it.
#define RIALTO_HIDDEN 1

// Flag of an order: it is canceled if it would trade on entry.
#define RIALTO_POST_ONLY 2

// Flag of an order: it leaves in one datagram with the next message, or with the next poll.
#define RIALTO_MORE 4

// Event: the session is logged in, has delivered the earlier reports of the day, and takes orders.
#define RIALTO_READY 1

// Event: a report, exactly once and in order. `letter` is that of OUCH: `'A'` accepted, `'U'` replaced, `'C'` canceled, `'E'`
// executed, `'J'` rejected, `'B'` busted, and others.
#define RIALTO_REPORT 2

// Event: the message `number`, with the reference `urn`, had no effect and never will. You can send it again.
#define RIALTO_NOT_APPLIED 3

// Event: the same, but it may have had an effect. Look at your orders after `RIALTO_READY`.
#define RIALTO_IN_DOUBT 4

// Event: a login was refused, and is tried again. `code`: `'A'` user or key, `'S'` no session now, `'T'` this host's clock.
#define RIALTO_LOGIN_REFUSED 5

// Event: the login is lost, and the session logs in again.
#define RIALTO_DISCONNECTED 6

// Event: another program has logged in as this user. The session stays down until `rialto_login`. Its orders and
// positions may be wrong until the next `RIALTO_READY`.
#define RIALTO_DISPLACED 7

// Event: the day is over. The session logs in to the next one when that begins.
#define RIALTO_END_OF_DAY 8

// Event: another day has begun, and all references are void. `code` is `'?'` if the last reports of the day before were
// not seen, so that positions can be wrong.
#define RIALTO_NEW_SESSION 9

// Event: a message of the feed, exactly once and in order. `letter` is that of ITCH.
#define RIALTO_FEED_MESSAGE 10

// Event: the books begin again, empty.
#define RIALTO_FEED_NEW_SESSION 11

// Event: messages of the feed are lost for good. The books are wrong until they begin again.
#define RIALTO_FEED_DAMAGED 12

// Event: the feed's day is over.
#define RIALTO_FEED_END_OF_DAY 13

// Event: the books are those of the exchange, for the first time or again.
#define RIALTO_FEED_CURRENT 14

// Event: the books may be wrong, so cancel the quotes that rest on them. The feed has been silent for 3 s, or messages have
// been missing for that long, or it is damaged.
#define RIALTO_FEED_STALE 15

// Event: reports have been missing for 3 s. Orders and positions may be wrong, so call `rialto_cancel_all`.
#define RIALTO_REPORTS_MISSING 16

// Event: follows each `RIALTO_REPORTS_MISSING`, when the session has all reports of the present day.
#define RIALTO_REPORTS_COMPLETE 17

// A session, a feed, or both.
typedef struct rialto_client rialto_client;

// A session if `gateways` is set, and the feed if `feed_a` is.
typedef struct rialto_config {
  // `sizeof(rialto_config)`.
  size_t size;
  // `host:port` of each node, with commas between them.
  const char *gateways;
  // The session's user.
  const char *user;
  // 64 hexadecimal digits.
  const char *key;
  // `group:port` of line A.
  const char *feed_a;
  // `group:port` of line B.
  const char *feed_b;
  // `host:port` of each node's repair server, with commas between them.
  const char *repair;
  // For a late join: `host:port` or `user:password@host:port`. NULL: the earlier part of the day comes by repair.
  const char *snapshots;
  // This host's address on the exchange's network. NULL: the one that leads to the exchange.
  const char *interface_address;
  // `af_xdp`, `af_xdp:native:zero-copy`, `auto` and so on. NULL: `udp`.
  const char *path;
  // `RIALTO_KEEP_ON_DISCONNECT` and so on. A flag together with its opposite is an error.
  uint64_t flags;
  // This host's address on the network of line A, if that is another one. The line then uses a socket.
  const char *interface_a;
  // The same for line B.
  const char *interface_b;
  // File of a member's sheet. It gives the session and the feed whose fields are NULL, and lets orders name an account by
  // its number.
  const char *sheet;
  // The addresses from which the venue sends the feed, with commas between them. NULL: those of the sheet; else any, or
  // for a group in 232.0.0.0/8 the hosts of `repair`.
  const char *sources;
  // The shortest wait before an unanswered message is repeated. 0: 5 ms.
  uint64_t resend_after_ns;
  // The longest such wait. 0: 1 s.
  uint64_t resend_max_ns;
  // How many messages may wait for an answer: a power of two up to 65,536. 0: 1,024.
  uint32_t window;
  // Each datagram also repeats so many earlier messages that have no answer. For networks that lose packets.
  uint16_t repeat_previous;
  // The exchange ends the session after this silence, from 1,000 to 15,000. 0: 5,000.
  uint16_t dead_time_ms;
} rialto_config;

// The bytes of a message of the feed.
typedef struct rialto_itch {
  // From the letter on.
  uint8_t bytes[64];
} rialto_itch;

// What has happened. A field that does not apply is 0. Pass over a `kind` or a `letter` that you do not know.
typedef struct rialto_event {
  // `sizeof(rialto_event)`.
  size_t size;
  // Of the report or the message, from 1 each day.
  uint64_t number;
  // Nanoseconds since the venue's midnight.
  uint64_t timestamp;
  // The exchange's reference of the order, as on the feed.
  uint64_t order_ref;
  // Of a replace on the feed: the reference that is gone.
  uint64_t old_order_ref;
  // Of an execution, a trade or a bust.
  uint64_t match_number;
  // The shares that were accepted, added, executed, busted or canceled.
  uint64_t quantity;
  // `RIALTO_READY` and so on.
  uint32_t kind;
  // Your reference of the order.
  uint32_t urn;
  // Of a replace: your reference that is gone.
  uint32_t old_urn;
  // Of the execution, if there is one, and otherwise of the order.
  uint32_t price;
  // The shares that your order has open afterwards.
  uint32_t open;
  // The reject reason of a rejected order, or of a refused replace or query.
  uint32_t reason;
  // The type of the report or the message.
  char letter;
  // `'B'` or `'S'`.
  char side;
  // The cancel reason, liquidity, trading state or system event, by its letter.
  char code;
  // Bytes in `message`.
  uint8_t length;
  // Ends with NUL.
  char symbol[12];
  // Your own name for the order. Ends with NUL.
  char id[16];
  // A message of the feed as ITCH 5.0, for its other fields.
  struct rialto_itch message;
} rialto_event;

// A new order. It needs `size`, `side`, `symbol`, `quantity` and `price`.
typedef struct rialto_order {
  // `sizeof(rialto_order)`.
  size_t size;
  // At most 8 characters.
  const char *symbol;
  // NULL: the session's account.
  const char *account;
  // Your own name for it, at most 14 characters. Its reports repeat it.
  const char *id;
  // Shares.
  uint32_t quantity;
  // The limit, or `RIALTO_MARKET`.
  uint32_t price;
  // `RIALTO_DAY` and so on.
  uint32_t lifetime;
  // Of `RIALTO_SECONDS` and `RIALTO_TILL_CANCELED`.
  uint32_t until;
  // Above 0: an iceberg that shows so many shares at a time.
  uint32_t peak;
  // Above 0: it waits, unseen, for a match at this price or beyond.
  uint32_t stop;
  // `RIALTO_HIDDEN`, `RIALTO_POST_ONLY`, `RIALTO_MORE`.
  uint32_t flags;
  // `'B'` buy, `'S'` sell, `'T'` short sale, `'E'` exempt short sale.
  char side;
  // What is canceled if it meets its own group: `'N'` nothing, `'W'` newest, `'O'` oldest, `'B'` both, `'D'` decrement.
  // 0: the firm's default.
  char self_match;
  // `'A'` agent, `'P'` principal, `'R'` riskless, `'O'` other. 0: principal.
  char capacity;
  // Must be 0.
  char reserved;
  // Its group for self-match prevention, 1 or 2 characters. NULL: none.
  const char *self_match_group;
} rialto_order;

// What an account has, from all sessions of its firm: the report `F`.
typedef struct rialto_balance {
  // `sizeof(rialto_balance)`.
  size_t size;
  // All cash, with the part that is held.
  uint64_t cash;
  // Cash that open buy orders hold.
  uint64_t cash_held;
  // All shares of the event's symbol, with those that are held.
  uint64_t shares;
  // Shares that open sell orders hold.
  uint64_t shares_held;
  // The letters of the account. Ends with NUL.
  char account[8];
} rialto_balance;

// What an order in the event's symbol must keep to: the report `Y`.
typedef struct rialto_symbol_info {
  // `sizeof(rialto_symbol_info)`.
  size_t size;
  // Orders have a multiple of so many shares.
  uint32_t lot;
  // The price that `tick` is for: that of the query, or else the last price, or else the reference price, or else 0.
  uint32_t price;
  // The price step at `price`.
  uint32_t tick;
  // The lowest price that has this step.
  uint32_t tick_from;
  // The highest price that has this step.
  uint32_t tick_to;
  // The lowest limit of an order.
  uint32_t price_min;
  // The highest limit of an order.
  uint32_t price_max;
  // The lowest price at which the symbol trades without a pause.
  uint32_t trade_min;
  // The highest price at which it trades without a pause.
  uint32_t trade_max;
  // 0.
  uint32_t reserved;
} rialto_symbol_info;

// An open order of the session.
typedef struct rialto_open_order {
  // Your reference.
  uint32_t urn;
  // The limit, or `RIALTO_MARKET`.
  uint32_t price;
  // Open shares.
  uint32_t open;
  // `'B'` or `'S'`.
  char side;
  // Ends with NUL.
  char symbol[11];
  // Your own name for it. Ends with NUL.
  char id[16];
  // The letters of its account; empty for the session's own. Ends with NUL.
  char account[8];
  // `RIALTO_DAY` and so on.
  uint32_t lifetime;
  // As in `rialto_order`.
  uint32_t until;
  // Above 0: an iceberg that shows so many shares at a time.
  uint32_t peak;
  // Above 0: a stop that still waits for a match at this price.
  uint32_t stop;
  // `RIALTO_HIDDEN`, `RIALTO_POST_ONLY`.
  uint32_t flags;
} rialto_open_order;

// What the session's user has traded in a symbol, on top of its opening shares. Busted executions are taken out.
typedef struct rialto_position {
  // `sizeof(rialto_position)`.
  size_t size;
  // `opening`, plus `bought`, minus `sold`.
  int64_t shares;
  // Shares bought today.
  uint64_t bought;
  // Shares sold today.
  uint64_t sold;
  // Cash received today, minus cash paid; without fees.
  int64_t cash;
  // The shares before today's first execution.
  int64_t opening;
  // 1 if `opening` goes back to `rialto_set_opening`. 0: the position counts from 0, at the beginning of the day on which
  // this process first logged in.
  uint64_t is_opening_set;
} rialto_position;

// How much the session may send.
typedef struct rialto_allowance {
  // `sizeof(rialto_allowance)`.
  size_t size;
  // New orders and replaces that are taken now.
  uint32_t orders;
  // Cancels that are taken now.
  uint32_t cancels;
  // New orders and replaces a second. This and the later fields are 0 if the venue tells no allowance.
  uint32_t rate;
  // As many of them at once, after a quiet time.
  uint32_t burst;
  // The venue refuses an order that would wait longer, ms.
  uint32_t wait_max_ms;
  // 1 while the venue is overloaded, and `rate` is below the session's configured one.
  uint32_t is_limited;
} rialto_allowance;

// One price of one side of a book.
typedef struct rialto_level {
  // Shown shares of all its orders.
  uint64_t shares;
  // In 1/10,000.
  uint32_t price;
  // Number of its orders.
  uint32_t orders;
} rialto_level;

// A symbol of the day.
typedef struct rialto_symbol {
  // Orders have a multiple of so many shares.
  uint32_t lot;
  // `'T'` trading, `'H'` halted, `'P'` paused or cancels only, `'Q'` in a call. 0 before the feed has said it.
  char state;
  // Ends with NUL.
  char symbol[11];
} rialto_symbol;

#ifdef __cplusplus
extern "C" {
#endif // __cplusplus

// Why the last call of this thread failed. Valid until its next call that fails.
const char *rialto_error(void);

// Opens the sockets of a session, of the feed, or of both, and stores the client in `client`. The first poll begins the
// login. Returns 0.
int rialto_open(const struct rialto_config *config, struct rialto_client **client);

// Logs off, for a second at most, and frees the client, also if that fails. The exchange cancels the open orders, unless
// `RIALTO_KEEP_ON_DISCONNECT` is set. In a forked child it only frees the child's copy. Returns 0, also for NULL.
int rialto_close(struct rialto_client *client);

// Receives, sends what is due, and stores the next event. Returns 1, or 0 if none comes within `timeout_us`. With a timeout
// of 0 it never blocks. Call it at least every millisecond. Orders, positions and books can be ahead of the event.
int rialto_poll(struct rialto_client *client, struct rialto_event *event, uint32_t timeout_us);

// Writes the last event as a line for people, cut to `capacity` bytes with its NUL. Returns the length of the whole line.
// Allocates.
int rialto_event_text(struct rialto_client *client, char *text, size_t capacity);

// Sends a new order, and returns its reference. Its reports follow as events.
int64_t rialto_enter(struct rialto_client *client, const struct rialto_order *order);

// Replaces an open order by one of the same kind with `open` shares, at the back of the queue, and returns the new
// reference. A replace that is not valid gets the report `C` with the old reference and a `reason`. In a halt it gets `J`
// with the new reference, and the old order stays. If the old order is filled first, no report answers the replace.
// It fails with `RIALTO_NOT_READY` while the order or an earlier replace of it has no answer.
//
// Executions that `rialto_poll` has not delivered yet count against `open`. They do not if you have seen them in
// `rialto_get_orders` since the last poll, unless `open` is what the order's last event said.
int64_t rialto_replace(struct rialto_client *client, uint32_t urn, uint32_t open, uint32_t price);

// As `rialto_replace`, for the shares that are left. However many execute meanwhile, the order trades no more in all.
// Fails with `RIALTO_NOT_READY` while a `rialto_cancel` that keeps shares has no answer.
int64_t rialto_reprice(struct rialto_client *client, uint32_t urn, uint32_t price);

// Cancels an order down to `keep` open shares, usually 0. Returns the message's number. With 0 it also cancels an order
// that has no answer yet, or whose replace has none. `keep` counts as `open` does in `rialto_replace`.
int64_t rialto_cancel(struct rialto_client *client, uint32_t urn, uint32_t keep);

// Cancels the session's open orders in `symbol`, or with NULL in all symbols. Returns the request's reference. The report
// `X` follows the last cancel. It works before `RIALTO_READY` too, from the first report on.
int64_t rialto_cancel_all(struct rialto_client *client, const char *symbol);

// Asks for the cash of `account`, or with NULL of the session's own, and for its shares of `symbol`, which may be NULL.
// Returns the message's number. The report `F` follows: see `rialto_event_balance`.
int64_t rialto_query_balance(struct rialto_client *client, const char *account, const char *symbol);

// Stores the last event, which must be the report `F`. Returns 0. If the event has a `reason`, all amounts are 0.
int rialto_event_balance(struct rialto_client *client, struct rialto_balance *balance);

// Asks for the lot and the bands of `symbol`, and for its tick at `price`, or with 0 at its present price. Returns the
// message's number. The report `Y` follows: see `rialto_event_symbol_info`.
int64_t rialto_query_symbol(struct rialto_client *client, const char *symbol, uint32_t price);

// Stores the last event, which must be the report `Y`. Returns 0. If the event has a `reason`, all numbers are 0.
int rialto_event_symbol_info(struct rialto_client *client, struct rialto_symbol_info *info);

// Logs in again after `RIALTO_DISPLACED`. That ends the other program's login. `RIALTO_READY` follows. Returns 0.
int rialto_login(struct rialto_client *client);

// Returns 1 if the session takes orders, each message has its answer, and no report is missing; otherwise 0. With 1,
// `rialto_get_orders` is complete. An engine that sends only at such moments needs no record of what is under way.
int rialto_is_settled(struct rialto_client *client);

// Stores up to `capacity` open orders, oldest first. `item_size` is `sizeof(rialto_open_order)`. Returns how many are open,
// which can be more.
int64_t rialto_get_orders(struct rialto_client *client, struct rialto_open_order *orders, size_t item_size, size_t capacity);

// Returns 0 if the position in a symbol is the exchange's figure, but for reports that are on their way. Otherwise it fails
// with `RIALTO_NOT_READY`, and `rialto_error` says why: the session is not logged in, or reports are missing.
int rialto_check_position(struct rialto_client *client, const char *symbol);

// Stores the position in a symbol. Returns 0. It fails with `RIALTO_NOT_READY` between `RIALTO_REPORTS_MISSING` and
// `RIALTO_REPORTS_COMPLETE`, and until `rialto_set_opening` if a day has ended in between. Without a login it gives the
// last known figure: see `rialto_check_position`. While the books are current, a symbol that the day lacks gets
// `RIALTO_INVALID`.
int rialto_get_position(struct rialto_client *client, const char *symbol, struct rialto_position *position);

// Stores how much the session may send now. Returns 0.
int rialto_get_allowance(struct rialto_client *client, struct rialto_allowance *allowance);

// Sets the shares before today's first execution, which no report has. Each night carries the position over. Returns 0.
int rialto_set_opening(struct rialto_client *client, const char *symbol, int64_t shares);

// Stores the best `depth` price levels of the side `'B'` or `'S'`, and returns their number. `item_size` is
// `sizeof(rialto_level)`. Fails with `RIALTO_NOT_READY` while the books are not current.
int64_t rialto_get_book(struct rialto_client *client,
                        const char *symbol,
                        char side,
                        struct rialto_level *levels,
                        size_t item_size,
                        size_t depth);

// As `rialto_get_book`, without the session's own orders. It also fails with `RIALTO_NOT_READY` without a login.
// While an own order has no answer, the orders that the feed adds at its price are left out too.
int64_t rialto_get_book_of_others(struct rialto_client *client,
                                  const char *symbol,
                                  char side,
                                  struct rialto_level *levels,
                                  size_t item_size,
                                  size_t depth);

// Stores up to `capacity` symbols of the day, each with its trading state. `item_size` is `sizeof(rialto_symbol)`. Returns how
// many there are, which can be more. Fails with `RIALTO_NOT_READY` while the books are not current.
int64_t rialto_get_symbols(struct rialto_client *client, struct rialto_symbol *symbols, size_t item_size, size_t capacity);

// Stores up to `capacity` descriptors, for your own `epoll`, and returns how many there are: 4 at most. Poll until no event
// is left before you wait on them.
int rialto_get_fds(struct rialto_client *client, int *fds, size_t capacity);

#ifdef __cplusplus
}  // extern "C"
#endif  // __cplusplus

#endif  /* RIALTO_H */
