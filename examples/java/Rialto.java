import com.sun.jna.*;
import com.sun.jna.Structure.FieldOrder;
import com.sun.jna.ptr.PointerByReference;
import java.util.*;

/** librialto through JNA, on 64-bit Linux. rialto.h explains each field and function. One thread may use it at a time. */
public final class Rialto implements AutoCloseable {
    public static final int READY = 1, REPORT = 2, NOT_APPLIED = 3, IN_DOUBT = 4, LOGIN_REFUSED = 5, DISCONNECTED = 6,
        DISPLACED = 7, END_OF_DAY = 8, NEW_SESSION = 9, FEED_MESSAGE = 10, FEED_NEW_SESSION = 11, FEED_DAMAGED = 12,
        FEED_END_OF_DAY = 13, FEED_CURRENT = 14, FEED_STALE = 15, REPORTS_MISSING = 16, REPORTS_COMPLETE = 17;
    public static final long CANCEL_ON_DISCONNECT = 1, PACKET_MAC = 2, DROP_UNSETTLED = 4, KEEP_ON_DISCONNECT = 8, KEEP_UNSETTLED = 16;
    public static final int MARKET = 0x7FFFFFFF, HIDDEN = 1, POST_ONLY = 2, MORE = 4;
    public static final int DAY = 0, IMMEDIATE = 1, FILL_OR_KILL = 2, SECONDS = 3, TILL_CANCELED = 4, ON_OPEN = 5, ON_CLOSE = 6;
    public static final int INVALID = -1, HOST = -2, NOT_READY = -3, WINDOW_FULL = -4, NOT_OPEN = -5, TIMEOUT = -6, INTERNAL = -7;

    @FieldOrder({"size", "gateways", "user", "key", "feedA", "feedB", "repair", "snapshots", "interfaceAddress", "path", "flags",
        "interfaceA", "interfaceB", "sheet", "sources", "resendAfterNs", "resendMaxNs", "window", "repeatPrevious", "deadTimeMs"})
    public static class Config extends Structure {
        public long size, flags, resendAfterNs, resendMaxNs;
        public int window;
        public short repeatPrevious, deadTimeMs;
        public String gateways, user, key, feedA, feedB, repair, snapshots, interfaceAddress, path, interfaceA, interfaceB, sheet, sources;
    }

    @FieldOrder({"size", "symbol", "account", "id", "quantity", "price", "lifetime", "until", "peak", "stop", "flags", "side",
        "selfMatch", "capacity", "reserved", "selfMatchGroup"})
    public static class Order extends Structure {
        public long size;
        public String symbol, account, id;
        public int quantity, price, lifetime, until, peak, stop, flags;
        public byte side, selfMatch, capacity, reserved;
        public String selfMatchGroup;

        public Order(char side, String symbol, int quantity, int price) {
            this.side = (byte) side;
            this.symbol = symbol;
            this.quantity = quantity;
            this.price = price;
        }
    }

    @FieldOrder({"size", "number", "timestamp", "orderRef", "oldOrderRef", "matchNumber", "quantity", "kind", "urn", "oldUrn",
        "price", "open", "reason", "letter", "side", "code", "length", "symbol", "id", "message"})
    public static class Event extends Structure {
        public long size, number, timestamp, orderRef, oldOrderRef, matchNumber, quantity;
        public int kind, urn, oldUrn, price, open, reason;
        public byte letter, side, code, length;
        public byte[] symbol = new byte[12], id = new byte[16], message = new byte[64];
    }

    public record Level(int price, long shares, int orders) {}

    public record OpenOrder(int urn, char side, String symbol, int open, int price, String account, int lifetime, int until,
        int peak, int stop) {}

    /** How much the session may send now. The last four are 0 and false if the venue tells no allowance. */
    public record Allowance(int orders, int cancels, int rate, int burst, int waitMaxMs, boolean isLimited) {}

    /** What this user has traded, on top of `opening`. Unless `isOpeningSet`, it counts from 0 on this process's first day. */
    public record Position(long shares, long bought, long sold, long cash, long opening, boolean isOpeningSet) {}

    /** What an account has. `cash` and `shares` include what open orders hold. */
    public record Balance(String account, long cash, long cashHeld, long shares, long sharesHeld) {}

    public record SymbolInfo(int lot, int price, int tick, int tickFrom, int tickTo, int priceMin, int priceMax, int tradeMin, int tradeMax) {}

    public record Listing(String symbol, int lot, char state) {}

    /** A call that failed, with its code. */
    public static class Failure extends RuntimeException {
        private static final long serialVersionUID = 1;
        public final long code;

        Failure(long code) {
            super(rialto_error());
            this.code = code;
        }
    }

    static { Native.register("rialto"); }
    private static native String rialto_error();
    private static native int rialto_open(Config config, PointerByReference client);
    private static native int rialto_close(Pointer client);
    private static native int rialto_poll(Pointer client, Event event, int timeoutUs);
    private static native int rialto_event_text(Pointer client, byte[] text, long capacity);
    private static native long rialto_enter(Pointer client, Order order);
    private static native long rialto_replace(Pointer client, int urn, int open, int price);
    private static native long rialto_reprice(Pointer client, int urn, int price);
    private static native int rialto_login(Pointer client);
    private static native long rialto_query_balance(Pointer client, String account, String symbol);
    private static native long rialto_query_symbol(Pointer client, String symbol, int price);
    private static native int rialto_event_balance(Pointer client, Pointer balance);
    private static native int rialto_event_symbol_info(Pointer client, Pointer info);
    private static native int rialto_is_settled(Pointer client);
    private static native long rialto_get_symbols(Pointer client, Pointer symbols, long itemSize, long capacity);
    private static native long rialto_cancel(Pointer client, int urn, int keep);
    private static native long rialto_cancel_all(Pointer client, String symbol);
    private static native long rialto_get_orders(Pointer client, Pointer orders, long itemSize, long capacity);
    private static native int rialto_get_position(Pointer client, String symbol, long[] position);
    private static native int rialto_check_position(Pointer client, String symbol);
    private static native int rialto_get_allowance(Pointer client, Pointer allowance);
    private static native int rialto_set_opening(Pointer client, String symbol, long shares);
    private static native long rialto_get_book(Pointer client, String symbol, byte side, Pointer levels, long itemSize, long depth);
    private static native long rialto_get_book_of_others(Pointer client, String symbol, byte side, Pointer levels, long itemSize, long depth);

    /** The event that {@link #poll} has stored. */
    public final Event event = new Event();
    private Pointer client;

    public Rialto(Config config) {
        var opened = new PointerByReference();
        config.size = config.size();
        event.size = event.size();
        check(rialto_open(config, opened));
        client = opened.getValue();
    }

    private static long check(long result) {
        if (result < 0) throw new Failure(result);
        return result;
    }

    /** False if no event comes within the timeout. Call it at least every millisecond. */
    public boolean poll(int timeoutUs) { return check(rialto_poll(client, event, timeoutUs)) > 0; }

    public String eventText() {
        var text = new byte[500];
        check(rialto_event_text(client, text, text.length));
        return Native.toString(text);
    }

    /** Returns the order's reference. */
    public int enter(Order order) {
        order.size = order.size();
        return (int) check(rialto_enter(client, order));
    }

    public int replace(int urn, int open, int price) { return (int) check(rialto_replace(client, urn, open, price)); }

    /** Moves what is left of the order. It trades no more in all. */
    public int reprice(int urn, int price) { return (int) check(rialto_reprice(client, urn, price)); }

    /** After DISPLACED. It ends the other program's login. */
    public void login() { check(rialto_login(client)); }

    /** True if the session takes orders, each message has its answer, and no report is missing. */
    public boolean isSettled() { return check(rialto_is_settled(client)) > 0; }

    public void cancel(int urn) { check(rialto_cancel(client, urn, 0)); }

    /** Of one symbol, or with null of all. */
    public void cancelAll(String symbol) { check(rialto_cancel_all(client, symbol)); }

    /** Either may be null. The report F follows: see {@link #eventBalance}. */
    public void queryBalance(String account, String symbol) { check(rialto_query_balance(client, account, symbol)); }

    public Balance eventBalance() {
        try (var it = new Memory(48)) {
            it.setLong(0, it.size());
            check(rialto_event_balance(client, it));
            return new Balance(it.getString(40), it.getLong(8), it.getLong(16), it.getLong(24), it.getLong(32));
        }
    }

    /** With price 0, for its present price. The report Y follows: see {@link #eventSymbolInfo}. */
    public void querySymbol(String symbol, int price) { check(rialto_query_symbol(client, symbol, price)); }

    public SymbolInfo eventSymbolInfo() {
        try (var memory = new Memory(48)) {
            memory.setLong(0, memory.size());
            check(rialto_event_symbol_info(client, memory));
            int[] it = memory.getIntArray(8, 9);
            return new SymbolInfo(it[0], it[1], it[2], it[3], it[4], it[5], it[6], it[7], it[8]);
        }
    }

    public void setOpening(String symbol, long shares) { check(rialto_set_opening(client, symbol, shares)); }

    /** Fails with NOT_READY and the reason if the position may be wrong. */
    public void checkPosition(String symbol) { check(rialto_check_position(client, symbol)); }

    /** Fails with NOT_READY while reports are missing, also those of an earlier day. With the feed, an unknown symbol is INVALID. */
    public Position position(String symbol) {
        long[] it = {7 * Long.BYTES, 0, 0, 0, 0, 0, 0};
        check(rialto_get_position(client, symbol, it));
        return new Position(it[1], it[2], it[3], it[4], it[5], it[6] != 0);
    }

    public long shares(String symbol) { return position(symbol).shares(); }

    public Allowance allowance() {
        try (var it = new Memory(32)) {
            it.setLong(0, it.size());
            check(rialto_get_allowance(client, it));
            return new Allowance(it.getInt(8), it.getInt(12), it.getInt(16), it.getInt(20), it.getInt(24), it.getInt(28) != 0);
        }
    }

    public List<OpenOrder> orders() {
        long size = 68, count = check(rialto_get_orders(client, null, size, 0));
        var all = new ArrayList<OpenOrder>();
        try (var it = new Memory(size * count + 1)) {
            check(rialto_get_orders(client, it, size, count));
            for (long at = 0; at < size * count; at += size)
                all.add(new OpenOrder(it.getInt(at), (char) it.getByte(at + 12), it.getString(at + 13), it.getInt(at + 8), it.getInt(at + 4),
                    it.getString(at + 40), it.getInt(at + 48), it.getInt(at + 52), it.getInt(at + 56), it.getInt(at + 60)));
        }
        return all;
    }

    /** The day's symbols. Fails with NOT_READY while the books are not current. */
    public List<Listing> symbols() {
        long size = 16, count = check(rialto_get_symbols(client, null, size, 0));
        var all = new ArrayList<Listing>();
        try (var it = new Memory(size * count + 1)) {
            check(rialto_get_symbols(client, it, size, count));
            for (long at = 0; at < size * count; at += size) all.add(new Listing(it.getString(at + 5), it.getInt(at), (char) it.getByte(at + 4)));
        }
        return all;
    }

    /** The best levels of side B or S. Fails with NOT_READY while the books are not current. */
    public List<Level> book(String symbol, char side, int depth) { return levels(symbol, side, depth, true); }

    /** As {@link #book}, without the session's own orders. */
    public List<Level> bookOfOthers(String symbol, char side, int depth) { return levels(symbol, side, depth, false); }

    private List<Level> levels(String symbol, char side, int depth, boolean withOwn) {
        long size = 16;
        var all = new ArrayList<Level>();
        try (var it = new Memory(size * depth + 1)) {
            long count = check(withOwn ? rialto_get_book(client, symbol, (byte) side, it, size, depth)
                : rialto_get_book_of_others(client, symbol, (byte) side, it, size, depth));
            for (long at = 0; at < size * count; at += size) all.add(new Level(it.getInt(at + 8), it.getLong(at), it.getInt(at + 12)));
        }
        return all;
    }

    @Override
    public void close() {
        var closed = client;
        client = null;
        check(rialto_close(closed));
    }
}
